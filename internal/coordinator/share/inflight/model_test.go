package inflight

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/timeout"
	"github.com/chronik/chronik/internal/testkit/require"
)

// modelRecord is the state of one record in the naive model.
type modelRecord struct {
	state      sharestate.DeliveryState
	deliveries int16
	owner      string
	lock       timeout.Timeout
	failed     time.Time // the start of its back-off, while it waits
}

func (r *modelRecord) final() bool {
	return r.state == sharestate.Acknowledged || r.state == sharestate.Archived
}

// sameAs reports whether a span's or a stored state is the record's. Under back-off, finished records are all alike.
func (r *modelRecord) sameAs(state sharestate.DeliveryState, deliveries int16) bool {
	return state == r.state && deliveries == r.deliveries || r.final() && state == sharestate.Archived && deliveries == finishedDeliveries
}

// world drives a window and a model of each record with the same random events.
type world struct {
	*testing.T
	*rand.Rand
	now    time.Time
	window *Window

	log      []Batch
	logStart model.Offset
	records  [logEnd]*modelRecord // nil: nothing to deliver at that offset

	stored       [logEnd]modelRecord
	storedStart  model.Offset
	writes       []Write
	accepted     map[model.Offset]Ticket // 0 once it is answered
	deadLettered map[model.Offset]bool
	backedOff    bool // the rules have had a back-off
}

const logEnd = 120

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		T: t, Rand: rand.New(rand.NewPCG(seed, 0)), now: noon(), accepted: map[model.Offset]Ticket{}, deadLettered: map[model.Offset]bool{},
	}
	for at := model.Offset(0); at < logEnd; {
		b := Batch{First: at, Last: min(at+model.Offset(w.IntN(8)), logEnd-1), Skip: w.IntN(8) == 0}
		b.Timestamp = model.TimestampOf(w.now) + model.Timestamp(int(at)*50+w.IntN(1000)) // not in order
		at = b.Last + 1
		if w.IntN(8) == 0 {
			continue // compacted away
		}
		w.log = append(w.log, b)
		for o := b.First; o <= b.Last && !b.Skip; o++ {
			w.records[o] = new(modelRecord)
		}
	}
	w.window = New(w.now, sharestate.State{Start: sharestate.NoStart}, 0, Rules{
		LockDuration: time.Second, DeliveryLimit: 2 + w.IntN(5), LocksMax: 5 + w.IntN(40), Renew: true, DeadLetters: w.IntN(2) == 0,
	})
	if seed%2 == 1 {
		w.changeWaits()
	}
	return w
}

// changeWaits gives the group another back-off and delay, or none.
func (w *world) changeWaits() {
	rules := w.window.rules
	rules.Backoff = settings.Backoff{First: time.Duration(w.IntN(4)) * 300 * time.Millisecond, Max: time.Duration(1+w.IntN(4)) * time.Second}
	rules.Delay = time.Duration(w.IntN(3)) * time.Second
	w.window.SetRules(rules)
	w.backedOff = w.backedOff || rules.backsOff()
	w.passTime(0)
}

// due returns when the record's back-off ends, or zero if it does not wait.
func (w *world) due(r *modelRecord) time.Time {
	if r.failed.IsZero() {
		return time.Time{}
	}
	b := w.window.rules.Backoff
	return r.failed.Add(min(b.First<<(r.deliveries-1), b.Max))
}

// tooYoung reports whether the delay held a record back some time ago.
func (w *world) tooYoung(o model.Offset, ago time.Duration) bool {
	b := w.log[slices.IndexFunc(w.log, func(b Batch) bool { return b.Last >= o })]
	delay := w.window.rules.Delay
	return delay > 0 && time.UnixMilli(int64(b.Timestamp)).Add(delay).After(w.now.Add(-ago))
}

// limit returns the offset at which delivery has to stop.
func (w *world) limit() model.Offset {
	limit := w.window.Start() + model.Offset(w.window.rules.LocksMax)
	for _, s := range w.window.spans {
		if s.final() && w.window.rules.backsOff() {
			limit += s.end - s.first
		}
	}
	return limit
}

func (w *world) member() string { return fmt.Sprint("m", w.IntN(3)) }

func (w *world) fetch() {
	c := Claim{Member: w.member(), RecordsMax: 1 + w.IntN(15), Strict: w.IntN(2) == 0, RangeRecords: w.IntN(6)}
	w.window.LogStartsAt(w.logStart)
	oldest := model.NoOffset
	for o, r := range w.records {
		switch o := model.Offset(o); {
		case r == nil || r.state != sharestate.Available || r.owner != "":
		case o < w.logStart:
			r.state, r.failed = sharestate.Archived, time.Time{}
		case oldest < 0 && r.failed.IsZero():
			oldest = o
		}
	}
	before := w.window.end
	fetchFrom(w.window, w.now, &c, w.log, logEnd, 1+w.IntN(4))
	limit := w.limit()
	if c.Records == 0 && oldest >= 0 && oldest < limit && !w.tooYoung(oldest, delaySlackMax) || c.Records > 0 && c.Ranges[0].First != oldest {
		w.Fatalf("got %v, but the oldest free record is %d", c.Ranges, oldest)
	}
	slack, last := 7, model.NoOffset // the rest of a batch
	if c.Strict {
		slack = 0
	}
	for _, got := range c.Ranges {
		for o := got.First; o <= got.Last; o++ {
			r := w.records[o]
			if _, accepted := w.accepted[o]; accepted || w.deadLettered[o] || o <= last || r == nil ||
				*r != (modelRecord{deliveries: got.Deliveries - 1}) || w.tooYoung(o, 0) {
				w.Fatalf("got %v, but %d is %+v", c.Ranges, o, r)
			}
			r.deliveries, r.owner, r.lock, last = got.Deliveries, c.Member, timeout.Start(w.now, time.Second), o
		}
	}
	if w.backedOff { // the window may be beyond its limit, and end within a batch that has a retry
		before += model.Offset(slack)
	}
	if c.Records > c.RecordsMax+slack || last >= max(before, limit+model.Offset(slack)) {
		w.Fatalf("%+v is too much; the limit is %d", c, limit)
	}
}

// applyAck changes a record. One that is released backs off, unless its member is closing its session.
func (w *world) applyAck(r *modelRecord, kind int8, closing bool) {
	rules := w.window.rules
	if kind == Renew {
		r.lock = timeout.Start(w.now, rules.LockDuration)
		return
	}
	*r = modelRecord{state: sharestate.Archived, deliveries: r.deliveries}
	switch {
	case kind == Accept:
		r.state = sharestate.Acknowledged
	case kind == Release && int(r.deliveries) < rules.DeliveryLimit:
		r.state = sharestate.Available
		if rules.backsOff() && !closing {
			r.failed = w.now
		}
	case kind != Gap && rules.DeadLetters:
		r.state = sharestate.Archiving
	}
}

func (w *world) acknowledge() {
	member, valid := w.member(), true
	var acks []Ack
	for o := w.window.Start(); o < logEnd; o++ {
		held := w.records[o] != nil && w.records[o].owner == member
		if held && w.IntN(4) == 0 || !held && w.IntN(1000) > 0 {
			continue
		}
		valid = valid && held
		kind := []int8{Gap, Accept, Accept, Release, Release, Release, Reject, Renew}[w.IntN(8)]
		if n := len(acks) - 1; n < 0 || acks[n].Last+1 != o {
			acks = append(acks, Ack{o, o, []int8{kind}})
		} else {
			acks[n].Last = o
			if acks[n].First%2 == 0 {
				acks[n].Types = append(acks[n].Types, kind)
			}
		}
	}
	acknowledge, closing := w.window.Acknowledge, w.IntN(8) == 0
	if closing {
		acknowledge = w.window.AcknowledgeLast
	}
	ticket, err := acknowledge(w.now, member, acks)
	if (err == nil) != valid || Validate(acks, Renew) != nil {
		w.Fatalf("%s acknowledges %v: %v", member, acks, err)
	}
	for _, a := range acks {
		for o := a.First; o <= a.Last && valid; o++ {
			kind := a.Types[min(int(o-a.First), len(a.Types)-1)]
			w.applyAck(w.records[o], kind, closing)
			if kind == Accept {
				w.accepted[o] = ticket
			}
		}
	}
}

func (w *world) wait() { w.passTime(time.Duration(w.IntN(6)) * 100 * time.Millisecond) }

func (w *world) passTime(d time.Duration) {
	w.now = w.now.Add(d)
	if first, ok := w.window.Deadline(); ok && !first.After(w.now) {
		w.window.Expire(w.now)
	}
	for _, r := range w.records {
		switch {
		case r == nil:
		case r.owner != "" && r.lock.Expired(w.now):
			w.applyAck(r, Release, false)
		case !w.due(r).After(w.now):
			r.failed = time.Time{}
		}
	}
}

func (w *world) leave() {
	member, lost := w.member(), []time.Time{{}, w.now}[w.IntN(2)]
	w.window.ReleaseAll(member, lost)
	for _, r := range w.records {
		if r != nil && r.owner == member {
			w.applyAck(r, Release, lost.IsZero())
		}
	}
}

// write stores a random one of the recent writes, so writes get lost, duplicated and reordered.
func (w *world) write() {
	if write, ok := w.window.Unwritten(w.now); ok {
		w.writes = append(w.writes, write)
	}
	write := w.writes[max(0, len(w.writes)-1-w.IntN(3))]
	w.storedStart = max(w.storedStart, write.State.Start)
	for _, b := range write.State.Batches {
		for o := b.First; o <= b.Last; o++ {
			w.stored[o] = modelRecord{state: max(w.stored[o].state, b.State), deliveries: max(w.stored[o].deliveries, b.Deliveries)}
		}
	}
	if w.IntN(4) > 0 {
		w.window.Written(write)
	}
}

func (w *world) writeDeadLetters() {
	letters := w.window.Letters()
	for _, l := range letters {
		for o := l.First; o <= l.Last; o++ {
			if w.records[o].state != sharestate.Archiving {
				w.Fatalf("a letter for %d, which is %+v", o, w.records[o])
			}
			w.records[o].state, w.deadLettered[o] = sharestate.Archived, true
		}
	}
	w.window.Archive(letters)
}

// crash restarts the window from the stored state. If it was idle, it may be resumed as by the same leader.
func (w *world) crash() {
	previous := w.window
	resumes := previous.Clean() && previous.Locked() == 0 && w.IntN(2) == 0
	for o, ticket := range w.accepted {
		w.accepted[o] = 0
		if !w.window.Committed(ticket) {
			delete(w.accepted, o)
		}
	}
	state := sharestate.State{Start: w.storedStart}
	for o := w.storedStart; o < logEnd; o++ {
		s, r := w.stored[o], w.records[o]
		if s != (modelRecord{}) {
			state.Batches = append(state.Batches, sharestate.Batch{First: o, Last: o, State: s.state, Deliveries: s.deliveries})
		}
		if r == nil {
			continue
		}
		if !r.sameAs(s.state, s.deliveries) && (s.state > r.state || s.deliveries > r.deliveries || w.window.Clean() && r.owner == "") {
			w.Fatalf("%d is %+v, and stored as %+v", o, r, s)
		}
		switch {
		case resumes:
			s.failed = r.failed
		case s.state == sharestate.Available && s.deliveries > 0 && previous.rules.backsOff():
			s.failed = w.now
		}
		*r = s
	}
	w.window, w.writes = New(w.now, state, 0, w.window.rules), nil
	if resumes {
		w.window.ResumeWaits(w.now, previous)
	}
}

func (w *world) compare() {
	require.NoError(w, w.window.Check())
	for i, r := range w.records {
		var got spanState
		switch o := model.Offset(i); {
		case r == nil, o < w.window.start && r.final():
			continue
		case o < w.window.start:
			w.Fatalf("%d is lost: %+v", o, r)
		case o < w.window.end:
			got = w.window.spans[w.window.find(o)].spanState
		}
		if !r.sameAs(got.state, got.deliveries) || got.owner != r.owner || got.lock != r.lock || got.until != w.due(r) ||
			got.deliveries == finishedDeliveries && !w.backedOff {
			w.Fatalf("%d is %+v, want %+v", i, got, r)
		}
	}
}

// Whatever happens, each record behaves as the model says, and in the end all are finished.
func TestRangesBehaveLikeSingleRecords(t *testing.T) {
	seeds := uint64(500)
	if testing.Short() {
		seeds = 50
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			often := []func(){w.fetch, w.fetch, w.acknowledge, w.acknowledge, w.wait, w.write, w.write, w.writeDeadLetters}
			seldom := []func(){w.leave, w.crash, func() { w.logStart = min(w.logStart+model.Offset(w.IntN(12)), logEnd) }}
			if seed%2 == 1 {
				seldom = append(seldom, w.changeWaits)
			}
			for step := 0; w.storedStart < logEnd; step++ {
				events := often
				if step < 500 && w.IntN(12) == 0 {
					events = seldom
				}
				events[w.IntN(len(events))]()
				w.compare()
				if step > 20_000 {
					t.Fatalf("stuck at %+v", w.window)
				}
			}
		})
	}
}
