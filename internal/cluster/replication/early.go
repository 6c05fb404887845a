package replication

import (
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// earlyMax limits the positions that a stream holds for partitions that this node has not opened yet. Beyond it the
// follower has to ask again.
const earlyMax = 1 << 16

type earlyKey struct {
	topic     model.TopicID
	partition model.Partition
}

// holdEarly holds the position of a follower that has applied a topic's creation before this leader has opened the
// log. Otherwise the follower would repeat it only half a second later, and the first record would wait for that.
func (f *leaderEnd) holdEarly(e entry) {
	if e.message.Kind != replica.Position {
		return
	}
	f.mu.Lock()
	if len(f.mu.early) < earlyMax {
		f.mu.early[earlyKey{e.topic, e.partition}] = e.message
	}
	f.mu.Unlock()
	if p := f.streams.options.Partitions.Find(e.topic, e.partition); p != nil {
		f.deliverEarly(p) // the partition was opened just now
	}
}

// deliverEarly gives an opened partition the position that was kept for it.
func (f *leaderEnd) deliverEarly(p *partition.Partition) {
	key := earlyKey{p.TopicID(), p.Name().Partition}
	f.mu.Lock()
	m, kept := f.mu.early[key]
	delete(f.mu.early, key)
	f.mu.Unlock()
	if kept {
		p.Streams.Receive(f.follower, m, nil)
	}
}
