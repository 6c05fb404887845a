package memory

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/security/quota"
)

var errDeadlock = errors.New("all requests of the user wait for each other")

// pool is a quota.Pool with a lock, whose users can wait.
type pool struct {
	limit int64

	mu      sync.Mutex
	shares  *quota.Pool[string]
	waiting []*waiter // in the order of arrival
}

// holder has units of a pool. It is guarded by the pool's lock.
type holder struct {
	user string
	held int64
}

type waiter struct {
	*holder
	more int64
	done chan error // gets nil once the holder has the units
}

func newPool(limit int64) *pool { return &pool{limit: limit, shares: quota.NewPool[string](limit)} }

// take waits until a holder has more units. It takes free ones even if ctx has ended.
func (p *pool) take(ctx context.Context, h *holder, more int64) error {
	p.mu.Lock()
	if taken := p.tryLocked(h, more); taken || ctx.Err() != nil {
		p.mu.Unlock()
		if taken {
			return nil
		}
		return ctx.Err()
	}
	w := &waiter{h, more, make(chan error, 1)}
	p.waiting = append(p.waiting, w)
	p.breakDeadlocksLocked()
	p.mu.Unlock()
	select {
	case err := <-w.done:
		return err
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finishLocked(ctx.Err(), func(other *waiter) bool { return other == w })
	return <-w.done
}

// tryLocked takes units if the user may have them. What has begun or is large may go beyond the limit, so that it can end.
func (p *pool) tryLocked(h *holder, more int64) bool {
	var unrelated int64
	if h.held > 0 || more > p.limit/2 {
		unrelated = quota.All
	}
	admitted := p.shares.Admits(h.user, more, unrelated)
	if admitted {
		h.held += more
		p.shares.Add(h.user, more)
	}
	return admitted
}

func (p *pool) giveBack(h *holder, units int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h.held -= units
	p.shares.Add(h.user, -units)
	p.finishLocked(nil, func(w *waiter) bool { return p.tryLocked(w.holder, w.more) })
	p.breakDeadlocksLocked()
}

// finishLocked ends the waits that a function selects.
func (p *pool) finishLocked(result error, selects func(*waiter) bool) {
	p.waiting = slices.DeleteFunc(p.waiting, func(w *waiter) bool {
		selected := selects(w)
		if selected {
			w.done <- result
		}
		return selected
	})
}

// breakDeadlocksLocked refuses a user's last waiter if all that the user holds belongs to several who wait for more.
func (p *pool) breakDeadlocksLocked() {
	seen, stuck := map[*holder]bool{}, map[string]int64{}
	p.finishLocked(errDeadlock, func(w *waiter) bool {
		if w.held == 0 || seen[w.holder] {
			return false
		}
		seen[w.holder] = true
		stuck[w.user] += w.held
		own, _ := p.shares.Held(w.user)
		return stuck[w.user] == own && w.held < own
	})
}

// Turns bounds how many requests do something at a time: one user gets the limit, and all together less than twice as
// many. It may be used concurrently.
type Turns struct{ pool *pool }

// NewTurns returns Turns of which none is taken. The limit is at least two, so that a second user gets one.
func NewTurns(limit int) Turns { return Turns{newPool(int64(max(limit, 2)))} }

// Take waits for a turn, and fails if ctx ends first.
func (t Turns) Take(ctx context.Context, user string) (release func(), _ error) {
	h := &holder{user: user}
	if err := t.pool.take(ctx, h, 1); err != nil {
		return nil, err
	}
	return func() { t.pool.giveBack(h, 1) }, nil
}

// TryTake takes a turn if the user can have one now. Otherwise release is nil.
func (t Turns) TryTake(user string) (release func()) {
	release, _ = t.Take(Now(), user)
	return release
}

// Now returns a context with which nothing waits.
func Now() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
