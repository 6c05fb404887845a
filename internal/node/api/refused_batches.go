package api

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/security/quota"
)

const (
	// refusedMax bounds the batches that refusedBatches remembers, for one user of a quota.Pool. Further ones can be overtaken
	// by later batches.
	refusedMax = 1 << 16
	// topicNameMax is the length of the longest name that a topic can have.
	topicNameMax = 249
)

// destination is a partition as a produce request names it: by the topic's name, or by its id. The
// topic need not exist. It includes the user, since any client can claim any producer id.
type destination struct {
	user      string
	topic     string
	topicID   [16]byte
	partition int32
}

type refusedKey struct {
	destination
	producer model.ProducerID
}

type refusedBatch struct {
	epoch    model.ProducerEpoch
	sequence model.Sequence
	until    model.Timestamp
}

// precedes reports whether b is a later batch of the same epoch. Sequence numbers wrap around.
func (r refusedBatch) precedes(b record.Batch, now model.Timestamp) bool {
	ahead := (b.BaseSequence() - r.sequence) & math.MaxInt32
	return now < r.until && r.epoch == b.ProducerEpoch() && ahead > 0 && ahead <= math.MaxInt32/2
}

// refusedBatches has, for each producer and partition, the oldest batch that this node has refused with a retriable
// error. A log that does not know the producer yet cannot tell that this batch is missing, and would accept the next
// batch in flight (producers.ErrEarlierBatchMissing).
//
// The zero value is ready. Unless something was refused lately, a method costs one atomic load.
type refusedBatches struct {
	until atomic.Int64 // a model.Timestamp: when the last entry expires
	mu    struct {
		sync.Mutex
		oldest map[refusedKey]refusedBatch
		shares *quota.Pool[string] // counts oldest by user
		swept  model.Timestamp     // when expired entries were last removed
	}
}

// idempotentBatch returns the first batch of records if it has a producer id.
func idempotentBatch(records []byte) (record.Batch, bool) {
	b, _, err := record.Split(records)
	return b, err == nil && b.ProducerID() != model.NoProducerID
}

// hasEarlier reports whether an earlier batch of the same producer was refused and has not been sent again.
func (r *refusedBatches) hasEarlier(to destination, records []byte, now model.Timestamp) bool {
	if int64(now) >= r.until.Load() {
		return false
	}
	b, ok := idempotentBatch(records)
	if !ok {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.oldest[refusedKey{to, b.ProducerID()}].precedes(b, now)
}

// note records the result of an append.
func (r *refusedBatches) note(to destination, records []byte, err error, now model.Timestamp) {
	if err == nil && int64(now) >= r.until.Load() {
		return
	}
	code := codeOf(err)
	b, ok := idempotentBatch(records)
	if !ok || code == kerr.CorruptMessage || len(to.topic) > topicNameMax {
		return
	}
	key := refusedKey{to, b.ProducerID()}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err != nil && r.mu.oldest[key].precedes(b, now):
	case err == nil || !code.Retriable:
		if _, known := r.mu.oldest[key]; known {
			delete(r.mu.oldest, key)
			r.mu.shares.Add(key.user, -1)
		}
	default:
		r.addLocked(key, b, now)
	}
}

func (r *refusedBatches) addLocked(key refusedKey, b record.Batch, now model.Timestamp) {
	if now.Time().Sub(r.mu.swept.Time()) >= partition.ResendWithin {
		current := make(map[refusedKey]refusedBatch) // a map does not shrink
		r.mu.shares = quota.NewPool[string](refusedMax)
		for k, v := range r.mu.oldest {
			if now < v.until {
				current[k] = v
				r.mu.shares.Add(k.user, 1)
			}
		}
		r.mu.oldest, r.mu.swept = current, now
	}
	if _, known := r.mu.oldest[key]; !known {
		if !r.mu.shares.Admits(key.user, 1, 0) {
			return
		}
		r.mu.shares.Add(key.user, 1)
	}
	until := now + model.Timestamp(partition.ResendWithin/time.Millisecond)
	key.topic = strings.Clone(key.topic) // it may be a part of the request's buffer
	r.mu.oldest[key] = refusedBatch{b.ProducerEpoch(), b.BaseSequence(), until}
	r.until.Store(max(r.until.Load(), int64(until)))
}
