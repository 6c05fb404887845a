package load

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// uniformBytes is how many bytes the sticky partitioner sends to a partition before it switches. It is franz-go's
	// default.
	uniformBytes = 64 << 10
	// batchBytesMax is Kafka's default max.message.bytes.
	batchBytesMax = 1_000_012
	// batchOverhead is an upper bound for the size of a single-record batch without its value.
	batchOverhead = 1024
	// transactionRetry is the Java client's retry.backoff.ms. Kafka may refuse a record while it still completes the previous
	// transaction, and franz-go retries only after new metadata, which by default it asks for every 5 s at most.
	transactionRetry = 100 * time.Millisecond
)

// codec returns the named compression codec.
func codec(name string) (kgo.CompressionCodec, error) {
	switch name {
	case "none":
		return kgo.NoCompression(), nil
	case "gzip":
		return kgo.GzipCompression(), nil
	case "snappy":
		return kgo.SnappyCompression(), nil
	case "lz4":
		return kgo.Lz4Compression(), nil
	case "zstd":
		return kgo.ZstdCompression(), nil
	default:
		return kgo.CompressionCodec{}, fmt.Errorf("--compression %s: it is one of none, gzip, snappy, lz4 and zstd", name)
	}
}

// partitioner returns the plan's partitioner. Keys are always hashed as Kafka's producer does it, so the plan's choice
// matters only for records without keys.
func (p *Plan) partitioner() (kgo.Partitioner, error) {
	switch {
	case p.Partitioner != "sticky" && p.Partitioner != "round-robin":
		return nil, fmt.Errorf("--partitioner %s: it is sticky or round-robin", p.Partitioner)
	case p.Partitioner == "round-robin" && p.Keys.Bytes() == 0:
		return kgo.RoundRobinPartitioner(), nil
	default:
		return kgo.UniformBytesPartitioner(cmp.Or(p.BatchBytes, uniformBytes), true, true, nil), nil
	}
}

func (p *Plan) acks() kgo.Acks {
	switch p.Acks {
	case 0:
		return kgo.NoAck()
	case 1:
		return kgo.LeaderAck()
	default:
		return kgo.AllISRAcks()
	}
}

// producer returns the client options of a producer for a valid plan. The senders keep at most buffered records in flight,
// so the client's own limit never blocks them.
func (p *Plan) producer(topic string, buffered int) ([]kgo.Opt, error) {
	compression, err := codec(p.Compression)
	if err != nil {
		return nil, err
	}
	spread, err := p.partitioner()
	if err != nil {
		return nil, err
	}
	limit := p.BatchBytes
	if limit == 0 {
		limit = batchBytesMax
	}
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(topic),
		kgo.RequiredAcks(p.acks()),
		kgo.ProducerLinger(p.Linger),
		kgo.ProducerBatchCompression(compression),
		kgo.RecordPartitioner(spread),
		kgo.RecordDeliveryTimeout(p.DeliveryTimeout),
		kgo.MaxBufferedRecords(buffered + 1),
		kgo.ProducerBatchMaxBytes(int32(max(limit, p.Shape.Size+batchOverhead))),
	}
	switch {
	case p.Transactional: // a transaction ends its records' retries itself
		opts = append(opts, kgo.MetadataMinAge(transactionRetry))
	case p.Idempotent:
		// A record that timed out is not sent again, so it cannot be duplicated.
		opts = append(opts, kgo.AllowIdempotentProduceCancellation())
	default:
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(p.InFlight))
	}
	return opts, nil
}

// failureBackoff is the wait after a failed record. Without it, a cluster or client that fails every record immediately
// would be retried a million times a second.
const failureBackoff = 10 * time.Millisecond
