package producers

import (
	"maps"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// When a log forgets a producer. It never does so within an open transaction. Otherwise it does after producer.id.expiration.ms, or
// after Expiry.IdleMin if the node needs the room. A forgotten producer can go on with any sequence number. Only a retry of its
// earlier batches would be stored twice.
//
// Invariant: what a leader has forgotten is also old by its timestamps. So a replay of the log can forget it again, and needs no more
// memory than the leader did.

// Expiry says when a log forgets its producers.
type Expiry struct {
	After   time.Duration // producer.id.expiration.ms
	IdleMin time.Duration // instead, if the node needs the room
	Budget  *Budget       // the node's, although the table may not count in it yet; may be nil
}

// expired reports whether the producer has no open transaction, and its last batch has a timestamp that is so old.
func (p *producer) expired(now model.Timestamp, after time.Duration) bool {
	return p.txnFirst == model.NoOffset && now.Time().Sub(p.lastTimestamp.Time()) >= after
}

// idle is expired, also by this node's clock: an application that works off a backlog writes old timestamps.
func (p *producer) idle(now model.Timestamp, after time.Duration) bool {
	return p.expired(now, after) && now.Time().Sub(p.seen.Time()) >= after
}

// Expire removes the producers that have expired.
func (t *Table) Expire(now model.Timestamp, after time.Duration) {
	t.removeIf(func(p *producer) bool { return p.expired(now, after) })
	if now.Time().Sub(t.awaitedLast.Time()) >= after {
		t.awaitedRetries = nil
	}
}

// ForgetIdle removes the producers that have expired, and that this node has not heard from for as long.
func (t *Table) ForgetIdle(now model.Timestamp, after time.Duration) {
	t.removeIf(func(p *producer) bool { return p.idle(now, after) })
}

func (t *Table) removeIf(selects func(*producer) bool) {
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

// A replay looks for expired states in a table of replayedProducersMin. On a node that is over its limit it does in one of manyProducers.
const replayedProducersMin, manyProducers = 1 << 14, 128

// ExpireIfDoubled is for a log that copies or replays batches, which may have far more producers than were ever known at once.
func (t *Table) ExpireIfDoubled(now model.Timestamp, e Expiry) {
	if len(t.byID) < max(2*t.fewest, manyProducers) {
		return
	}
	if len(t.byID) >= replayedProducersMin {
		t.Expire(now, e.After)
	}
	t.ExpireIfOverLimit(now, e)
	t.fewest = len(t.byID)
}

// ExpireIfOverLimit makes room among states that were copied or loaded. Only their timestamps tell how long they have been idle. Those
// can mislead, so a log with few producers keeps them until they expire.
func (t *Table) ExpireIfOverLimit(now model.Timestamp, e Expiry) {
	if e.Budget == nil {
		return
	}
	s := e.Budget.Stats()
	if t.budget == nil {
		s.Bytes += int64(len(t.byID)) * StateBytes
	}
	switch {
	case s.Bytes <= s.UserBytesMax:
	case len(t.byID) < manyProducers:
		t.Expire(now, e.After)
	default:
		t.Expire(now, e.IdleMin)
	}
}

// crowdedLocked reports whether idle states should give way. That begins well before a user is refused, or the operator is warned.
func (b *Budget) crowdedLocked() bool { return b.total > b.limit-b.limit/4 }

// IsCrowded reports whether logs should call Table.ForgetIdle.
func (b *Budget) IsCrowded() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.crowdedLocked()
}
