package embedded

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CreateTopic creates a topic with the default number of replicas, and waits until the nodes of the majority know it.
func (c *Cluster) CreateTopic(name string, partitions int32) error {
	// Until the others have noticed a cut, the request could go to a controller behind it, and a leader could be placed there.
	var seeds []string
	err := c.await(fmt.Sprintf("the topic %q cannot be created, since no majority of the nodes runs and reaches each other", name), func() bool {
		seeds = nil
		for id := range c.connectedImages() {
			seeds = append(seeds, c.nodes[id-1].port.address)
		}
		return len(seeds) > 0 && c.allKnow(c.hasFencedCutOff)
	})
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.running, waitMax)
	defer cancel()
	created, err := kadm.NewClient(client).CreateTopic(ctx, partitions, -1, nil, name)
	if err != nil {
		return fmt.Errorf("create the topic %q: %w %s", name, err, created.ErrMessage)
	}
	return c.await(fmt.Sprintf("not all nodes know the topic %q", name), func() bool {
		return c.allKnow(func(image *meta.Image) bool { return image.Topics.ByName(name) != nil })
	})
}

// Leader returns the id of the node that leads a partition, and waits while no running node does.
func (c *Cluster) Leader(topic string, partition int32) (int, error) {
	leader := model.NoNode
	err := c.await(fmt.Sprintf("partition %d of the topic %q does not exist, or has no leader", partition, topic), func() bool {
		images := c.images()
		var newest *meta.Image
		for _, image := range images {
			if newest == nil || image.Index > newest.Index {
				newest = image
			}
		}
		if newest == nil {
			return false
		}
		t := newest.Topics.ByName(topic)
		if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
			return false
		}
		leader = t.Partitions[partition].Leader
		return images[leader] != nil
	})
	return int(leader), err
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

// await returns the problem as an error unless holds becomes true.
func (c *Cluster) await(problem string, holds func() bool) error {
	for began := time.Now(); !holds(); time.Sleep(time.Millisecond) {
		if c.running.Err() != nil {
			return errStopped
		}
		if time.Since(began) > waitMax {
			return fmt.Errorf("after %v, %s", waitMax, problem)
		}
	}
	return nil
}
