package load

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/measure"
)

// clock tells the time since a run began.
type clock struct{ began time.Time }

func (c clock) now() time.Duration { return time.Since(c.began) }

// timekeeper ends the measured window on time.
type timekeeper struct {
	clock
	window *measure.Window
	ended  chan struct{} // closed at the window's end
	end    sync.Once
}

func newTimekeeper(p *Plan) *timekeeper {
	return &timekeeper{
		began:  time.Now(),
		window: measure.NewWindow(p.WarmUp, p.WarmUp+p.Duration),
		ended:  make(chan struct{}),
	}
}

// awaitEnd waits for the end of the window, and cuts it short if early is closed or ctx ends.
func (k *timekeeper) awaitEnd(ctx context.Context, early <-chan struct{}) {
	timer := time.NewTimer(k.window.End() - k.now())
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-early:
	case <-ctx.Done():
	case <-k.ended:
	}
	k.finish()
}

// finish ends the window now, unless it has already ended.
func (k *timekeeper) finish() {
	k.end.Do(func() {
		k.window.Cut(k.now())
		close(k.ended)
	})
}
