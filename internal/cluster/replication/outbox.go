package replication

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
)

// outbox queues control messages, which are all but Data. It keeps only the newest of each partition, so it is
// bounded by the number of partitions, however slow the stream is.
type outbox struct {
	signal chan struct{} // capacity 1: there is something to send

	filled atomic.Bool // messages are queued; changed under mu

	mu struct {
		sync.Mutex
		newest map[*partition.Partition]replica.Message
		order  []*partition.Partition // in order of arrival
		// producers has the payload of the messages that say to start over.
		producers map[*partition.Partition][]byte
	}
}

func newOutbox() *outbox {
	o := &outbox{signal: make(chan struct{}, 1)}
	o.mu.newest = make(map[*partition.Partition]replica.Message)
	o.mu.producers = make(map[*partition.Partition][]byte)
	return o
}

// put queues a message, and replaces an earlier one of the partition.
func (o *outbox) put(p *partition.Partition, m replica.Message, by partition.Sender) {
	o.mu.Lock()
	o.putLocked(p, &m)
	o.mu.Unlock()
	if by == partition.StreamSends {
		o.notify()
	}
}

// putStartOver is put for a message with producers.
func (o *outbox) putStartOver(p *partition.Partition, m replica.Message, producers []byte) {
	o.mu.Lock()
	o.putLocked(p, &m)
	o.mu.producers[p] = producers
	o.mu.Unlock()
	o.notify()
}

func (o *outbox) putLocked(p *partition.Partition, m *replica.Message) {
	if _, queued := o.mu.newest[p]; !queued {
		o.mu.order = append(o.mu.order, p)
		o.filled.Store(true)
	}
	o.mu.newest[p] = *m
	delete(o.mu.producers, p)
}

func (o *outbox) notify() { signal(o.signal) }

// signal wakes the receiver of a channel of capacity 1, without blocking.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// empty reports whether no message is queued.
func (o *outbox) empty() bool { return !o.filled.Load() }

// appendTo moves queued messages into a frame, as many as fit into bytesMax.
func (o *outbox) appendTo(frame []byte, bytesMax int) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := 0
	for _, p := range o.mu.order {
		if len(frame) >= bytesMax {
			o.notify()
			break
		}
		m := o.mu.newest[p]
		frame = appendEntry(frame, p.TopicID(), p.Name().Partition, &m, o.mu.producers[p]...)
		delete(o.mu.producers, p)
		delete(o.mu.newest, p)
		taken++
	}
	o.mu.order = append(o.mu.order[:0], o.mu.order[taken:]...)
	o.filled.Store(len(o.mu.order) > 0)
	return frame
}

// forget removes the partition's message.
func (o *outbox) forget(p *partition.Partition) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, queued := o.mu.newest[p]; queued {
		delete(o.mu.newest, p)
		delete(o.mu.producers, p)
		o.mu.order = slices.DeleteFunc(o.mu.order, func(q *partition.Partition) bool { return q == p })
		o.filled.Store(len(o.mu.order) > 0)
	}
}

// clear removes all messages: their stream has ended.
func (o *outbox) clear() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.mu.newest)
	clear(o.mu.producers)
	o.mu.order = nil
	o.filled.Store(false)
}
