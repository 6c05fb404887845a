// Package timeline remembers since when nodes are down, and partitions are offline, out of sync or
// moving. The metadata has no times, so each node notes when it applies a change.
//
// It starts no goroutines, and calls nothing under its one lock.
package timeline

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Timeline follows the images that one node applies. Its methods may be called concurrently.
type Timeline struct {
	self model.NodeID

	mu       sync.Mutex
	image    *meta.Image
	watching int64
	nodes    map[model.NodeID]nodeinfo.Since
	silent   map[model.NodeID]time.Time      // see FellSilent
	marks    map[partitionKey]nodeinfo.Marks // has no zero values
	previous map[partitionKey]Leader         // of the partitions without a leader
}

// Leader is a partition's leader in an epoch.
type Leader struct {
	Node  model.NodeID
	Epoch model.LeaderEpoch
}

type partitionKey struct {
	topic     model.TopicID
	partition model.Partition
}

// New returns a timeline that has seen nothing.
func New(self model.NodeID) *Timeline {
	return &Timeline{
		self: self, image: new(meta.Image), nodes: make(map[model.NodeID]nodeinfo.Since), marks: make(map[partitionKey]nodeinfo.Marks),
		previous: make(map[partitionKey]Leader), silent: make(map[model.NodeID]time.Time),
	}
}

// Apply takes the next image and its difference from the last one. Its cost is proportional to the difference.
//
// A node that is starting or fenced replays changes that happened earlier, so it marks their times as OrEarlier.
func (t *Timeline) Apply(at time.Time, delta meta.Delta, image *meta.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, self := t.image, image.Brokers.ByID(t.self)
	now := nodeinfo.Since{Time: at.UnixMilli(), OrEarlier: true}
	switch t.image = image; {
	case self == nil || self.Fenced:
		t.watching = 0
	case t.watching == 0:
		t.watching = now.Time
	default:
		now.OrEarlier = false
	}
	for _, id := range delta.Brokers {
		switch was, is := old.Brokers.ByID(id), image.Brokers.ByID(id); {
		case is == nil:
			delete(t.nodes, id)
			delete(t.silent, id)
		case was == nil || was.Fenced != is.Fenced:
			t.nodes[id] = now
			delete(t.silent, id)
			if is.Fenced && was != nil && !was.Leaving && !is.Leaving {
				t.silent[id] = at
			}
		}
	}
	for _, topic := range delta.Deleted {
		for i := range topic.Partitions {
			delete(t.marks, partitionKey{topic.ID, model.Partition(i)})
			delete(t.previous, partitionKey{topic.ID, model.Partition(i)})
		}
	}
	for _, topic := range delta.Created {
		for i := range topic.Partitions {
			t.markLocked(now, nil, topic, model.Partition(i))
		}
	}
	for _, c := range delta.Changed {
		before := old.Topics.ByID(c.Topic.ID)
		for _, i := range c.Partitions {
			t.markLocked(now, before, c.Topic, i)
		}
	}
}

func (t *Timeline) markLocked(now nodeinfo.Since, before, topic *meta.Topic, i model.Partition) {
	was, is, at := &topic.Partitions[i], &topic.Partitions[i], partitionKey{topic.ID, i}
	if before != nil && int(i) < len(before.Partitions) {
		was = &before.Partitions[i]
	}
	while := func(holds bool, since *nodeinfo.Since) {
		if !holds {
			*since = nodeinfo.Since{}
		} else if since.Time == 0 {
			*since = now
		}
	}
	m, short := t.marks[at], inSync(is) < len(is.Replicas)-len(is.Adding)
	while(is.Leader == model.NoNode, &m.Offline)
	if is.Leader != model.NoNode {
		delete(t.previous, at)
	} else if was.Leader != model.NoNode {
		t.previous[at] = Leader{was.Leader, was.LeaderEpoch}
	}
	while(short, &m.OutOfSync)
	while(is.Reassigning(), &m.Moving)
	if !short {
		m.Shrunk = 0
	} else if m.Shrunk == 0 || inSync(is) < inSync(was) {
		m.Shrunk = now.Time
	}
	if is.LeaderEpoch != was.LeaderEpoch {
		m.Elected = 0
		if is.Leader != model.NoNode && !now.OrEarlier {
			m.Elected = now.Time
		}
	}
	if m == (nodeinfo.Marks{}) {
		delete(t.marks, at)
	} else {
		t.marks[at] = m
	}
}

func inSync(p *meta.Partition) int { return len(p.ISR) - len(p.Lost) }

// ServingSince returns since when this node has been unfenced without a break, in Unix milliseconds; 0 if it is not
// unfenced.
func (t *Timeline) ServingSince() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.watching
}

// Node returns when a node was last fenced or unfenced.
func (t *Timeline) Node(id model.NodeID) nodeinfo.Since {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.nodes[id]
}

// FellSilent returns when this node saw a node being fenced without a controlled shutdown. It is zero if that node serves, has shut
// down, or has not served yet.
func (t *Timeline) FellSilent(id model.NodeID) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.silent[id]
}

// Partition returns since when a partition is offline, under-replicated or being reassigned.
func (t *Timeline) Partition(topic model.TopicID, partition model.Partition) nodeinfo.Marks {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.marks[partitionKey{topic, partition}]
}

// LastLeader returns a partition's leader, or else the previous one, or model.NoNode if it has seen none. recent is false if the
// partition has had no leader since before the given time.
func (t *Timeline) LastLeader(topic model.TopicID, partition model.Partition, since time.Time) (last Leader, recent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.image.Topics.ByID(topic); known != nil && int(partition) < len(known.Partitions) {
		if p := &known.Partitions[partition]; p.Leader != model.NoNode {
			return Leader{p.Leader, p.LeaderEpoch}, true
		}
	}
	at := partitionKey{topic, partition}
	last, known := t.previous[at]
	if !known {
		last.Node = model.NoNode
	}
	offline := t.marks[at].Offline.Time
	return last, offline == 0 || offline >= since.UnixMilli()
}
