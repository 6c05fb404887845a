package producer

import (
	"sync"

	"github.com/chronik/chronik/internal/kafka/record"
)

// PartitionBytes is what a Pool holds for a partition to which a few dozen calls have written at once.
const PartitionBytes = 1 << 10

// partitionID has the topic's id, because a topic that is created again knows none of the old producers.
type partitionID struct {
	topic     [16]byte
	partition int32
}

// Pool keeps the producers that no call is using. Its methods may be called concurrently.
type Pool struct {
	partitionsMax int

	mu   sync.Mutex
	idle map[partitionID][]record.Producer // with the sequence number of their next batch; no list is empty
}

// NewPool returns a Pool that remembers the producers of so many partitions. Beyond that it forgets a random one for each new
// one, since it does not learn which topics are deleted.
func NewPool(partitionsMax int) *Pool {
	return &Pool{partitionsMax: partitionsMax, idle: map[partitionID][]record.Producer{}}
}

// take returns the partition's producer that was used last, so that brokers can forget those of a past burst. It returns nil if
// none is idle.
func (p *Pool) take(id partitionID) *record.Producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[id]
	if len(idle) == 0 {
		return nil
	}
	last := len(idle) - 1
	p.idle[id] = idle[:last]
	if last == 0 {
		delete(p.idle, id)
	}
	return new(idle[last])
}

// put keeps a producer for the partition's next call.
func (p *Pool) put(id partitionID, producer record.Producer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle[id] == nil && len(p.idle) >= p.partitionsMax {
		for other := range p.idle {
			delete(p.idle, other)
			break
		}
	}
	p.idle[id] = append(p.idle[id], producer)
}
