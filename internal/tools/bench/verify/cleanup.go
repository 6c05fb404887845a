package verify

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Cleanup tracks what must remain in a topic with compaction and retention: the last acknowledged record of each key, unless it is
// older than the retention time.
type Cleanup struct {
	retention time.Duration
	seed      maphash.Seed

	mu   sync.Mutex
	last map[uint64]position // by the key's hash; guarded by mu until the reading back, which removes what it finds

	previous  map[int32]position // the last record that was read of each partition
	compacted int64
}

// position is a record's offset and timestamp.
type position struct{ offset, milliseconds int64 }

func positionOf(r *kgo.Record) position { return position{r.Offset, r.Timestamp.UnixMilli()} }

// NewCleanup returns the tracker of a topic with this retention time.
func NewCleanup(retention time.Duration) *Cleanup {
	return &Cleanup{retention: retention, seed: maphash.MakeSeed(), last: map[uint64]position{}, previous: map[int32]position{}}
}

// Acknowledge notes an acknowledged record. It is safe for concurrent use.
func (c *Cleanup) Acknowledge(r *kgo.Record) {
	key := maphash.Bytes(c.seed, r.Key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Offset >= c.last[key].offset {
		c.last[key] = positionOf(r)
	}
}

// read notes a record that was read back at now. Only compaction leaves a gap after a record that is too young for retention.
func (c *Cleanup) read(r *kgo.Record, now time.Time) {
	if key := maphash.Bytes(c.seed, r.Key); r.Offset >= c.last[key].offset {
		delete(c.last, key)
	}
	if previous, there := c.previous[r.Partition]; there && !c.expired(previous, now) {
		c.compacted += r.Offset - previous.offset - 1
	}
	c.previous[r.Partition] = positionOf(r)
}

func (c *Cleanup) expired(p position, now time.Time) bool {
	return now.Sub(time.UnixMilli(p.milliseconds)) >= c.retention
}

// judge sets the counts of absent records, after all was read at now.
func (c *Cleanup) judge(v *result.Verified, now time.Time) {
	v.Missing, v.Compacted = 0, c.compacted
	for _, p := range c.last {
		if c.expired(p, now) {
			v.Expired++
		} else {
			v.Missing++
		}
	}
}
