package partition

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Lease is a node's permission to serve: the controller's lease (replica.Lease) for all partitions, or else the backing of each
// partition's followers (replica.Backing). Its methods may be called concurrently, also with a partition's lock held, except for Await.
type Lease interface {
	// Serving reports whether the node may answer for all its partitions now. That needs the controller's lease, and metadata that
	// is not known to be outdated.
	Serving() bool
	// Backs returns until when a node backs this one in a leadership. For this node itself, that is until when it is in touch with others.
	Backs(node model.NodeID, l replica.Leadership) time.Time
	// Accepting reports whether a partition whose backing lasts until backed may take records from producers. That is so for a short
	// time after lease and backing have ended as well, in which either may be renewed. The records are acknowledged when it is.
	Accepting(backed time.Time) bool
	// Await returns true once the node holds the lease or a partition has backing, and false if that is not to be expected, or ctx ends.
	Await(ctx context.Context, backedUntil func() time.Time) bool
	// Alone reports whether all other brokers are known to be gone.
	Alone() bool
}

// permanentLease is the Lease of a single node, which never expires.
type permanentLease struct{}

func (permanentLease) Serving() bool                                    { return true }
func (permanentLease) Backs(model.NodeID, replica.Leadership) time.Time { return time.Time{} }
func (permanentLease) Accepting(time.Time) bool                         { return true }
func (permanentLease) Await(context.Context, func() time.Time) bool     { return true }
func (permanentLease) Alone() bool                                      { return true }

// serving reports whether this leader may answer a client now.
func (p *Partition) serving() bool {
	return p.set.options.Lease.Serving() || time.Now().Before(p.backedUntil())
}

// backedUntil returns until when a majority of the ISR backs this leader; zero if it does not lead.
func (p *Partition) backedUntil() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.replica == nil { // still being opened
		return time.Time{}
	}
	return p.mu.replica.BackedUntil(func(node model.NodeID, epoch model.LeaderEpoch) time.Time {
		return p.set.options.Lease.Backs(node, replica.Leadership{Topic: p.topic, Partition: p.name.Partition, Epoch: epoch})
	})
}

// inTouch reports whether the controller or another broker vouches for this node. That is enough for a follower to serve consumers,
// who get only committed records from it.
func (s *Set) inTouch() bool {
	return s.options.Lease.Serving() || time.Now().Before(s.options.Lease.Backs(s.node, replica.Leadership{}))
}

// LeaseLost is called when the node has neither its lease nor any backing, and does not expect them back. Another node may be the
// leader by now, so waiting producers get ErrNotLeader. A partition that needs no other broker goes on.
func (s *Set) LeaseLost() {
	for p := range s.All() {
		if p.serving() {
			continue
		}
		p.mu.Lock()
		p.mu.committed.fail(ErrNotLeader)
		p.mu.durable.fail(ErrNotLeader)
		p.mu.Unlock()
	}
}
