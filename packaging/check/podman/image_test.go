package podman

import (
	"regexp"
	"testing"

	"github.com/chronik/chronik/packaging/check"
)

const published = "localhost:9092"

func TestRunsWithoutSettingsAndKeepsItsData(t *testing.T) {
	begin(t)
	const volume = "--volume=chronik:/var/lib/kafka/data"
	podman(t, "run", "--rm", "--user=0", volume, image, "mkdir", "-m700", "/var/lib/kafka/data/lost+found")
	start(t, volume)
	check.Contains(t, podman(t, "exec", "node", "id"), "uid=1000(appuser)")
	check.Contains(t, podman(t, "exec", "node", "head", "-1", "/etc/ssl/certs/ca-certificates.crt"), "BEGIN CERTIFICATE")
	c := check.At(published)
	c.Create(t)
	c.Produce(t, "hello")
	stop(t, "node")

	for variable, want := range map[string]string{
		"CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk": "to keep that data, set CLUSTER_ID=",
		"KAFKA_LOG_DIRS=/tmp/logs":          "there is data in /var/lib/kafka/data",
	} {
		out, _ := check.Try("podman", "run", "--rm", "--timeout=60", volume, "--env="+variable, image)
		check.Contains(t, out, want)
	}
	start(t, volume)
	c.Holds(t, "hello")
}

func TestAVolumeThatWouldStayEmptyStopsANewNode(t *testing.T) {
	begin(t)
	out, _ := check.Try("podman", "run", "--rm", "--timeout=60", "--volume=chronik:/var/lib/kafka/data", "--env=KAFKA_LOG_DIRS=/tmp/logs", image)
	check.Contains(t, out, "set KAFKA_LOG_DIRS=/var/lib/kafka/data")
}

// OpenShift runs an image like this.
func TestRunsAsAnyUserOfGroupZero(t *testing.T) {
	begin(t)
	start(t, "--user=1000680000:0", "--passwd=false", "--cap-drop=all", "--read-only", "--read-only-tmpfs=false",
		"--mount=type=bind,destination=/var/lib/kafka/data,source="+sharedDir(t))
	check.At(published).Create(t)
	check.At(published).Produce(t, "hello")
	start(t, "--user=1000680000:0", "--passwd=false")
	podman(t, "exec", "node", "chronik", "profile", "create", "here", "--brokers", published)
}

// sharedDir returns a directory that belongs to root, and that its group may write.
func sharedDir(t *testing.T) string {
	dir := t.TempDir()
	check.Run(t, "chmod", "775", dir)
	return dir
}

func TestVariablesOverrideAMountedFile(t *testing.T) {
	begin(t)
	file := write(t, t.TempDir()+"/file", "num.partitions=2\nnode.id=5\n")
	for _, dir := range []string{"/mnt/shared/config", "/bitnami/kafka/config"} {
		start(t, "--volume="+file+":"+dir+"/server.properties:ro", "--env=KAFKA_NUM_PARTITIONS=4")
		check.Contains(t, check.At(published).Create(t), "4 partitions")
		check.Contains(t, podman(t, "exec", "node", "cat", "/var/lib/kafka/data/meta.properties"), "node.id=5")
	}
}

func TestABitnamiVolumeIsUsedOrRefused(t *testing.T) {
	begin(t)
	for _, volume := range []string{"--volume=outer:/bitnami", "--volume=inner:/bitnami/kafka"} {
		start(t, volume)
		check.At(published).Create(t)
		check.At(published).Produce(t, volume)
		start(t, volume)
		check.At(published).Holds(t, volume)
	}
	old := sharedDir(t)
	check.Run(t, "sh", "-ec", `mkdir "$0/data"; printf 'version=1\nnode.id=0\n' >"$0/data/meta.properties"; chown -R 1001 "$0"`, old)
	for user, want := range map[string]string{"1000:1000": "/etc/kafka/docker/run adopt", "1001:0": "holds Kafka's data"} {
		out, _ := check.Try("podman", "run", "--rm", "--timeout=60", "--user="+user, "--volume="+old+":/bitnami/kafka", image)
		check.Contains(t, out, want)
	}
}

func TestNetcatTellsOpenPortsFromClosedOnes(t *testing.T) {
	begin(t)
	start(t)
	podman(t, "exec", "node", "sh", "-ec", `for flags in -z -zv '-w 1 -z' '-vzw1 -4'; do
			nc $flags localhost 9092
			nc localhost 9092 $flags
			if nc $flags localhost 9093; then exit 1; fi
		done
		printf 'GET /healthz HTTP/1.0\r\n\r\n' | nc localhost 19092 | grep ' 200 '`)
}

func TestDoctorsAdviceFitsAContainer(t *testing.T) {
	begin(t)
	start(t, "--memory=256m", "--ulimit=nofile=1024:1024,nproc=4096:4096", "--env=KAFKA_LOG_DIRS=/tmp/data",
		"--env=KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092", "--env=KAFKA_LISTENERS=PLAINTEXT://:9092")
	report, _ := check.Try("podman", "exec", "node", "chronik", "doctor")
	t.Log(report)
	report = regexp.MustCompile(`\s+`).ReplaceAllString(report, " ")
	for _, want := range []string{"of 256 MiB", "--ulimit nofile=", "Mount a volume at /tmp/data", "publish the port on 127.0.0.1"} {
		check.Contains(t, report, want)
	}
	if wrong := regexp.MustCompile(`systemctl|systemd|journalctl|ulimit -n|chronik-server -|29092`).FindString(report); wrong != "" {
		t.Errorf("the report has %q", wrong)
	}
}
