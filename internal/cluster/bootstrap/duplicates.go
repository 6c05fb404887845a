package bootstrap

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
)

// liveness is whether a registered node answers pings.
type liveness int8

const (
	livenessUnknown liveness = iota
	alive                    // with the data directory that it has registered
	dead
)

const (
	pingTimeout = 500 * time.Millisecond
	// pingAttempts is 2 because the first may use a connection that has just ended.
	pingAttempts = 2
	// pingValidFor is how long a result is cached.
	pingValidFor = 500 * time.Millisecond
)

// duplicateIDs caches the liveness of voters whose id a node without data has presented. That node is either the
// voter itself, which has lost its directory, or another one that uses the id by mistake. A ping tells the two
// cases apart, since only a process with the registered directory can answer it. The zero value is ready, and safe
// for concurrent use.
type duplicateIDs struct {
	mu    sync.Mutex
	known map[model.NodeID]pingResult
}

type pingResult struct {
	liveness liveness
	at       time.Time // zero: the ping is in flight
}

// liveness returns the cached result without blocking. If there is none, or it is too old, it starts ping.
func (d *duplicateIDs) liveness(node model.NodeID, ping func(model.NodeID) liveness) liveness {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r, ok := d.known[node]; ok && (r.at.IsZero() || time.Since(r.at) < pingValidFor) {
		return r.liveness
	}
	if d.known == nil {
		d.known = make(map[model.NodeID]pingResult)
	}
	d.known[node] = pingResult{}
	go func() { // ends soon: ping has a timeout
		result := ping(node)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.known[node] = pingResult{result, time.Now()}
	}()
	return livenessUnknown
}

// forget drops a node's cached result.
func (d *duplicateIDs) forget(node model.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.known[node].at.IsZero() {
		delete(d.known, node)
	}
}

// ConnectionLost reports that a node's connection has ended, so its process may be dead.
func (n *Node) ConnectionLost(node model.NodeID) {
	n.duplicates.forget(node)
	n.copies.Drop(node)
}

func (n *Node) ping(node model.NodeID) liveness {
	for range pingAttempts {
		ctx, cancel := context.WithTimeout(n.o.Stopping, pingTimeout)
		_, err := n.network.Request(ctx, node, membership.KindPing, nil)
		timedOut := ctx.Err() != nil
		cancel()
		switch {
		case err == nil:
			return alive
		case timedOut:
			return livenessUnknown
		}
	}
	return dead
}
