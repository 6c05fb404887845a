package transaction

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// StateTopic is the internal topic with the state of transactional ids.
const StateTopic = "__transaction_state"

// Config holds Kafka's settings for transactions.
type Config struct {
	TimeoutMax   time.Duration // transaction.max.timeout.ms
	IDExpiration time.Duration // transactional.id.expiration.ms
	// ExpiryCheckInterval is transaction.remove.expired.transaction.cleanup.interval.ms.
	ExpiryCheckInterval time.Duration
	// StatePartitions is transaction.state.log.num.partitions. Ids hash to this many partitions until the topic
	// exists.
	StatePartitions   model.Partition
	StateMinISR       int   // transaction.state.log.min.isr; 0: a majority of the replicas
	StateSegmentBytes int64 // transaction.state.log.segment.bytes
}

// DefaultConfig returns Kafka's defaults, except for the number of partitions (docs/reference/divergence.md).
func DefaultConfig() Config {
	return Config{
		TimeoutMax:          15 * time.Minute,
		IDExpiration:        7 * 24 * time.Hour,
		ExpiryCheckInterval: time.Hour,
		StatePartitions:     3,
		StateSegmentBytes:   100 << 20,
	}
}

// lateMargin is added to the longest transaction timeout, to allow for the first record in a partition and for the
// markers.
const lateMargin = time.Minute

// LateAfter is the age at which an open transaction counts as hanging: its coordinator would have ended it by
// then.
func (c *Config) LateAfter() time.Duration { return c.TimeoutMax + lateMargin }
