package sharestate

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// doubts are topics that may have been deleted. That this node's image lacks one is no proof:
// the topic may be new.
type doubts struct {
	added chan struct{} // capacity 1

	mu     sync.Mutex
	topics map[model.TopicID]bool
}

func (d *doubts) add(topic model.TopicID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.topics == nil {
		d.topics = make(map[model.TopicID]bool)
	}
	d.topics[topic] = true
	select {
	case d.added <- struct{}{}:
	default:
	}
}

func (d *doubts) take() (topics map[model.TopicID]bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	topics, d.topics = d.topics, nil
	return topics
}

// TopicsDeleted drops the state of topics, by and by. It does not block.
func (c *Coordinator) TopicsDeleted(topics []*meta.Topic) {
	if len(topics) == 0 || len(c.runtime.Shards()) == 0 {
		return
	}
	for _, t := range topics {
		c.doubts.add(t.ID)
	}
}

// doubtAll finds topics that were deleted while a shard had no leader or could not write, or
// while a request was on its way to it.
func (c *Coordinator) doubtAll(s *States, _ time.Time) outcome {
	image := c.relay.Image()
	for _, entries := range s.groups {
		for key := range entries {
			if !image.Holds(key.Topic) {
				c.doubts.add(key.Topic)
			}
		}
	}
	return outcome{}
}

// sweep drops the state of the doubtful topics that the controller does not know, until ctx ends.
func (c *Coordinator) sweep(ctx context.Context) {
	for {
		select {
		case <-c.doubts.added:
		case <-ctx.Done():
			return
		}
		gone := c.doubts.take()
		c.relay.Retry(ctx, func(*meta.Image) (done bool) {
			image, err := c.relay.Newest(ctx)
			if err != nil {
				return false
			}
			maps.DeleteFunc(gone, func(id model.TopicID, _ bool) bool { return image.Holds(id) })
			if len(gone) > 0 {
				c.runtime.Tell(func(s *States, now time.Time) outcome { return s.deleteTopics(now, gone) })
			}
			return true
		})
	}
}
