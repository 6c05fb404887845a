package partition

import (
	"sync"
	"time"
)

// Gate holds back the appends of a node's coordinators while a restore point is cut (ADR 35). They wait before they take any
// lock, so roles still change meanwhile. The zero Gate is open, and a nil one lets everybody enter.
type Gate struct {
	mu     sync.Mutex // a leaf
	inside int        // appends in progress
	hold   *hold      // nil while the gate is open
}

// hold is one time that a Gate is closed.
type hold struct {
	timer *time.Timer
	// ended is closed when the gate opens, and quiet when no append is in progress.
	ended, quiet chan struct{}
}

// Enter waits until the gate is open. Leave has to follow.
func (g *Gate) Enter() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.hold != nil {
		ended := g.hold.ended
		g.mu.Unlock()
		<-ended
		g.mu.Lock()
	}
	g.inside++
}

// Leave ends what Enter began.
func (g *Gate) Leave() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	if g.inside == 0 && g.hold != nil {
		close(g.hold.quiet)
	}
}

// Close closes the gate until Open, but for no longer than limit. It returns when the appends in progress have ended, or
// the gate is open again. Closing a closed gate does not prolong the wait.
func (g *Gate) Close(limit time.Duration) {
	g.mu.Lock()
	h := g.hold
	if h == nil {
		h = &hold{ended: make(chan struct{}), quiet: make(chan struct{})}
		g.hold, h.timer = h, time.AfterFunc(limit, g.Open)
		if g.inside == 0 {
			close(h.quiet)
		}
	}
	g.mu.Unlock()
	select {
	case <-h.quiet:
	case <-h.ended:
	}
}

// Open lets the waiting appends go on.
func (g *Gate) Open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if h := g.hold; h != nil {
		g.hold = nil
		h.timer.Stop()
		close(h.ended)
	}
}
