package failover

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/verify"
)

const (
	// sendEvery is the time between two records. It is short compared with any gap of interest, and long enough to leave the
	// nodes idle.
	sendEvery = 5 * time.Millisecond
	// steadyAcks is the number of acknowledgements in half a second, which is more than can be in flight when a node dies.
	steadyAcks = 100
)

// client produces to one partition at a time.
type client interface {
	name() string
	// produce starts sending to a partition, and records the outcomes in the history.
	produce(ctx context.Context, to verify.Partition, history *verify.History) error
	// nextRefresh returns the time from which the client may refresh its metadata without delay, as far as is known now.
	nextRefresh() time.Time
	// stop ends sending, and returns when every record has been acknowledged or failed.
	stop(ctx context.Context) error
	// createTopic retries until the topic exists.
	createTopic(ctx context.Context, topic string) error
	close()
}
