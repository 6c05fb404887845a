package config

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestImageHasDefaultsOnlyForWhatNobodySays(t *testing.T) {
	f := func(environ, volume, want string) {
		t.Helper()
		c, err := Load(NewFlags(pflag.NewFlagSet("", pflag.ContinueOnError)), Surroundings{
			Environ: strings.Fields(environ), Root: fstest.MapFS{volume + "/file": {}},
			Hostname: func() (string, error) { return "box", nil },
		})
		require.NoError(t, err)
		l := c.Listeners[0]
		if got := fmt.Sprintf("%s %s:%d %s %s", l.Binds[0], l.AdvertisedHost, l.AdvertisedPort, c.LogDirs, c.Log.Level); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	const in = "CHRONIK_IN_IMAGE=true "
	f("KAFKA_LOG4J_ROOT_LOGLEVEL=WARN", "tmp/kafka-logs", "127.0.0.1:9092 localhost:9092 [./data] INFO")
	f(in, "tmp", ":9092 localhost:9092 [/var/lib/kafka/data] INFO")
	f(in+"KAFKA_LOG4J_ROOT_LOGLEVEL=TRACE", "tmp/kafka-logs", ":9092 localhost:9092 [/tmp/kafka-logs] DEBUG")
	f(in+"CHRONIK_DATA_DIR=/d CHRONIK_KAFKA_PORT=7", "tmp/kafka-logs", ":7 box:7 [/d] INFO")
	f(in+"KAFKA_LOG_DIRS=/d CHRONIK_ADVERTISED_ADDR=localhost", "tmp", ":9092 localhost:9092 [/d] INFO")
	f(in+"KAFKA_LOG_DIRS=/d KAFKA_CFG_LISTENERS=CONTROLLER://:8,PLAINTEXT://:7", "tmp", ":7 box:7 [/d] INFO")
	f(in+"KAFKA_LOG_DIRS=/d KAFKA_LISTENERS=PLAINTEXT://:7", "tmp", ":7 box:7 [/d] INFO")
}

func TestAVolumeIsUsedOrStopsANewNode(t *testing.T) {
	f := func(environ, volumes, file, want string) {
		t.Helper()
		mountinfo := "1 0 0:1 / / rw - overlay o rw\n2 1 8:1 /" + strings.Repeat("a", 64) + "/_data " + imageData + " rw - ext4 d rw\n"
		root := fstest.MapFS{file: {Data: []byte("cluster.id=ours")}}
		for mount := range strings.FieldsSeq(volumes) {
			mountinfo += "3 1 8:1 /v " + mount + " rw - ext4 d rw\n"
			root[mount[1:]+"/lost+found"] = &fstest.MapFile{Mode: fs.ModeDir}
		}
		root["proc/self/mountinfo"] = &fstest.MapFile{Data: []byte(mountinfo)}
		c := mustLoad(t, user{environ: strings.Fields("CHRONIK_IN_IMAGE=true " + environ), root: root})
		got := c.DataDir
		if len(c.Refusals) > 0 {
			_, remedy, _ := strings.Cut(c.Refusals[0], ": set ")
			got, _, _ = strings.Cut(strings.Split(remedy, " in place of")[0], ",")
			if got == "" {
				got = "refused"
			}
			if again := mustLoad(t, user{environ: []string{"CHRONIK_IN_IMAGE=true", got}, root: root}); len(again.Refusals) > 0 && got != "refused" {
				t.Errorf("with %s: %q", got, again.Refusals)
			}
		} else if slices.ContainsFunc(c.Warnings, func(w string) bool { return strings.HasPrefix(w, "the volume at ") }) {
			got += " with a warning"
		}
		if got != want {
			t.Errorf("%s with %s: %s, want %s", environ, volumes, got, want)
		}
	}
	const earlier = "var/lib/kafka/data/meta.properties"
	for _, mount := range []string{"/bitnami", "/bitnami/kafka", "/bitnami/kafka/data"} {
		f("", mount, "x", bitnamiData)
		f("KAFKA_CFG_LOG_DIRS=/bitnami/kafka/data/1", mount, "x", "/bitnami/kafka/data/1")
		f("KAFKA_CFG_LOG_DIRS=/d", mount, "x", "KAFKA_LOG_DIRS="+bitnamiData)
		f("", mount, earlier, imageData+" with a warning")
	}
	f("KAFKA_LOG_DIRS=/d", imageData, "x", "KAFKA_LOG_DIRS="+imageData)
	f("KAFKA_LOG_DIRS=/d", imageData+" /d", "x", "refused")
	f("KAFKA_LOG_DIRS=/d", imageData, "d/meta.properties", "/d with a warning")
	f("KAFKA_LOG_DIRS=/d", "", "x", "/d")
	f("KAFKA_LOG_DIRS=/d", "/bitnami/kafka /d", "bitnami/kafka/config/client.properties", "/d")
	f("", "/var/lib/kafka", "x", "KAFKA_LOG_DIRS=/var/lib/kafka/kafka-logs")
	f("", "/data", "x", "KAFKA_LOG_DIRS=/data/kafka-logs")
	f("", "/mnt/kafka", "x", "KAFKA_LOG_DIRS=/mnt/kafka/kafka-logs")
	f("KAFKA_LOG_DIRS=/kafka-data", "/kafka_data", "x", "KAFKA_LOG_DIRS=/kafka_data/kafka-logs")
	f("", "/opt/kafka/logs /etc/kafka /opt/kafka-secrets", "x", imageData)
	for _, partly := range []string{"KAFKA_LOG_DIR=/m KAFKA_LOG_DIRS=/d", "KAFKA_METADATA_LOG_DIR=/m KAFKA_LOG_DIRS=/d"} {
		f(partly, "/d", "x", "refused")
		f(partly, "/m", "x", "refused")
		f(partly, "/d /m", "x", "/m")
		f(partly, "", "x", "/m")
	}
	f("", "/data", "data/orders.csv", imageData)
	f("", "/data "+imageData, "x", imageData)
	f("", "/bitnami/kafka/config /var/log/kafka /bit", "x", imageData)
	f("", "/kafka", "x", "/kafka/kafka-logs")
	f("", "/kafka", earlier, imageData+" with a warning")
	f("", "/tmp/kafka-logs", "x", "/tmp/kafka-logs")
	f("", "/tmp/kafka-logs", earlier, imageData+" with a warning")
}

func TestDataIsNotLeftBehindNorTakenForAnotherClusters(t *testing.T) {
	const ours, theirs = "AAECAwQFBgcICQoLDA0ODw", "MkU3OEVBNTcwNTJENDM2Qk"
	for environ, want := range map[string]string{
		"KAFKA_LOG_DIRS=/d":                "there is data in " + imageData,
		"KAFKA_LOG_DIRS=" + imageData:      "node 1 in " + imageData,
		"CHRONIK_LOG_DIRS=/d":              "node 1 in /d",
		"CLUSTER_ID=" + theirs:             "to keep that data, set CLUSTER_ID=" + ours,
		"CLUSTER_ID=" + ours:               "node 1 in",
		"KAFKA_KRAFT_CLUSTER_ID=" + theirs: "node 1 in",
	} {
		if got := inImage(t, []string{environ}, "/x", "var/lib/kafka/data/meta.properties=cluster.id="+ours); !strings.Contains(got, want) {
			t.Errorf("%s:\n%s\nlacks %s", environ, got, want)
		}
	}
}

func TestClusterIDCountsInKafkasFormOnly(t *testing.T) {
	const id = "MkU3OEVBNTcwNTJENDM2Qk" // not canonical, and in many compose files
	for text, want := range map[string]string{id: id, id + "\n": "", "production": ""} {
		if got := mustLoad(t, user{environ: []string{"CLUSTER_ID=" + text}}).ClusterID; got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

func TestTheRemedyForAVolumeNamesWhatTheUserHasSet(t *testing.T) {
	root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte("3 1 8:1 /v " + imageData + " rw - ext4 d rw\n")}}
	for _, variable := range []string{"KAFKA_LOG_DIR", "KAFKA_CFG_LOG_DIRS", "CHRONIK_DATA_DIR"} {
		c := mustLoad(t, user{environ: []string{"CHRONIK_IN_IMAGE=true", variable + "=/tmp/logs"}, root: root})
		if got := strings.Join(c.Refusals, "; "); !strings.Contains(got, "in place of "+variable+",") {
			t.Errorf("%s: %s", variable, got)
		}
	}
}

func TestAFileThatReplacesOneOfAnotherImageIsNotIgnored(t *testing.T) {
	u := user{environ: []string{"CHRONIK_IN_IMAGE=true"}, root: fstest.MapFS{"opt/kafka/config/server.properties": {Data: []byte("a=b")}}}
	stops(t, u, "CHRONIK_CONFIG=/opt/kafka/config/server.properties")
	u.root = fstest.MapFS{"opt/kafka/config/log4j.properties": {Data: []byte("a=b")}}
	mustLoad(t, u)
}
