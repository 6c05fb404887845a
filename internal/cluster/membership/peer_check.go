package membership

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// peerCheckTimeout is how long a node may take to answer before it counts as not reached.
	peerCheckTimeout = time.Second
	peerCheckPause   = 250 * time.Millisecond
)

// peerCheck finds out which brokers this node reaches, in the direction in which a follower connects to its leader (ADR 40). It sends
// nothing until replication on some node misses messages, and stops when all are reached again.
type peerCheck struct {
	o       *Options
	changed func()
	wake    chan struct{} // capacity 1: another round is wanted

	mu        sync.Mutex
	unreached []model.NodeID // in order; immutable
}

// check asks for a round. It does not block.
func (c *peerCheck) check() { signal(c.wake) }

// report returns Fitness.Silence and Fitness.Unreached.
func (c *peerCheck) report() (silence bool, unreached []model.NodeID) {
	if silence = c.o.Streams.SilentFollower() || len(c.o.Streams.UnconnectedLeaders()) > 0; silence {
		c.check()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return silence, c.unreached
}

func (c *peerCheck) run(ctx context.Context) {
	for {
		select {
		case <-c.wake:
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		before := c.unreached
		c.mu.Unlock()
		after := c.round(ctx, before)
		c.mu.Lock()
		c.unreached = after
		c.mu.Unlock()
		if !slices.Equal(before, after) {
			c.changed()
		}
		if len(after) > 0 {
			c.check()
		}
		_ = retry.Sleep(ctx, peerCheckPause)
	}
}

// round returns the brokers that are up, and are not reached. before is the last round's result.
func (c *peerCheck) round(ctx context.Context, before []model.NodeID) (unreached []model.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, peerCheckTimeout)
	defer cancel()
	doubted := slices.Concat(before, c.o.Streams.UnconnectedLeaders())
	brokers := c.o.Quorum.Image().Brokers.Sorted()
	failed := make([]bool, len(brokers))
	var checks sync.WaitGroup
	for i, b := range brokers {
		if b.ID != c.o.Node && !b.Fenced {
			checks.Go(func() { failed[i] = !c.reaches(ctx, b.ID, slices.Contains(doubted, b.ID)) })
		}
	}
	checks.Wait()
	for i, b := range brokers {
		if failed[i] {
			unreached = append(unreached, b.ID)
		}
	}
	return unreached
}

// reaches reports whether a node answers a ping. With anew it also has to accept a connection: a firewall may spare the old ones.
func (c *peerCheck) reaches(ctx context.Context, node model.NodeID, anew bool) bool {
	_, err := c.o.Network.Request(ctx, node, KindPing, nil)
	if _, answered := errors.AsType[*peer.RemoteError](err); err != nil && !answered {
		return false
	}
	return !anew || c.o.Network.Probe(ctx, node) == nil
}
