package mirroring

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// create makes a topic at the source, which is to be compared.
func (m *mirrored) create(c *harness.Check, topic string, partitions int32, settings ...string) {
	m.Kafka.CreateTopic(c, topic, partitions, settings...)
	m.topics = append(m.topics, topic)
}

// fillsTopics gives the source a topic of each kind.
func (m *mirrored) fillsTopics(c *harness.Check) {
	k := m.Kafka
	m.create(c, "plain", 3, "retention.ms=123456789", "max.message.bytes=2000000")
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
		kgo.Lz4Compression(), kgo.ZstdCompression()} {
		sites.WriteNumbers(c, m.NewClient(c, k.Site, kgo.ProducerBatchCompression(codec)),
			workload.Write{Topic: "plain", Partition: i % 3, First: 1, Last: 20}, time.Time{})
	}
	m.create(c, "stamped", 1, "message.timestamp.type=LogAppendTime")
	sites.WriteNumbers(c, k.Client, workload.Write{Topic: "stamped", Partition: 0, First: 1, Last: 20}, time.Time{})
	m.create(c, "empty", 2)
	m.create(c, "trimmed", 2)
	for p := range 2 {
		sites.WriteNumbers(c, k.Client, workload.Write{Topic: "trimmed", Partition: p, First: 1, Last: 40}, time.Time{})
	}
	m.trim(c, "trimmed", 0, 13) // within a batch
	m.trim(c, "trimmed", 1, 40)
	k.CreateTopic(c, leftOutTopic, 1)
	m.fillsTransactions(c)
	m.fillsCompacted(c)
	if k.ZooKeeper != "" {
		m.fillsOldFormats(c)
	}
}

func (m *mirrored) trim(c *harness.Check, topic string, p int32, to int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, p, to, -1)
	deleted, err := m.Kafka.Admin.DeleteRecords(c.Ctx, offsets)
	c.NoError(errors.Join(err, deleted.Error()))
}

// fillsTransactions commits and aborts in turn, and leaves the last transaction open.
func (m *mirrored) fillsTransactions(c *harness.Check) {
	m.create(c, "transactions", 2)
	m.transactor = m.NewClient(c, m.Kafka.Site, kgo.TransactionalID("transactor"), kgo.TransactionTimeout(10*time.Minute))
	c.Await(func() error { _, _, err := m.transactor.ProducerID(c.Ctx); return err })
	for i := range 5 {
		if i > 0 {
			c.NoError(m.transactor.EndTransaction(c.Ctx, i%2 == 1))
		}
		c.NoError(m.transactor.BeginTransaction())
		for p := range 2 {
			sites.WriteNumbers(c, m.transactor,
				workload.Write{Topic: "transactions", Partition: p, First: 10*i + 1, Last: 10*i + 10}, time.Time{})
		}
	}
}

// fillsCompacted returns when the cleaner has nothing left to remove, so that both sites' logs stay equal.
func (m *mirrored) fillsCompacted(c *harness.Check) {
	m.create(c, "compacted", 1, "cleanup.policy=compact", "segment.ms=600000", "min.cleanable.dirty.ratio=0.01")
	sites.WriteNumbers(c, m.Kafka.Client, workload.Write{Topic: "compacted", Partition: 0, First: 1, Last: 53},
		time.Now().Add(-time.Hour))
	// Its time begins a new segment.
	c.NoError(m.Kafka.Client.ProduceSync(c.Ctx, &kgo.Record{Topic: "compacted", Key: []byte("tombstone"),
		Headers: []kgo.RecordHeader{{Key: "header", Value: []byte("value")}}}).FirstErr())
	c.Await(func() error {
		logs, err := m.Kafka.Logs(c.Ctx, "compacted")
		if err != nil {
			return err
		}
		return harness.ErrorUnless(len(logs[0].Records) == 11, "%d records are left", len(logs[0].Records))
	})
}

// fillsOldFormats writes a topic of format v0, one of v1, and one that went through all three, with and without compression.
func (m *mirrored) fillsOldFormats(c *harness.Check) {
	versions := []string{"0.9.0", "0.10.2", "2.1"} // by format
	var writers []*kgo.Client
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression()} {
		writers = append(writers, m.NewClient(c, m.Kafka.Site, kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(codec)))
	}
	for topic, formats := range map[string][]byte{"format-0": {0}, "format-1": {1}, "formats": {0, 1, 2}} {
		m.create(c, topic, 1, "message.format.version="+versions[formats[0]])
		for i, format := range formats {
			if i > 0 {
				setTopic(m.Kafka, c, topic, "message.format.version", versions[format])
			}
			// The broker applies a setting after it has answered.
			c.Await(func() error {
				for _, writer := range writers {
					sites.WriteNumbers(c, writer, workload.Write{Topic: topic, Partition: 0, First: 1, Last: 10}, time.Time{})
				}
				logs, err := m.Kafka.Logs(c.Ctx, topic)
				if err != nil {
					return err
				}
				return harness.ErrorUnless(fmt.Sprint(logs[0].Formats) == fmt.Sprint(formats[:i+1]),
					"%s has the formats %v", topic, logs[0].Formats)
			})
		}
	}
	m.trim(c, "format-1", 0, 17) // within a compressed message
}

// setTopic replaces all settings of a topic by one, with the request that all releases have.
func setTopic(k *sites.Kafka, c *harness.Check, topic, name, value string) {
	altered, err := k.Admin.AlterTopicConfigsState(c.Ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	c.NoError(err)
	c.NoError(altered[0].Err)
}
