package tenants

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/test/interop/harness"
)

func batchLoads() []load {
	return []load{
		{name: "small batches that decompress to much", run: decompressMuch},
		{name: "compaction of such batches", long: true, settings: []string{"log.cleaner.backoff.ms=100"}, run: compactMuch},
	}
}

// newBatch returns a batch of records that have the same value, and the keys 0, 1 and so on.
func newBatch(codec record.Codec, records int, value []byte) record.Batch {
	b := record.NewBuilder(record.BuildOptions{Codec: codec})
	for i := range records {
		b.Append(model.TimestampOf(time.Now()), fmt.Append(nil, i), value)
	}
	return b.Build()
}

// withWindow returns a batch of zstd whose frame asks for a window of 2^bits bytes, as the highest levels do.
func withWindow(b record.Batch, bits byte) record.Batch {
	const crcAt, crcFrom, windowAt = 17, 21, record.HeaderSize + 5
	b = slices.Clone(b)
	b[windowAt] = (bits - 10) << 3
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[crcFrom:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func decompressMuch(t *trial) {
	huge, large := newBatch(record.CodecZstd, 1, make([]byte, 200<<20)), newBatch(record.CodecZstd, 1, make([]byte, 30<<20))
	t.produceAtOnce(1, careless, huge, nil)
	search := &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: careless, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: 0}}},
	}}
	for _, r := range t.askAtOnce(8, search) {
		p := r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		t.Equal("the error and the offset", []any{p.ErrorCode, p.Offset}, []any{0, 0})
	}
	t.produceAtOnce(30, careless, withWindow(large, 25), nil)
	t.produceAtOnce(4, careless, withWindow(huge, 28), nil) // its matches need only a small one
	recompressed := t.createTopic("lz4", 1, "compression.type=lz4")
	t.produceAtOnce(15, recompressed, large, nil)
	t.produceAtOnce(4, recompressed, huge, nil)
	// A tenant's own settings do not make the node hold more than it can.
	const anySize, anyBatch = "max.decompressed.message.bytes=2000000000", "max.message.bytes=2000000000"
	t.produceAtOnce(4, t.createTopic("plain", 1, "compression.type=uncompressed", anySize, anyBatch), huge, kerr.MessageTooLarge)
	t.produceAtOnce(4, t.createTopic("keyed", 1, "cleanup.policy=compact", anySize), huge, kerr.MessageTooLarge)
	t.produceAtOnce(15, t.createTopic("checked", 1, "value.schema.validation=id"), large, kerr.InvalidRecord)
}

// compactMuch has a compacted topic, and one that has got a batch of half the node's memory before it is compacted.
func compactMuch(t *trial) {
	often := []string{"segment.ms=1", "min.cleanable.dirty.ratio=0"}
	later, compacted := t.createTopic("later", 1, often...), t.createTopic("compacted", 1, append(often, "cleanup.policy=compact")...)
	value := make([]byte, 1<<20)
	huge := newBatch(record.CodecZstd, 250, value)
	t.produceAtOnce(1, later, huge, nil)
	t.produceAtOnce(1, compacted, newBatch(record.CodecZstd, 70, value), nil) // more than a piece may have
	for _, topic := range []string{later, compacted, later, compacted} {
		t.produceAtOnce(1, topic, newBatch(record.CodecNone, 1, []byte("newer")), nil)
	}
	altered, err := kadm.NewClient(t.client(careless)).AlterTopicConfigs(t.Ctx, []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, later)
	t.NoError(err)
	t.NoError(altered[0].Err)
	for topic, want := range map[string]int32{later: 249, compacted: 69} {
		t.Await(func() error {
			batches := t.askAtOnce(1, fetchRequest(topic, 1))[0].(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
			n := record.Batch(batches).Count()
			return harness.ErrorUnless(n == want, "the first batch of %s has %d records", topic, n)
		})
	}
}
