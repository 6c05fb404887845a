package share

import (
	"context"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Request has the session fields of a ShareFetch or ShareAcknowledge.
type Request struct {
	Group, Member string
	Principal     model.Principal
	Epoch         int32

	// The rest is for a ShareFetch.
	Add, Forget []sharestate.Key
	// Connection is the context of the client's connection. A session that the request opens ends with it.
	Connection context.Context
	// Watch is notified when records may have become available. The caller registers it with the logs.
	Watch *partition.Watch
}

// Part is one partition of a request.
type Part struct {
	Key sharestate.Key
	Log Log // may be nil if both errors are set

	Acks   []inflight.Ack // valid, unless AckErr is set
	AckErr error
	acked  *sharePartition // the partition that has applied them; nil once their result is known
	ticket inflight.Ticket

	Err         error // of the fetch
	Acquired    []inflight.Range
	Records     [][]byte // the batches with the acquired records, as they are in the log
	Cold        bool     // see partition.ReadResult
	shared      *sharePartition
	epoch       model.LeaderEpoch
	offsets     partition.Offsets
	noWatermark bool         // a new leader does not know its high watermark yet
	free        model.Offset // the first available offset that Prepare has found, or NoOffset
}

// Call is one request in a session. It is used by one goroutine.
type Call struct {
	// Keys are the session's partitions, sorted. The caller does not change them.
	Keys         []sharestate.Key
	LockDuration time.Duration
	// AwaitsStore is set if the last Acquire has left out records that have yet to come from the object store.
	AwaitsStore bool

	group     *group
	session   *session
	watch     *partition.Watch
	isolation partition.Isolation
	turn      int  // see session
	closes    bool // the request has CloseEpoch
}

// Begin opens or continues a session. The caller calls End unless there is an error, which is for
// the client.
func (m *Manager) Begin(r Request) (*Call, error) {
	owner := strconv.Quote(r.Member) + r.Principal.String()
	g := m.lockGroup(r.Group)
	defer g.unlock()
	if s := g.sessions[owner]; s != nil && !s.lost.IsZero() {
		if r.Epoch == CloseEpoch {
			s.lost = time.Time{}
		} else {
			s.closeLocked()
		}
	}
	var (
		s   *session
		err error
	)
	if r.Epoch == OpenEpoch {
		s, err = g.openLocked(owner, r.Principal, r.Connection)
	} else {
		s, err = g.resumeLocked(owner, r.Epoch)
	}
	if err != nil {
		return nil, err
	}
	s.noteUseLocked()
	s.addLocked(r.Add)
	s.forgetLocked(r.Forget)
	values := g.valuesLocked()
	v := &Call{Keys: s.keys, LockDuration: values.LockDuration, group: g, session: s, watch: r.Watch, turn: s.turn, closes: r.Epoch == CloseEpoch}
	if values.ReadCommitted {
		v.isolation = partition.ReadCommitted
	}
	if r.Watch != nil {
		s.wakeLocked() // the client has abandoned any earlier fetch that still waits
		s.fetch = v
	}
	return v, nil
}

// End ends the request's use of its session, and closes the session if asked to.
func (v *Call) End(closeSession bool) {
	v.group.mu.Lock()
	defer v.group.unlock()
	s := v.session
	s.noteUseLocked()
	if s.fetch == v {
		s.fetch, s.turn = nil, v.turn
	}
	if closeSession {
		s.closeLocked()
	}
}

// await calls doneLocked, and again after each read or write of the group's state, until it returns true. If ctx
// ends, stop is closed or storeWaitMax passes first, there is one last call with late set.
func (g *group) await(ctx context.Context, stop <-chan struct{}, doneLocked func(late bool) bool) {
	var timer *time.Timer
	for late := false; ; {
		g.mu.Lock()
		if doneLocked(late) || late {
			g.unlock()
			return
		}
		progress := g.progressLocked()
		g.unlock()
		if timer == nil {
			timer = time.NewTimer(storeWaitMax)
			defer timer.Stop()
		}
		select {
		case <-progress:
			continue
		case <-timer.C:
		case <-stop:
		case <-ctx.Done():
		}
		late = true
	}
}
