package meta

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
)

// declared returns a cluster whose nodes 1, 2 … have these files. A file is its roles, followed by words of the form name=value.
func declared(t *testing.T, files ...string) *Image {
	t.Helper()
	var records []Record
	for n, file := range files {
		words := strings.Fields(file)
		given := map[string]string{settings.Roles: words[0]}
		for _, word := range words[1:] {
			name, value, _ := strings.Cut(word, "=")
			given[name] = value
		}
		b := Broker{ID: model.NodeID(n + 1), Epoch: 1, ClusterAddress: "h:1"}
		if words[0] != "controller" {
			b.Endpoints = []Endpoint{{Listener: "L"}}
		}
		records = append(records, &RegisterBrokerRecord{b}, &BrokerSettingsRecord{ID: b.ID, Settings: settings.Declare(given)})
	}
	image, err := Build(records...)
	require.NoError(t, err)
	image, err = DecodeSnapshot(EncodeSnapshot(image))
	require.NoError(t, err)
	return image
}

func retentionIn(image *Image) string {
	e, _ := NewClusterSettings(1, map[string]string{"log.retention.ms": "5"}).OfTopic(image, new(Topic)).TopicSetting("retention.ms")
	return e.Value
}

func TestTheTypicalBrokerGovernsTheCluster(t *testing.T) {
	const hour, week = "3600000", "604800000"
	f := func(want string, files ...string) {
		t.Helper()
		if got := retentionIn(declared(t, files...)); got != want {
			t.Errorf("%q: retention.ms is %s, want %s", files, got, want)
		}
	}
	f("5") // nobody has declared anything
	f(hour, "controller", "broker log.retention.hours=1")
	f(week, "controller log.retention.hours=1", "broker")
	f(hour, "controller", "broker log.retention.hours=1", "broker log.retention.minutes=60", "broker log.retention.ms="+hour)
	// A change, node by node.
	f(week, "broker,controller log.retention.hours=1", "broker,controller", "broker,controller")
	f(hour, "broker,controller", "broker,controller log.retention.hours=1", "broker,controller log.retention.hours=1")
	// Other differences do not let the odd one out win.
	f(week, "broker log.retention.hours=1", "broker num.partitions=2", "broker")
}

func TestControllersFillInWhatOnlyTheyApply(t *testing.T) {
	f := func(want int64, files ...string) {
		t.Helper()
		require.Equal(t, ClusterSettings{}.In(declared(t, files...)).Integer("num.partitions"), want)
	}
	f(6, "controller num.partitions=6", "broker")
	f(6, "controller", "controller num.partitions=6", "controller num.partitions=6", "broker")
	f(6, "broker,controller num.partitions=6", "broker", "broker")
	f(2, "controller num.partitions=6", "broker num.partitions=2")
	f(1, "controller", "broker num.partitions=2", "broker", "broker")
}

// Kafka's sample file for a controller has both settings, and Kafka ignores them there.
func TestAControllersSampleFileLowersNoInternalTopic(t *testing.T) {
	image := declared(t, "controller offsets.topic.replication.factor=1 log.retention.hours=168", "broker")
	require.Equal(t, ClusterSettings{}.In(image).ReplicationFactorBy(settings.OffsetsFactor, 5), 3)
	require.Equal(t, strings.Join(image.Deviations(1, settings.OwnedByBrokers), " "), settings.OffsetsFactor)
}

func TestTheClustersValuesOutlastARestart(t *testing.T) {
	image := declared(t, "controller", "broker log.retention.ms=7")
	image, err := image.After([]Record{&RegisterBrokerRecord{Broker{ID: 2, Epoch: 2, Endpoints: []Endpoint{{Listener: "L"}}}}}, 2)
	require.NoError(t, err)
	require.Equal(t, retentionIn(image), "7")
	image, err = image.After([]Record{&ConfigRecord{Resource: Resource{Type: BrokerResource, Name: "2"}, Name: "log.retention.ms", Value: "8"}}, 3)
	require.NoError(t, err)
	require.Equal(t, retentionIn(image), "8")
}

func TestANodeThatLacksTheBrokersSecretIsNamed(t *testing.T) {
	const key, one, other = settings.RestoreSecretKey, " " + settings.RestoreSecretKey + "=one", " " + settings.RestoreSecretKey + "=other"
	f := func(named, refused bool, files ...string) {
		t.Helper()
		image := declared(t, files...)
		names, err := image.Deviations(1, settings.NeededByAll), image.CheckNeeded(1, key)
		if (len(names) > 0) != named || (err != nil) != refused || refused && !strings.Contains(err.Error(), key) {
			t.Errorf("%q: %v, %v", files, names, err)
		}
		require.NoError(t, image.CheckNeeded(1, settings.MirrorSecretKey))
	}
	f(true, true, "controller", "broker"+one)
	f(true, true, "controller"+other, "broker"+one)
	f(false, false, "controller"+one, "broker"+one)
	f(false, false, "controller"+one, "broker")
	f(true, false, "controller"+other, "broker"+one, "broker"+one, "broker"+other) // the key is being changed
	f(true, false, "broker,controller", "broker"+one, "broker"+one)
}
