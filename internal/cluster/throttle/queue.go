package throttle

import (
	"time"

	"github.com/chronik/chronik/internal/platform/tokens"
)

// Unlimited is the rate without a limit: Kafka's default.
const Unlimited = tokens.Unlimited

const (
	// delayMax is the longest delay that sent bytes can cause.
	delayMax = 10 * time.Second
	// credit is how much idle time may be made up for, since a timer expires a little late.
	credit = 100 * time.Millisecond
)

// How much may be sent at a time: a tenth of a second's bytes, within bounds. Less would cost
// more messages, and more would be a burst.
const (
	pieceBytesMin = 16 << 10
	pieceBytesMax = 1 << 20
	pieces        = 10 // a second
)

// callMax is how long a woken flow has to send before the next one is woken. It may have nothing to send any more, or
// its stream may be stuck.
const callMax = 5 * time.Millisecond

// queue is a token bucket for bytes, with a FIFO queue of the flows that wait for it.
//
// Invariant: no flow is both waiting and woken (called).
type queue[K comparable] struct {
	tokens.Bucket
	// waits has the waiting flows, with their ticket numbers.
	waits map[K]uint64
	// order has the tickets, oldest first. A ticket is stale if its flow has left the queue or has got a newer one.
	order   []ticket[K]
	tickets uint64 // number of tickets issued

	called   map[K]struct{}
	calledAt time.Time // time of the last call
}

type ticket[K comparable] struct {
	k  K
	no uint64
}

func newQueue[K comparable]() *queue[K] {
	bucket := tokens.Bucket{Rate: Unlimited, Credit: credit, DelayMax: delayMax}
	return &queue[K]{Bucket: bucket, waits: make(map[K]uint64), called: make(map[K]struct{})}
}

// piece returns roughly how many bytes may be sent at a time.
func (l *queue[K]) piece() int { return int(min(max(l.Rate/pieces, pieceBytesMin), pieceBytesMax)) }

// admit reports whether k may send now. If not, k is queued.
func (l *queue[K]) admit(k K, now time.Time) bool {
	_, called := l.called[k]
	delete(l.called, k)
	if l.Delay(now) == 0 && (called || len(l.waits) == 0) {
		delete(l.waits, k)
		return true
	}
	if _, waits := l.waits[k]; !waits {
		l.tickets++
		l.waits[k] = l.tickets
		l.order = append(l.order, ticket[K]{k, l.tickets})
	}
	return false
}

// leave removes k.
func (l *queue[K]) leave(k K) {
	delete(l.waits, k)
	delete(l.called, k)
	if len(l.waits) == 0 {
		l.order = nil
	}
}

// next returns when the next flow has to be woken; ok is false if none waits.
func (l *queue[K]) next() (at time.Time, ok bool) {
	if len(l.waits) == 0 {
		return time.Time{}, false
	}
	at = l.Ready()
	if deadline := l.calledAt.Add(callMax); len(l.called) > 0 && deadline.After(at) {
		at = deadline
	}
	return at, true
}

// call wakes the first flow in the queue, if it is time.
func (l *queue[K]) call(now time.Time) (k K, ok bool) {
	if at, waits := l.next(); !waits || at.After(now) {
		return k, false
	}
	k = l.first()
	delete(l.waits, k)
	l.called[k] = struct{}{}
	l.calledAt = now
	return k, true
}

// first removes tickets up to the first that is not stale, and returns its flow. There has to be one.
func (l *queue[K]) first() K {
	for {
		p := l.order[0]
		l.order = l.order[1:]
		if l.waits[p.k] == p.no {
			return p.k
		}
	}
}
