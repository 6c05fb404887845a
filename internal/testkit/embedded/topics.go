package embedded

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CreateTopic creates a topic with the default number of replicas, and waits until the nodes of the majority know it.
func (c *Cluster) CreateTopic(ctx context.Context, name string, partitions int32) error {
	// Until the others have noticed a cut, the request could go to a controller behind it, and a leader could be placed there.
	var seeds []string
	problem := fmt.Errorf("the topic %q cannot be created, since %w", name, errNoMajority)
	err := c.await(ctx, func() error {
		seeds = nil
		for id := range c.connectedImages() {
			seeds = append(seeds, c.nodes[id-1].port.address)
		}
		return unless(len(seeds) > 0 && c.allKnow(c.hasFencedCutOff), problem)
	})
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		return err
	}
	defer client.Close()
	request, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	defer context.AfterFunc(c.running, cancel)()
	created, err := kadm.NewClient(client).CreateTopic(request, partitions, -1, nil, name)
	if err != nil {
		return fmt.Errorf("create the topic %q: %w %s", name, err, created.ErrMessage)
	}
	problem = fmt.Errorf("not all nodes know the topic %q", name)
	return c.await(ctx, func() error {
		return unless(c.allKnow(func(image *meta.Image) bool { return image.Topics.ByName(name) != nil }), problem)
	})
}

// Leader returns the id of the node that leads a partition, and waits while no running node does.
func (c *Cluster) Leader(ctx context.Context, topic string, partition int32) (leader int, err error) {
	if partition < 0 {
		return 0, fmt.Errorf("there is no partition %d; the first is 0", partition)
	}
	err = c.await(ctx, func() (problem error) {
		if leader, problem = c.leaderNow(topic, partition); problem != nil && 2*len(c.connectedImages()) <= len(c.nodes) {
			return fmt.Errorf("partition %d of the topic %q has no leader, since %w", partition, topic, errNoMajority)
		}
		return problem
	})
	return leader, err
}

// leaderNow returns the running node that leads a partition in the newest metadata, or why there is none.
func (c *Cluster) leaderNow(topic string, partition int32) (int, error) {
	images := c.images()
	if len(images) == 0 {
		return 0, errNoMajority
	}
	newest := slices.MaxFunc(slices.Collect(maps.Values(images)), func(a, b *meta.Image) int { return cmp.Compare(a.Index, b.Index) })
	switch t := newest.Topics.ByName(topic); {
	case t == nil:
		return 0, fmt.Errorf("the topic %q does not exist", topic)
	case int(partition) >= len(t.Partitions):
		return 0, fmt.Errorf("the topic %q has no partition %d; its last is %d", topic, partition, len(t.Partitions)-1)
	case images[t.Partitions[partition].Leader] == nil:
		return 0, fmt.Errorf("no running node leads partition %d of the topic %q; restart its replicas", partition, topic)
	default:
		return int(t.Partitions[partition].Leader), nil
	}
}

// images returns the metadata of each node that serves clients.
func (c *Cluster) images() map[model.NodeID]*meta.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	images := map[model.NodeID]*meta.Image{}
	for _, n := range c.nodes {
		if n.process != nil && n.process.Serving() {
			images[n.config.NodeID] = n.process.Broker.Image()
		}
	}
	return images
}

// connectedImages is images without the nodes that are cut off from the majority, and so learn nothing new.
func (c *Cluster) connectedImages() map[model.NodeID]*meta.Image {
	images := c.images()
	for _, n := range c.cutOff() {
		delete(images, n.config.NodeID)
	}
	return images
}

// allKnow reports whether something holds for all of connectedImages.
func (c *Cluster) allKnow(holds func(*meta.Image) bool) bool {
	for _, image := range c.connectedImages() {
		if !holds(image) {
			return false
		}
	}
	return true
}

func (c *Cluster) hasAllNodes(image *meta.Image) bool {
	brokers := image.Brokers.Sorted()
	return len(brokers) == len(c.nodes) && !slices.ContainsFunc(brokers, func(b *meta.Broker) bool { return b.Fenced })
}

func (c *Cluster) hasFencedCutOff(image *meta.Image) bool {
	return !slices.ContainsFunc(c.cutOff(), func(n *node) bool {
		b := image.Brokers.ByID(n.config.NodeID)
		return b != nil && !b.Fenced
	})
}

// await waits until check finds no problem. If ctx or waitMax ends the wait, it returns the last one.
func (c *Cluster) await(ctx context.Context, check func() (problem error)) error {
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		switch problem := check(); {
		case problem == nil:
			return nil
		case c.running.Err() != nil:
			return errStopped
		case ctx.Err() != nil || time.Since(began) > waitMax:
			return waited(began, problem)
		}
	}
}

func waited(since time.Time, problem error) error {
	return fmt.Errorf("after %v, %w", time.Since(since).Round(time.Second), problem)
}

func unless(holds bool, problem error) error {
	if holds {
		return nil
	}
	return problem
}
