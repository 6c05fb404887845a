package audit

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// harness is a running Log and its sink. All but broken is read after stop.
type harness struct {
	*Log
	broken atomic.Bool
	lines  [][]byte
	writes int
	logged strings.Builder
	stop   func()
}

func (h *harness) failure() error {
	if h.broken.Load() {
		return errors.New("out of order")
	}
	return nil
}

func (h *harness) Write(ctx context.Context, lines [][]byte) error {
	h.writes++
	time.Sleep(time.Millisecond)
	if err := errors.Join(h.failure(), ctx.Err()); err != nil {
		return err
	}
	h.lines = append(h.lines, lines...)
	return nil
}

func start(t *testing.T, broken bool, kinds ...Kind) *harness {
	h := &harness{}
	h.broken.Store(broken)
	h.Log = New(Options{Node: 1, Kinds: kinds, Sink: h, Logger: slog.New(slog.NewTextHandler(&h.logged, nil))})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- h.Run(ctx) }()
	h.stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	synctest.Wait()
	return h
}

func TestWantedEventsAreWrittenInGroupsAndAtTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, false, Administration)
		time.Sleep(time.Hour)
		for name := range strings.FieldsSeq("a b c d") {
			h.Record(Event{Kind: Administration, Resource: name})
			h.Record(Event{Kind: Denial, Resource: name})
			time.Sleep(batchDelay / 10)
		}
		h.stop()
		var got string
		for _, line := range h.lines {
			got += parse(t, line).Resource
		}
		if got != "abcd" || h.writes != 2 || h.Stats() != (Stats{Written: 4}) || h.logged.Len() > 0 {
			t.Errorf("%q in %d writes, %+v\n%s", got, h.writes, h.Stats(), &h.logged)
		}
	})
}

func TestAFloodPushesNothingElseOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, true, Authentication, Denial, Administration)
		const seconds, each = 10, 400
		long := strings.Repeat("x", textBytesMax)
		for range seconds {
			for range each {
				h.Record(Event{Kind: Denial, Result: Denied, Resource: long})
				h.Record(Event{Kind: Authentication, Result: Failure, Resource: long})
				h.Record(Event{Kind: Administration, Result: Denied, Resource: long})
			}
			h.Record(Event{Kind: Authentication, Result: Success})
			h.Record(Event{Kind: Administration, Result: Success})
			time.Sleep(time.Second)
		}
		h.broken.Store(false)
		h.stop()
		results, dropped := map[string]int64{}, int64(0)
		for i, line := range h.lines {
			p := parse(t, line)
			if p.Sequence != int64(i+1) {
				t.Fatalf("line %d is %s", i+1, line)
			}
			results[p.Result]++
			dropped += p.Authentication + p.Denial + p.Administration
		}
		refused := results[Denied] + results[Failure]
		if results[Success] != 2*seconds || refused+dropped != 3*seconds*each || refused > 3*refusedBytesMax/textBytesMax ||
			h.Stats() != (Stats{Written: refused + 2*seconds, Dropped: dropped}) {
			t.Errorf("%v, %d dropped, %+v", results, dropped, h.Stats())
		}
		// Once for all writes.
		if logged := h.logged.String(); strings.Count(logged, "out of order") != 1 || !strings.Contains(logged, "is written again") {
			t.Error(logged)
		}
	})
}

func TestOneUsersFloodHidesNoEventOfAnother(t *testing.T) {
	for _, kind := range []Kind{Denial, Administration} {
		var q queue
		now := time.Unix(1, 0)
		for q.stats.Dropped == 0 {
			q.add(&Event{Kind: kind, Principal: "User:loop", Resource: strings.Repeat("x", textBytesMax)}, now)
		}
		q.add(&Event{Kind: kind, Principal: "User:other"}, now)
		if q.stats.Dropped != 1 {
			t.Errorf("%v: the other user's event is dropped", kind)
		}
		q.remove(len(q.entries))
		q.add(&Event{Kind: kind, Principal: "User:loop"}, now.Add(time.Second))
		if len(q.entries) != 1 {
			t.Errorf("%v: what is written still counts", kind)
		}
	}
}

func TestRefusalsAreWrittenAtABoundedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, false, Denial)
		const seconds = 6 // more is written than may wait
		for range seconds * 500 {
			h.Record(Event{Kind: Denial, Resource: strings.Repeat("x", textBytesMax)})
			time.Sleep(time.Second / 500)
		}
		h.stop()
		if got, most := h.Stats().Written, int64(seconds*refusedBytesPerSecond/textBytesMax); got > most || got < most*8/10 {
			t.Errorf("%d written, of %d at most", got, most)
		}
	})
}

func TestStopAbandonsABrokenSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, true, Denial, Administration)
		h.Record(Event{Kind: Denial, Resource: "Topic:refused"})
		h.Record(Event{Kind: Administration, Result: Success, Resource: "Topic:deleted"})
		h.stop()
		logged := h.logged.String()
		if h.Stats() != (Stats{Dropped: 2}) || !strings.Contains(logged, "events=2") || !strings.Contains(logged, "Topic:deleted") ||
			strings.Contains(logged, "Topic:refused") {
			t.Errorf("%+v\n%s", h.Stats(), logged)
		}
	})
}

func TestNoLogCostsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l *Log
		if n := testing.AllocsPerRun(10, func() { l.Record(Event{Kind: Denial}) }); n > 0 || l.Wants(Denial) || l.Stats() != (Stats{}) {
			t.Errorf("%g allocations, %+v", n, l.Stats())
		}
	})
}
