package audit

import (
	"time"

	"github.com/chronik/chronik/internal/security/quota"
)

// The limits are those of one user. Users share twice as much by the rule of quota.Pool, so that a flood of one user's events
// does not hide those of another. Failed logins have no principal, and count as one user's.
const (
	// acceptedBytesMax and refusedBytesMax bound the queued bytes of one class.
	acceptedBytesMax = 8 << 20
	refusedBytesMax  = 1 << 20
	// refusedBytesPerSecond is about a thousand events. Causing a refusal needs no right, so anybody could otherwise
	// make the log write as fast as the disk can.
	refusedBytesPerSecond = 256 << 10
	// entryBytes is what an entry takes beside its fields, in memory and in its line.
	entryBytes = 80
	// batchBytes is how much is written at once. The last entry of a batch may exceed it.
	batchBytes = 256 << 10
)

// class is a set of events that share a limit: the refused or the accepted events of one kind.
type class struct {
	kind    Kind
	refused bool
}

func classOf(e *Event) class {
	return class{kind: e.Kind, refused: e.Kind == Denial || e.Result == Failure || e.Result == Denied}
}

// entry is a queued line.
type entry struct {
	time     time.Time
	sequence int64
	fields   []byte
	class    class
	user     string
	notice   bool // it counts dropped events, and has no class
}

func (e *entry) bytes() int { return entryBytes + len(e.fields) }

// classUsage is how much of its limits a class has used.
type classUsage struct {
	waitingBytes *quota.Pool[string]
	second       time.Time // when the current second has begun
	secondBytes  *quota.Pool[string]
}

// queue has the entries that are not written yet, in their order. It is pure.
type queue struct {
	entries           []entry
	sequence          int64 // of the last entry
	accepted, refused [kindsEnd]classUsage
	unreported        [kindsEnd]int64 // dropped, and in no notice yet
	unreportedSince   time.Time       // zero: none
	stats             Stats
}

func (q *queue) usage(c class) *classUsage {
	a, limit := &q.accepted[c.kind], int64(acceptedBytesMax)
	if c.refused {
		a, limit = &q.refused[c.kind], refusedBytesMax
	}
	if a.waitingBytes == nil {
		a.waitingBytes = quota.NewPool[string](limit)
	}
	return a
}

// hasRoom reports whether a class has room for another event of a user. If not, it counts the event as dropped.
func (q *queue) hasRoom(c class, user string, now time.Time) bool {
	a := q.usage(c)
	if a.secondBytes == nil || now.Sub(a.second) >= time.Second {
		a.second, a.secondBytes = now, quota.NewPool[string](refusedBytesPerSecond)
	}
	room := a.waitingBytes.Admits(user, 1, 0) && (!c.refused || a.secondBytes.Admits(user, 1, 0))
	if !room {
		q.stats.Dropped++
		q.unreported[c.kind]++
		if q.unreportedSince.IsZero() {
			q.unreportedSince = now
		}
	}
	return room
}

// add queues an event or drops it. A dropped one is not encoded, so a flood costs little.
func (q *queue) add(e *Event, now time.Time) {
	c := classOf(e)
	if !q.hasRoom(c, e.Principal, now) {
		return
	}
	added := entry{time: now, fields: e.fields(), class: c, user: e.Principal}
	a := q.usage(c)
	a.waitingBytes.Add(added.user, int64(added.bytes()))
	a.secondBytes.Add(added.user, int64(added.bytes()))
	q.push(added)
}

func (q *queue) push(e entry) {
	q.sequence++
	e.sequence = q.sequence
	q.entries = append(q.entries, e)
}

// next returns the oldest entries, which stay in the queue until they are written.
func (q *queue) next(now time.Time) []entry {
	if !q.unreportedSince.IsZero() {
		q.push(entry{time: now, fields: droppedFields(q.unreportedSince, q.unreported), notice: true})
		q.unreported, q.unreportedSince = [kindsEnd]int64{}, time.Time{}
	}
	count := 0
	for bytes := 0; count < len(q.entries) && bytes < batchBytes; count++ {
		bytes += q.entries[count].bytes()
	}
	return q.entries[:count]
}

// remove takes the oldest entries out, and returns how many of them were events.
func (q *queue) remove(count int) (events int64) {
	for _, e := range q.entries[:count] {
		if !e.notice {
			q.usage(e.class).waitingBytes.Add(e.user, -int64(e.bytes()))
			events++
		}
	}
	q.entries = q.entries[count:]
	if len(q.entries) == 0 {
		q.entries = nil
	}
	return events
}
