// Package timeline remembers since when nodes are down, and partitions are offline, out of sync or
// moving. The metadata has no times, so each node notes when it applies a change.
//
// It starts no goroutines, and calls nothing under its one lock.
package timeline

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/nodeinfo"
)

// Timeline follows the images that one node applies. Its methods may be called concurrently.
type Timeline struct {
	self model.NodeID

	mu       sync.Mutex
	image    *meta.Image
	watching int64
	nodes    map[model.NodeID]nodeinfo.Since
	marks    map[place]nodeinfo.Marks // none is zero
}

type place struct {
	topic     model.TopicID
	partition model.Partition
}

// New returns a timeline that has seen nothing.
func New(self model.NodeID) *Timeline {
	return &Timeline{self: self, image: new(meta.Image), nodes: make(map[model.NodeID]nodeinfo.Since), marks: make(map[place]nodeinfo.Marks)}
}

// Follow takes the next image, and its difference from the last. It costs what has changed.
//
// A node that starts or is fenced catches up with things that happened without it. It knows only
// that they happened by now.
func (t *Timeline) Follow(at time.Time, delta meta.Delta, image *meta.Image) {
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
		case was == nil || was.Fenced != is.Fenced:
			t.nodes[id] = now
		}
	}
	for _, topic := range delta.Deleted {
		for i := range topic.Partitions {
			delete(t.marks, place{topic.ID, model.Partition(i)})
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
	was, is, at := &topic.Partitions[i], &topic.Partitions[i], place{topic.ID, i}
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
	while(short, &m.OutOfSync)
	while(is.Reassigning(), &m.Moving)
	if !short {
		m.Shrunk = 0
	} else if m.Shrunk == 0 || inSync(is) < inSync(was) {
		m.Shrunk = now.Time
	}
	if is.LeaderEpoch != was.LeaderEpoch {
		if m.Elected = 0; is.Leader != model.NoNode && !now.OrEarlier {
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

// Watching returns since when this node has served without a break; 0 if it does not serve.
func (t *Timeline) Watching() int64 {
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

// Partition returns the times of a partition.
func (t *Timeline) Partition(topic model.TopicID, partition model.Partition) nodeinfo.Marks {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.marks[place{topic, partition}]
}
