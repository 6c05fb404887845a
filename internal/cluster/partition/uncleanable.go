package partition

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

const (
	// uncleanableBackoffMin and uncleanableBackoffMax are the shortest and the longest time for which a log is skipped that
	// could not be compacted. The time doubles with each failure. A lack of memory or files may
	// soon be over; a damaged batch stays damaged.
	uncleanableBackoffMin = time.Minute
	uncleanableBackoffMax = time.Hour
)

// uncleanable has the logs that the cleaner skips for a while. The zero value has none. It may be
// used concurrently.
type uncleanable struct {
	mu       sync.Mutex
	failures map[*Partition]compactionFailure
	// pauses has the time until which a log's lag is no reason to compact it again. If new
	// records are older than max.compaction.lag.ms, as in a copy of another topic, the log would
	// be compacted all the time.
	pauses map[*Partition]time.Time
}

// compactionFailure records a failed compaction and its backoff.
type compactionFailure struct {
	why    string
	config storage.Config // in force when it was tried
	until  time.Time
	length time.Duration
}

// inBackoff reports whether a log is still backing off. A change of its settings ends the backoff.
func (u *uncleanable) inBackoff(p *Partition, c storage.Config, now time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	a, ok := u.failures[p]
	return ok && a.config == c && now.Before(a.until)
}

// add skips a log for a while, and returns for how long. known is set if it was skipped before,
// for the same reason.
func (u *uncleanable) add(p *Partition, c storage.Config, now time.Time, err error) (again time.Duration, known bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	before, failed := u.failures[p]
	next := compactionFailure{why: err.Error(), config: c, length: uncleanableBackoffMin}
	if failed && before.config == c {
		next.length = min(2*before.length, uncleanableBackoffMax)
	}
	next.until = now.Add(next.length)
	if u.failures == nil {
		u.failures = make(map[*Partition]compactionFailure)
	}
	u.failures[p] = next
	return next.length, failed && before.why == next.why
}

// cleaned records that a log was compacted, and reports whether it had failed before.
func (u *uncleanable) cleaned(p *Partition) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, failed := u.failures[p]
	delete(u.failures, p)
	return failed
}

func (u *uncleanable) why(p *Partition) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.failures[p].why
}

func (u *uncleanable) pause(p *Partition, until time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.pauses == nil {
		u.pauses = make(map[*Partition]time.Time)
	}
	u.pauses[p] = until
}

func (u *uncleanable) paused(p *Partition, now time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return now.Before(u.pauses[p])
}

// retain forgets all logs that are not in held: those that have left this node or are no longer compacted.
func (u *uncleanable) retain(held map[*Partition]bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.failures, func(p *Partition, _ compactionFailure) bool { return !held[p] })
	maps.DeleteFunc(u.pauses, func(p *Partition, _ time.Time) bool { return !held[p] })
}

// compactionRefusal is the error of a log whose rules forbid compaction, with what an operator can do about it.
type compactionRefusal struct{ why, help string }

func (r *compactionRefusal) Error() string { return r.why }

// compactionHelp returns what can be done about a log that cannot be compacted.
func compactionHelp(err error) string {
	switch refusal, refused := errors.AsType[*compactionRefusal](err); {
	case errors.Is(err, record.ErrTooLarge):
		return "raise max.decompressed.message.bytes of the topic, or of the node if the error says so"
	case refused:
		return refusal.help
	case isDamage(err):
		return "the log is damaged: the error says what can be done"
	default:
		return "none is needed if the error is temporary: compaction is retried"
	}
}
