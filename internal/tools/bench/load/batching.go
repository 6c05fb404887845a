package load

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// batchCounter is a hook of franz-go that counts what producers send.
type batchCounter struct{ records, batches, requests, bytes atomic.Int64 }

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (c *batchCounter) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	c.batches.Add(1)
	c.records.Add(int64(m.NumRecords))
	c.bytes.Add(int64(m.CompressedBytes))
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c *batchCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Produce.Int16() && err == nil {
		c.requests.Add(1)
	}
}

// total returns the counts, or nil if nothing was counted.
func (c *batchCounter) total() *result.Batching {
	b := result.Batching{Records: c.records.Load(), Batches: c.batches.Load(), Requests: c.requests.Load(), Bytes: c.bytes.Load()}
	if b.Records == 0 || b.Requests == 0 {
		return nil
	}
	return &b
}
