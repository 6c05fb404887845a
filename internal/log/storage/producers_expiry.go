package storage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// When a log forgets a producer. It never does so within an open transaction. Otherwise it does after producer.id.expiration.ms, or
// after Config.ProducerIdleMin if the node needs the room. A forgotten producer can go on with any sequence number. Only a retry of its
// earlier batches would be stored twice.
//
// Invariant: what a leader has forgotten is also old by its timestamps. So a replay of the log can forget it again, and needs no more
// memory than the leader did.

// expired reports whether the producer has no open transaction, and its last batch has a timestamp that is so old.
func (p *producer) expired(now model.Timestamp, after time.Duration) bool {
	return p.txnFirst == model.NoOffset && now.Time().Sub(p.lastTimestamp.Time()) >= after
}

// idle is expired, also by this node's clock: an application that works off a backlog writes old timestamps.
func (p *producer) idle(now model.Timestamp, after time.Duration) bool {
	return p.expired(now, after) && now.Time().Sub(p.seen.Time()) >= after
}

// expire removes the producers that have expired.
func (t *producerTable) expire(now model.Timestamp, after time.Duration) {
	t.removeIf(func(p *producer) bool { return p.expired(now, after) })
	if now.Time().Sub(t.awaitedLast.Time()) >= after {
		t.awaitedRetries = nil
	}
}

func (t *producerTable) removeIf(selects func(*producer) bool) {
	for _, p := range t.byID {
		if selects(p) {
			t.remove(p)
		}
	}
	t.fewest = min(t.fewest, len(t.byID))
	if len(t.byID) < t.peak/2 { // a map does not shrink
		t.byID, t.peak = maps.Collect(maps.All(t.byID)), len(t.byID)
	}
}

// ExpireProducers forgets the producers that have been silent for producer.id.expiration.ms.
func (l *Log) ExpireProducers(now model.Timestamp) {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed { // a move has given its states to another log
		return
	}
	l.write.producers.expire(now, l.config().ProducerIDExpiration)
	l.noteTransactions()
}

// A replay looks for expired states in a table of replayedProducersMin. On a node that is over its limit it does in one of manyProducers.
const replayedProducersMin, manyProducers = 1 << 14, 128

// expireIfDoubled is for a log that copies or replays batches, which may have far more producers than were ever known at once.
func (l *Log) expireIfDoubled(t *producerTable, now model.Timestamp) {
	if len(t.byID) < max(2*t.fewest, manyProducers) {
		return
	}
	if len(t.byID) >= replayedProducersMin {
		t.expire(now, l.config().ProducerIDExpiration)
	}
	l.expireIfOverLimit(t, now)
	t.fewest = len(t.byID)
}

// expireIfOverLimit makes room among states that were copied or loaded. Only their timestamps tell how long they have been idle. Those
// can mislead, so a log with few producers keeps them until they expire.
func (l *Log) expireIfOverLimit(t *producerTable, now model.Timestamp) {
	b, c := l.disk.producers, l.config()
	if b == nil {
		return
	}
	s := b.Stats()
	if t.budget == nil {
		s.Bytes += int64(len(t.byID)) * ProducerStateBytes
	}
	switch {
	case s.Bytes <= s.UserBytesMax:
	case len(t.byID) < manyProducers:
		t.expire(now, c.ProducerIDExpiration)
	default:
		t.expire(now, c.ProducerIdleMin)
	}
}

// crowdedLocked reports whether idle states should give way. That begins well before a user is refused, or the operator is warned.
func (b *ProducerBudget) crowdedLocked() bool { return b.total > b.limit-b.limit/4 }

func (b *ProducerBudget) isCrowded() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.crowdedLocked()
}

// Reclaim makes the node's logs forget their idle producers until the budget is not crowded, and reports whether it still is. The logs
// with the most producers come first, so the application that takes the room gives it back.
func (b *ProducerBudget) Reclaim(logs []*Log, now model.Timestamp) (crowded bool) {
	if !b.isCrowded() {
		return false
	}
	counts := make(map[*Log]int, len(logs))
	for _, l := range logs {
		counts[l] = l.ProducerCount()
	}
	for _, l := range slices.SortedFunc(maps.Keys(counts), func(x, y *Log) int { return cmp.Compare(counts[y], counts[x]) }) {
		l.forgetIdleProducers(now)
		if !b.isCrowded() {
			return false
		}
	}
	return true
}

func (l *Log) forgetIdleProducers(now model.Timestamp) {
	l.write.Lock()
	defer l.write.Unlock()
	if after := l.config().ProducerIdleMin; !l.closed {
		l.write.producers.removeIf(func(p *producer) bool { return p.idle(now, after) })
	}
}
