package adopt

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/kafkadir"
	"github.com/chronik/chronik/internal/testkit/require"
)

// kafka makes the directories of a stopped broker with the topic "orders".
type kafka struct {
	t        *testing.T
	broker   kafkadir.Broker
	metadata string
	logs     []string
}

const (
	clusterID = kafkadir.ClusterID
	segment0  = "00000000000000000000"
)

var ordersID = model.UUID{7}

func newKafka(t *testing.T, fs vfs.FS, partitions int, metadata string, logs ...string) *kafka {
	k := &kafka{t, kafkadir.Broker{T: t, FS: fs, ID: 1}, metadata, logs}
	k.broker.WriteMetadata(metadata, orders(partitions))
	for _, dir := range logs {
		k.broker.WriteLogDir(dir)
	}
	for p := range partitions {
		k.addPartition(logs[p%len(logs)], "orders", p)
	}
	return k
}

// orders returns the topic, which is all on broker 1.
func orders(partitions int) kafkadir.Topic {
	p := kafkadir.Partition{Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: 4}
	return kafkadir.Topic{ID: ordersID, Name: "orders", Partitions: slices.Repeat([]kafkadir.Partition{p}, partitions)}
}

func batchAt(offset model.Offset) string {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: offset})
	b.Append(1, nil, []byte("a"))
	b.Append(1, nil, []byte("b"))
	return string(b.Build())
}

// addPartition adds a log with the offsets 0 and 1.
func (k *kafka) addPartition(dir, topic string, partition int) {
	t := orders(partition + 1)
	t.Name = topic
	k.broker.WriteLog(dir, t, partition, kafkadir.Segment{Batches: []record.Batch{record.Batch(batchAt(0))}})
}

func (k *kafka) write(dir, name, content string) { k.broker.Write(dir, name, content) }

// options returns the broker's settings, as the variables of Kafka's image give them.
func (k *kafka) options(fs vfs.FS, more ...string) Options {
	k.t.Helper()
	environ := []string{"CHRONIK_IN_IMAGE=true", "KAFKA_NODE_ID=1", "KAFKA_LOG_DIRS=" + strings.Join(k.logs, ",")}
	if k.metadata != k.logs[0] {
		environ = append(environ, "KAFKA_METADATA_LOG_DIR="+k.metadata)
	}
	c, err := config.Load(config.NewFlags(pflag.NewFlagSet("", pflag.ContinueOnError)), config.Surroundings{Environ: append(environ, more...)})
	require.NoError(k.t, err)
	if c.DataDir == c.KafkaMetadataDir { // Load looks for Kafka's directories on the real disk, and these are in memory
		c.DataDir = c.LogDirs[0]
	}
	return Options{FS: fs, Config: c}
}
