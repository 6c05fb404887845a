package peer

import (
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
)

// link is the outgoing connection to one node. It holds the frames that wait to be sent, and the calls that wait
// for answers.
//
//	       something to send          accepted
//	idle ───────────────────▶ dialing ────────▶ connected
//	  ▲                          │ failed           │ ended
//	  │                          ▼                  │
//	  └─────────────────────── pause ◀──────────────┘
//	   after a while, or when the node is seen
//
// Queued frames are dropped when a dial fails or a connection ends. Their senders know better than a queue what is
// still worth repeating.
type link struct {
	n  *Network
	to model.NodeID
	// slots is a semaphore for the queued and unanswered requests; capacity requestsMax.
	slots chan struct{}
	// kinds has such a semaphore for each Kind; capacity requestsOfKindMax.
	kinds   sync.Map
	wake    chan struct{} // something is queued; capacity 1
	redial  chan struct{} // the node is up: dial now; capacity 1
	stopped chan struct{} // closed when the link has ended for good
	dropped atomic.Int64  // messages

	mu struct {
		sync.Mutex
		queue     []outgoing
		bytes     int // of the bodies that are queued, or taken and not written yet
		calls     map[uint64]*call
		lastID    uint64
		connected bool
		refused   bool // the last dial was refused
		ended     bool // the link has ended for good
	}
}

// outgoing is a frame that waits to be written.
type outgoing struct {
	header
	body    []byte
	call    *call  // nil unless the frame is a request
	dropped func() // called if a message is dropped; may be nil
}

// drop counts and reports a message that will not be sent; l may be nil.
func (f *outgoing) drop(l *link) {
	if l != nil {
		l.dropped.Add(1)
	}
	if f.dropped != nil {
		f.dropped()
	}
}

func dropAll(l *link, frames []outgoing) {
	for i := range frames {
		if f := &frames[i]; f.typ == frameMessage {
			f.drop(l)
		}
	}
}

func newLink(n *Network, to model.NodeID) *link {
	l := &link{
		n: n, to: to, slots: make(chan struct{}, requestsMax),
		wake: make(chan struct{}, 1), redial: make(chan struct{}, 1), stopped: make(chan struct{}),
	}
	l.mu.calls = make(map[uint64]*call)
	return l
}

func (l *link) slotsOf(kind Kind) chan struct{} {
	slots, ok := l.kinds.Load(kind)
	if !ok {
		slots, _ = l.kinds.LoadOrStore(kind, make(chan struct{}, requestsOfKindMax))
	}
	return slots.(chan struct{}) //nolint:forcetypeassert // nothing else is stored
}

// put queues a frame, or returns false if the queue is full or the link has ended.
func (l *link) put(f outgoing) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.putLocked(f)
}

func (l *link) putLocked(f outgoing) bool {
	waiting := len(l.mu.queue)
	if l.mu.ended || waiting >= queueFramesMax || waiting > 0 && l.mu.bytes+len(f.body) > queueBytesMax {
		return false
	}
	l.mu.queue, l.mu.bytes = append(l.mu.queue, f), l.mu.bytes+len(f.body)
	signal(l.wake)
	return true
}

// signal wakes the goroutine that receives from c, which has capacity 1. It never blocks.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// take swaps the queue for the empty batch. From now on the requests in the result count as sent.
func (l *link) take(batch []outgoing) []outgoing {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch, l.mu.queue = l.mu.queue, batch
	for i := range batch {
		if c := batch[i].call; c != nil {
			c.sent = true
		}
	}
	return batch
}

// written releases n bytes of the queue's limit.
func (l *link) written(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.bytes -= n
}

func (l *link) waiting() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.mu.queue) > 0
}
