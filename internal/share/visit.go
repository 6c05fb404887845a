package share

import (
	"context"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/share/inflight"
)

// Request is what a ShareFetch or ShareAcknowledge says of its session.
type Request struct {
	Group, Member string
	Principal     model.Principal
	Epoch         int32

	// The rest is for a ShareFetch.
	Add, Forget []sharestate.Key
	// Connection ends a session that the request opens.
	Connection context.Context
	// Watch is notified when records may have become free. The caller registers it with the logs.
	Watch *partition.Watch
}

// Part is one partition of a request.
type Part struct {
	Key sharestate.Key
	Log Log // may be nil if both errors are set

	Acks   []inflight.Ack // valid, unless AckErr is set
	AckErr error
	acked  *queue // that has applied them; nil once they are answered
	ticket inflight.Ticket

	Err      error // of the fetch
	Acquired []inflight.Range
	Records  [][]byte // the batches that have them, as they are in the log
	Cold     bool     // see partition.ReadResult
	queue    *queue
	epoch    model.LeaderEpoch
	offsets  partition.Offsets
	early    bool         // the leader does not know yet what is committed
	free     model.Offset // the first that Prepare has found; NoOffset: none
}

// Visit is one request in a session. It is used by one goroutine.
type Visit struct {
	// Keys are the session's partitions, sorted. The caller does not change them.
	Keys         []sharestate.Key
	LockDuration time.Duration

	group     *group
	session   *session
	watch     *partition.Watch
	isolation partition.Isolation
	turn      int // see session
}

// Begin opens or continues a session. The caller calls End unless there is an error, which is for
// the client.
func (m *Manager) Begin(r Request) (*Visit, error) {
	owner := strconv.Quote(r.Member) + r.Principal.String()
	g := m.lockGroup(r.Group)
	defer g.unlock()
	var (
		s   *session
		err error
	)
	if r.Epoch == OpenEpoch {
		s, err = g.openLocked(owner, r.Connection)
	} else {
		s, err = g.resumeLocked(owner, r.Epoch)
	}
	if err != nil {
		return nil, err
	}
	s.used = time.Now()
	s.addLocked(r.Add)
	s.forgetLocked(r.Forget)
	values := g.valuesLocked()
	v := &Visit{Keys: s.keys, LockDuration: values.LockDuration, group: g, session: s, watch: r.Watch, turn: s.turn}
	if values.ReadCommitted {
		v.isolation = partition.ReadCommitted
	}
	if r.Watch != nil {
		s.wakeLocked() // the client has given up a fetch that still waits
		s.fetch = v
	}
	return v, nil
}

// End ends the visit's use of its session, and closes the session if asked to.
func (v *Visit) End(closeSession bool) {
	v.group.mu.Lock()
	defer v.group.unlock()
	s := v.session
	s.used = time.Now()
	if s.fetch == v {
		s.fetch, s.turn = nil, v.turn
	}
	if closeSession {
		s.closeLocked()
	}
}

// await calls doneLocked after each step of the group's storing, until it returns true. The last
// call has late set, if ctx has ended, stop is closed, or storeWaitMax has passed.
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
