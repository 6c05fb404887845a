package server

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// waitCheckInterval is how often a claim that waits looks for a connection that is in its way.
	waitCheckInterval = time.Second
	// overdraftWaitMax is how long a user waits for the overdraft of another one, before that one's connection is closed.
	overdraftWaitMax = 10 * time.Second
)

// budget is an amount of memory that requests share. A frame, for example, reserves memory as its bytes arrive, and
// releases all of it when its Reply has returned.
//
// If clients can log in, a user may hold at most as much as stays free, which is the rule of quota.Pool. Each user's
// claims are served in order of arrival, and do not queue behind those of other users.
//
// Claims that hold a part of what they need and wait for the rest could deadlock. So the first of a user's claims that
// finds too little left becomes the user's head until it has released everything, and counts as a user of its own.
// If that is not enough either, one head at a time may overdraw. The overdraft takes nothing from other users. Thus one claim can
// always proceed, and usage exceeds the limit by at most one claim.
//
// A frame's response can still depend on a frame that waits, as when a member that joins a group waits for the other
// members. Therefore waits are bounded (Limits.RequestMemoryWaitMax), and small frames have their own budget, which
// frames with records cannot use up (Server.claimFor).
type budget struct {
	limit  int64
	shared bool // clients can log in
	// onWait is called, without mu, when a claim begins to wait, and then at each waitCheckInterval. It may be nil.
	onWait func(*claim)

	mu        sync.Mutex
	used      atomic.Int64 // the sum of account.held; at most limit; changed under mu
	overdraw  *claim       // who may go beyond limit; nil: nobody
	overdraft atomic.Int64 // what it holds beyond its account; changed under mu
	overdrawn time.Time    // since when
	queue     []*account   // those that have waiters, in their order for the overdraft
	waiting   int          // the number of all waiters
	waits     int64        // how often someone had to wait
}

// account is one user's part of a budget, whose lock guards it.
type account struct {
	held    atomic.Int64
	head    *claim
	waiters []*claim // the head, and then in order of arrival
}

// claim is one request's reservation in a budget. Only one goroutine reserves for it, so it is in the queue at most once.
type claim struct {
	budget  *budget
	account *account
	conn    *conn
	held    int64         // guarded by budget.mu
	want    int64         // what it waits for; guarded by budget.mu
	overdue bool          // it has waited long for the overdraft, and takes it even if less would do for now; guarded by budget.mu
	ready   chan struct{} // closed when granted; nil: does not wait; guarded by budget.mu
}

var (
	errMemoryWait = errors.New("waited too long for request memory (queued.max.request.bytes)")
	errOverdraft  = errors.New("its request takes more than the user's share of the memory, and another user has waited for " +
		overdraftWaitMax.String() + " (queued.max.request.bytes)")
)

// room returns how much more a user who holds so much may take. It needs no lock.
func (b *budget) room(held int64) int64 {
	free := b.limit - b.used.Load()
	if !b.shared {
		return free - b.overdraft.Load()
	}
	return (free - held) / 2
}

// tryReserve takes n bytes if they are within the user's share, and nobody of the user waits.
func (c *claim) tryReserve(n int64) bool {
	b, a := c.budget, c.account
	b.mu.Lock()
	defer b.mu.Unlock()
	return (b.overdraw == c || len(a.waiters) == 0 && n <= b.room(a.held.Load())) && b.grantLocked(c, n)
}

// reserve takes n bytes, and waits at most waitMax for them. A negative waitMax means no limit.
func (c *claim) reserve(ctx context.Context, n int64, waitMax time.Duration) error {
	b, a := c.budget, c.account
	b.mu.Lock()
	// The head skips the queue, because all its user's waiters wait for what it will release.
	if (a.head == c || len(a.waiters) == 0) && b.grantLocked(c, n) {
		b.mu.Unlock()
		return nil
	}
	ready := make(chan struct{})
	c.want, c.ready = n, ready
	if len(a.waiters) == 0 {
		b.queue = append(b.queue, a)
	}
	place := len(a.waiters)
	if a.head == c {
		place = 0
	}
	a.waiters = slices.Insert(a.waiters, place, c)
	b.waiting++
	b.waits++
	b.mu.Unlock()

	err := c.await(ctx, ready, waitMax)
	if err == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.ready == nil { // granted meanwhile
		return nil
	}
	c.ready = nil
	a.waiters = slices.DeleteFunc(a.waiters, func(w *claim) bool { return w == c })
	b.waiting--
	b.wakeLocked() // those behind may want less
	return err
}

func (c *claim) await(ctx context.Context, ready <-chan struct{}, waitMax time.Duration) error {
	var late <-chan time.Time
	if waitMax >= 0 {
		t := time.NewTimer(waitMax)
		defer t.Stop()
		late = t.C
	}
	check := time.NewTicker(waitCheckInterval)
	defer check.Stop()
	for began := time.Now(); ; {
		if c.budget.onWait != nil {
			c.budget.onWait(c)
		}
		if time.Since(began) >= overdraftWaitMax {
			c.endOverdraftOfOthers()
		}
		select {
		case <-ready:
			return nil
		case <-check.C:
		case <-late:
			return errMemoryWait
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// endOverdraftOfOthers closes the connection of another user that has overdrawn for long, if that is all that c waits for.
// An administrator's stays open, because a large change may take its time.
func (c *claim) endOverdraftOfOthers() {
	b, a := c.budget, c.account
	var other *conn
	b.mu.Lock()
	isNext := c.ready != nil && a.waiters[0] == c && (a.head == nil || a.head == c)
	if isNext && b.shared && b.overdraw != nil {
		c.overdue = true
		if time.Since(b.overdrawn) >= overdraftWaitMax && !b.overdraw.conn.user.Load().administrator {
			other = b.overdraw.conn
		}
	}
	b.mu.Unlock()
	if other != nil {
		other.fail(&endError{ClosedForMemory, errOverdraft})
	}
}

// release gives back n bytes.
func (c *claim) release(n int64) {
	if n == 0 {
		return
	}
	b, a := c.budget, c.account
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > c.held {
		panic("BUG: a request gives back more memory than it holds")
	}
	c.held -= n
	if b.overdraw == c {
		repaid := min(n, b.overdraft.Load())
		b.overdraft.Add(-repaid)
		n -= repaid
	}
	b.used.Add(-n)
	a.held.Add(-n)
	if c.held == 0 && a.head == c {
		a.head = nil
	}
	if c.held == 0 && b.overdraw == c {
		b.overdraw = nil
		if i := slices.Index(b.queue, a); i >= 0 { // it is the turn of the others
			b.queue = append(slices.Delete(b.queue, i, i+1), a)
		}
	}
	b.wakeLocked()
}

// grantLocked takes n bytes for c if the user's share, the head's or the overdraft allows it.
func (b *budget) grantLocked(c *claim, n int64) bool {
	a := c.account
	switch {
	case c.overdue && b.overdraw == nil && (a.head == nil || a.head == c):
		a.head, b.overdraw, b.overdrawn, c.overdue = c, c, time.Now(), false
	case n == 0 || b.overdraw == c || n <= b.room(a.held.Load()):
	case a.head != nil && a.head != c:
		return false
	case n <= b.room(c.held):
		a.head = c
	case b.overdraw == nil:
		a.head, b.overdraw, b.overdrawn = c, c, time.Now()
	default:
		return false
	}
	c.held += n
	if b.overdraw == c {
		b.overdraft.Add(n)
		return true
	}
	b.used.Add(n)
	a.held.Add(n)
	return true
}

func (b *budget) wakeLocked() {
	b.queue = slices.DeleteFunc(b.queue, func(a *account) bool {
		for len(a.waiters) > 0 && b.grantLocked(a.waiters[0], a.waiters[0].want) {
			c := a.waiters[0]
			a.waiters = slices.Delete(a.waiters, 0, 1)
			b.waiting--
			close(c.ready)
			c.ready = nil
		}
		return len(a.waiters) == 0
	})
}

// usage is a snapshot for Stats.
type usage struct {
	used    int64
	waiting int
	waits   int64
}

func (b *budget) usage() usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return usage{used: b.used.Load() + b.overdraft.Load(), waiting: b.waiting, waits: b.waits}
}
