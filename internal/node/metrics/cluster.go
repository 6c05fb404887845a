package metrics

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// cluster has what the metadata says about all brokers and topics.
type cluster struct {
	known   bool
	image   *meta.Image
	applied uint64 // index in the metadata log

	topics, partitions int
	offline            int // partitions without a leader
	lost               int // members of an ISR that may lack records
	notPreferred       int // partitions whose leader is not their first replica
	single             int // partitions with one replica, if there are several nodes
	// activeBrokers and fencedBrokers include dedicated controllers, so that the alerts about nodes cover those too.
	activeBrokers, fencedBrokers int
	listedBrokers                int
	state                        brokerState
}

// brokerState is Kafka's number for what a broker is doing.
type brokerState int

const (
	brokerStarting brokerState = 1 // not registered yet
	brokerRecovery brokerState = 2 // registered, and fenced
	brokerRunning  brokerState = 3
	brokerLeaving  brokerState = 6 // in a controlled shutdown
)

func clusterOf(image *meta.Image, node model.NodeID, incarnation model.Incarnation) cluster {
	c := cluster{state: brokerStarting}
	if image == nil {
		return c
	}
	c.known, c.image, c.applied, c.topics = true, image, image.Index, image.Topics.Len()
	several := image.Brokers.WithoutControllers().Len() > 1
	for topic := range image.Topics.All() {
		c.partitions += len(topic.Partitions)
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			c.lost += len(p.Lost)
			if p.Leader == model.NoNode {
				c.offline++
			}
			if p.Leader != p.Replicas[0] {
				c.notPreferred++
			}
			if several && p.ReplicaCount() == 1 {
				c.single++
			}
		}
	}
	for b := range image.Brokers.All() {
		if b.Fenced {
			c.fencedBrokers++
		} else {
			c.activeBrokers++
			if !b.ControllerOnly() {
				c.listedBrokers++
			}
		}
	}
	if self := image.Brokers.ByID(node); self != nil && self.Incarnation == incarnation {
		c.state = stateOf(self)
	}
	return c
}

func stateOf(b *meta.Broker) brokerState {
	switch {
	case b.Leaving:
		return brokerLeaving
	case b.Fenced:
		return brokerRecovery
	default:
		return brokerRunning
	}
}
