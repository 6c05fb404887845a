package storage

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// The log's side of its producers' state, whose rules are in package producers: this file takes the locks, reads the clock and the
// settings, and publishes to readers what holds back the last stable offset.

// OpenTransactions appends the open transactions to to, the oldest first. Without any it costs
// nothing.
func (l *Log) OpenTransactions(to []producers.OpenTxn) []producers.OpenTxn {
	if !l.transactional.Load() {
		return to
	}
	l.write.Lock()
	defer l.write.Unlock()
	return l.write.producers.OpenTransactions(to)
}

// LastStableOffset returns how far a read_committed consumer may read: up to the high watermark,
// or to the start of the oldest transaction that is open or whose end marker is not below the
// high watermark.
func (l *Log) LastStableOffset(highWatermark model.Offset) model.Offset {
	if !l.transactional.Load() {
		return highWatermark
	}
	l.mu.RLock()
	u := l.unstable
	l.mu.RUnlock()
	if int64(highWatermark) > l.committedTo.Load() {
		l.committedTo.Store(int64(highWatermark))
	}
	return u.LastStable(highWatermark)
}

// noteTransactions publishes a change of the open and ended transactions to readers. It takes no lock if the log has
// none. The caller holds write.
func (l *Log) noteTransactions() {
	t := l.write.producers
	t.DropEndedBelow(model.Offset(l.committedTo.Load()))
	u := t.Unstable()
	some := u.Any()
	if !some && !l.transactional.Load() {
		return
	}
	l.mu.Lock()
	l.unstable = u
	l.mu.Unlock()
	l.transactional.Store(some)
}

// takeProducers takes over the producer state of the log that this one is a copy of, including what is only in
// memory. The caller holds the old log's locks.
func (l *Log) takeProducers(from *Log) {
	l.write.Lock()
	defer l.write.Unlock()
	l.write.producers.ReleaseAll()
	l.write.producers = from.write.producers.Take()
	l.committedTo.Store(from.committedTo.Load())
	l.noteTransactions()
}

// ProducerCount returns how many producers the log knows.
func (l *Log) ProducerCount() int {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed {
		return 0
	}
	return l.write.producers.Len()
}

// ReserveProducer is producers.Budget.Reserve, unless the log knows the producer.
func (l *Log) ReserveProducer(user model.Principal, id model.ProducerID, now model.Timestamp) error {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed { // a move has given its states to another log
		return l.disk.producers.Reserve(user, l.tp, now, id)
	}
	return l.write.producers.Reserve(&user, id, now)
}

// reserveMirrored makes room for the new producers among a mirror's batches.
func (l *Log) reserveMirrored(batches []byte) error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.write.producers.ReserveMirrored(batches, nowOr(0))
}

// countProducers enters the states of a log that has been opened into the budget.
func (l *Log) countProducers() {
	l.write.Lock()
	defer l.write.Unlock()
	t := l.write.producers
	t.ExpireIfOverLimit(nowOr(0), l.producerExpiry()) // recovery brings back the producers that were forgotten since the last snapshot
	t.CountIn(l.disk.producers, l.tp)
}

// replaceProducers gives the log another table, or the same. The caller holds write.
func (l *Log) replaceProducers(next *producers.Table) {
	l.write.producers.PassBudgetTo(next)
	l.write.producers = next
}

// ExpireProducers forgets the producers that have been silent for producer.id.expiration.ms.
func (l *Log) ExpireProducers(now model.Timestamp) {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed { // a move has given its states to another log
		return
	}
	l.write.producers.Expire(now, l.config().ProducerIDExpiration)
	l.noteTransactions()
}

// producerExpiry returns when this log forgets producers.
func (l *Log) producerExpiry() producers.Expiry {
	c := l.config()
	return producers.Expiry{After: c.ProducerIDExpiration, IdleMin: c.ProducerIdleMin, Budget: l.disk.producers}
}

// ReclaimProducers makes the node's logs forget their idle producers until the budget is not crowded, and reports whether it still is.
// The logs with the most producers come first, so the application that takes the room gives it back.
func ReclaimProducers(b *producers.Budget, logs []*Log, now model.Timestamp) (crowded bool) {
	if !b.IsCrowded() {
		return false
	}
	counts := make(map[*Log]int, len(logs))
	for _, l := range logs {
		counts[l] = l.ProducerCount()
	}
	for _, l := range slices.SortedFunc(maps.Keys(counts), func(x, y *Log) int { return cmp.Compare(counts[y], counts[x]) }) {
		l.forgetIdleProducers(now)
		if !b.IsCrowded() {
			return false
		}
	}
	return true
}

func (l *Log) forgetIdleProducers(now model.Timestamp) {
	l.write.Lock()
	defer l.write.Unlock()
	if !l.closed {
		l.write.producers.ForgetIdle(now, l.config().ProducerIdleMin)
	}
}
