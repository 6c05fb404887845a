package cli

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/printable"
)

const (
	progressAfter = 2 * time.Second
	// A terminal has one line that is drawn again. A log gets a new line each time.
	progressEveryOnTerminal = 200 * time.Millisecond
	progressEveryInLog      = 10 * time.Second
	eraseLine               = "\x1b[K"
)

// Progress shows how far some work is, once it has taken two seconds.
type Progress struct {
	label       string
	done, total atomic.Int64
	stop        func()
	showing     sync.WaitGroup
}

// Progress begins to watch some work, until Done. A total of 0 is not known.
func (e *Env) Progress(label string, total int64) *Progress {
	stopped := make(chan struct{})
	p := &Progress{label: printable.Text(label), stop: sync.OnceFunc(func() { close(stopped) })}
	p.total.Store(total)
	p.showing.Go(func() { p.show(e.Err, stopped) })
	return p
}

// Add counts work that is done.
func (p *Progress) Add(n int64) { p.done.Add(n) }

// Set replaces both figures.
func (p *Progress) Set(done, total int64) {
	p.done.Store(done)
	p.total.Store(total)
}

// Done takes the line off the terminal. It may be called again.
func (p *Progress) Done() {
	p.stop()
	p.showing.Wait()
}

// show ignores errors of w: the work matters, not its display.
func (p *Progress) show(w io.Writer, stopped <-chan struct{}) {
	every, end, terminal := progressEveryInLog, "\n", IsTerminal(w)
	if terminal {
		every, end = progressEveryOnTerminal, eraseLine+"\r"
	}
	began, next := time.Now(), time.NewTimer(progressAfter)
	defer next.Stop()
	for shown := false; ; shown = true {
		select {
		case <-next.C:
			_, _ = io.WriteString(w, p.line(time.Since(began).Round(time.Second))+end)
			next.Reset(every)
		case <-stopped:
			if shown && terminal {
				_, _ = io.WriteString(w, eraseLine)
			}
			return
		}
	}
}

func (p *Progress) line(took time.Duration) string {
	switch done, total := p.done.Load(), p.total.Load(); {
	case total > 0:
		return fmt.Sprintf("%s: %d of %d (%d%%), %s", p.label, done, total, int(100*float64(done)/float64(total)), took)
	case done > 0:
		return fmt.Sprintf("%s: %d, %s", p.label, done, took)
	}
	return fmt.Sprintf("%s: %s", p.label, took)
}
