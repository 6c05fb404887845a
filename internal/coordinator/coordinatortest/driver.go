package coordinatortest

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Driver runs a state machine as a shard does, but with a slice for a log and a clock that only the test moves.
// Whatever is appended counts as committed at once.
type Driver[M coordinator.Machine] struct {
	T   testing.TB
	M   M
	Now time.Time
	Log []coordinator.Record
	// Effects collects the effects of all outcomes. The test removes those that it has performed.
	Effects []any
	// Fail, if not nil, is the error of one append: the one that follows FailAfter successful ones.
	Fail      error
	FailAfter int
	// Check, if not nil, checks the machine's invariants after each step of an event.
	Check func()

	responses map[*coordinator.Waiter]any
}

// NewDriver returns a driver for an empty machine. Call Start next.
func NewDriver[M coordinator.Machine](t testing.TB, m M) *Driver[M] {
	return &Driver[M]{T: t, M: m, Now: time.UnixMilli(1_700_000_000_000), responses: make(map[*coordinator.Waiter]any)}
}

// Load replaces the machine by the empty machine m and replays the log into it, as the next leader
// would. Effects that were not performed are lost. Call Start next.
func (d *Driver[M]) Load(m M) {
	d.T.Helper()
	d.M, d.Effects = m, nil
	for _, r := range d.Log {
		if err := m.Replay(r); err != nil {
			d.T.Fatalf("load: %v", err)
		}
	}
}

// Start tells the machine that its log is loaded.
func (d *Driver[M]) Start() {
	d.T.Helper()
	d.Apply(d.M.Loaded(d.Now))
}

// Apply carries out an outcome, with all its steps.
func (d *Driver[M]) Apply(o coordinator.Outcome) {
	d.T.Helper()
	if err := d.append(o); err != nil {
		if o.Failed != nil {
			d.Apply(o.Failed(err))
			return
		}
		for _, a := range o.Answers {
			d.respond(a.Waiter, a.Waiter.Fail(err))
		}
		return
	}
	for _, a := range o.Answers {
		d.respond(a.Waiter, a.Response)
	}
	d.Effects = append(d.Effects, o.Effects...)
	if d.Check != nil {
		d.Check()
	}
	if o.Then != nil {
		d.Apply(o.Then())
	}
}

// append adds an outcome's records to the log and replays them, or returns the failure that the test has set.
func (d *Driver[M]) append(o coordinator.Outcome) (failure error) {
	d.T.Helper()
	switch {
	case len(o.Records) == 0:
	case d.FailAfter > 0:
		d.FailAfter--
	case d.Fail != nil:
		failure, d.Fail = d.Fail, nil
		return failure
	}
	for _, r := range o.Records {
		r.Offset = model.Offset(len(d.Log))
		d.Log = append(d.Log, r)
		var err error
		if o.Transaction != nil {
			err = any(d.M).(coordinator.Transactional).Hold(o.Transaction.ID, r)
		} else {
			err = d.M.Replay(r)
		}
		if err != nil {
			d.T.Fatalf("replay: %v", err)
		}
	}
	return nil
}

func (d *Driver[M]) respond(w *coordinator.Waiter, response any) {
	d.T.Helper()
	if _, twice := d.responses[w]; twice {
		d.T.Fatal("a waiter was answered twice")
	}
	d.responses[w] = response
}

// Response returns what a waiter was answered with, and false if it still waits.
func (d *Driver[M]) Response(w *coordinator.Waiter) (any, bool) {
	response, ok := d.responses[w]
	return response, ok
}

// Advance moves the clock forward, and ticks the machine at each deadline on the way.
func (d *Driver[M]) Advance(by time.Duration) {
	d.T.Helper()
	end := d.Now.Add(by)
	for range 100_000 {
		at, ok := d.M.Deadline()
		if !ok || at.After(end) {
			d.Now = end
			return
		}
		if at.After(d.Now) {
			d.Now = at
		}
		d.Apply(d.M.Tick(d.Now))
	}
	d.T.Fatal("deadlines do not end")
}

// Pause moves the clock forward without a tick, as if the process had not run. Then it ticks for what is due.
func (d *Driver[M]) Pause(length time.Duration) {
	d.T.Helper()
	d.Now = d.Now.Add(length)
	d.Advance(0)
}

// Compact compacts the first end records of the log, and removes the tombstones among the first tombstonesEnd.
func (d *Driver[M]) Compact(end, tombstonesEnd int) {
	last := make(map[string]int)
	for i, r := range d.Log[:end] {
		last[string(r.Key)] = i
	}
	var left []coordinator.Record
	for i, r := range d.Log {
		if i >= end || last[string(r.Key)] == i && (r.Value != nil || i >= tombstonesEnd) {
			left = append(left, r)
		}
	}
	d.Log = left
}

// Pending is a request whose response, an R, may come later.
type Pending[R any] struct {
	t        testing.TB
	response func() (any, bool)
}

// Send runs the event of a request. If its records cannot be appended, failure makes the response.
func Send[R any, M coordinator.Machine](
	d *Driver[M], failure func(error) any, event func(*coordinator.Waiter) coordinator.Outcome,
) Pending[R] {
	d.T.Helper()
	w := coordinator.NewWaiter(failure)
	d.Apply(event(w))
	return Pending[R]{d.T, func() (any, bool) { return d.Response(w) }}
}

// Any returns the response, whatever its type, and false if there is none yet.
func (p Pending[R]) Any() (any, bool) { return p.response() }

// Get returns the response. It fails the test if there is none yet. A nil response is the zero R.
func (p Pending[R]) Get() R {
	p.t.Helper()
	got, ok := p.response()
	if !ok {
		p.t.Fatal("no answer yet")
	}
	response, ok := got.(R)
	if !ok && got != nil {
		p.t.Fatalf("answer is a %T, not a %T: %[1]v", got, response)
	}
	return response
}

// MustWait fails the test if the request has been answered.
func (p Pending[R]) MustWait() {
	p.t.Helper()
	if got, ok := p.response(); ok {
		p.t.Fatalf("answered already: %+v", got)
	}
}
