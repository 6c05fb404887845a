package partition

import "context"

// Lease is a node's permission to serve (replica.Lease). Its methods may be called
// concurrently.
type Lease interface {
	// Serving reports whether the node may answer now. That needs the lease, and metadata that is not known to be outdated.
	Serving() bool
	// Accepting reports whether the node may take records from producers. That is so for a short
	// time after the lease has ended as well, in which it may be renewed. The records are
	// acknowledged when it is.
	Accepting() bool
	// Await returns true once the node holds the lease, and false if that is not to be expected, or
	// ctx ends.
	Await(ctx context.Context) bool
	// Alone reports whether all other nodes are known to be gone.
	Alone() bool
}

// permanentLease is the Lease of a single node, which never expires.
type permanentLease struct{}

func (permanentLease) Serving() bool { return true }

// Accepting reports whether the node may accept records from producers. It stays true for a short grace period after
// the lease has expired; such records are acknowledged once the lease is renewed.
func (permanentLease) Accepting() bool { return true }

// Await returns true once the node may serve, and false if the lease is unlikely to be renewed or ctx ends.
func (permanentLease) Await(context.Context) bool { return true }
func (permanentLease) Alone() bool                { return true }

// LeaseLost is called when the node has lost its lease and does not expect it back. Another node may be the leader by
// now, so waiting producers get ErrNotLeader.
func (s *Set) LeaseLost() {
	for p := range s.All() {
		p.mu.Lock()
		p.mu.committed.fail(ErrNotLeader)
		p.mu.durable.fail(ErrNotLeader)
		p.mu.Unlock()
	}
}
