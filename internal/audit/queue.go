package audit

import (
	"time"
)

const (
	// acceptedBytesMax and refusedBytesMax bound what waits of one class.
	acceptedBytesMax = 8 << 20
	refusedBytesMax  = 1 << 20
	// refusedBytesPerSecond is about a thousand events. Refusals take no right, so anybody could
	// otherwise write as fast as the disk does.
	refusedBytesPerSecond = 256 << 10
	// entryBytes is what an entry takes beside its fields, in memory and in its line.
	entryBytes = 80
	// groupBytes is how much is written at once; one more entry fills it up.
	groupBytes = 256 << 10
)

// class is the events that compete for room: those of one kind that were refused, or the others.
type class struct {
	kind    Kind
	refused bool
}

func classOf(e *Event) class {
	return class{kind: e.Kind, refused: e.Kind == Denial || e.Result == Failure || e.Result == Denied}
}

// entry is a line that waits.
type entry struct {
	time     time.Time
	sequence int64
	fields   []byte
	class    class
	notice   bool // it tells of dropped events, and has no class
}

func (e *entry) bytes() int { return entryBytes + len(e.fields) }

// account is what a class uses.
type account struct {
	waitingBytes int
	second       time.Time // when the current second has begun
	secondBytes  int
}

// queue has the entries that are not written yet, in their order. It is pure.
type queue struct {
	entries           []entry
	sequence          int64 // of the last entry
	accepted, refused [kindsEnd]account
	untold            [kindsEnd]int64 // dropped, and in no notice yet
	untoldSince       time.Time       // zero: none
	stats             Stats
}

func (q *queue) account(c class) *account {
	if c.refused {
		return &q.refused[c.kind]
	}
	return &q.accepted[c.kind]
}

// admit reports whether a class has room for another event, and counts that as dropped if not.
func (q *queue) admit(c class, now time.Time) bool {
	a := q.account(c)
	if now.Sub(a.second) >= time.Second {
		a.second, a.secondBytes = now, 0
	}
	room := a.waitingBytes < acceptedBytesMax
	if c.refused {
		room = a.waitingBytes < refusedBytesMax && a.secondBytes < refusedBytesPerSecond
	}
	if !room {
		q.stats.Dropped++
		q.untold[c.kind]++
		if q.untoldSince.IsZero() {
			q.untoldSince = now
		}
	}
	return room
}

// add queues an event or drops it. A dropped one is not encoded, so a flood costs little.
func (q *queue) add(e *Event, now time.Time) {
	c := classOf(e)
	if !q.admit(c, now) {
		return
	}
	added := entry{time: now, fields: e.fields(), class: c}
	a := q.account(c)
	a.waitingBytes += added.bytes()
	a.secondBytes += added.bytes()
	q.push(added)
}

func (q *queue) push(e entry) {
	q.sequence++
	e.sequence = q.sequence
	q.entries = append(q.entries, e)
}

// next returns the oldest entries, which stay in the queue until they are written.
func (q *queue) next(now time.Time) []entry {
	if !q.untoldSince.IsZero() {
		q.push(entry{time: now, fields: droppedFields(q.untoldSince, q.untold), notice: true})
		q.untold, q.untoldSince = [kindsEnd]int64{}, time.Time{}
	}
	count := 0
	for bytes := 0; count < len(q.entries) && bytes < groupBytes; count++ {
		bytes += q.entries[count].bytes()
	}
	return q.entries[:count]
}

// remove takes the oldest entries out, and returns how many of them were events.
func (q *queue) remove(count int) (events int64) {
	for _, e := range q.entries[:count] {
		if !e.notice {
			q.account(e.class).waitingBytes -= e.bytes()
			events++
		}
	}
	if q.entries = q.entries[count:]; len(q.entries) == 0 {
		q.entries = nil
	}
	return events
}
