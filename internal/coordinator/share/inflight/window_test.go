package inflight

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

func noon() time.Time { return time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC) }

func newWindow() *Window {
	return New(noon(), sharestate.State{}, 0, Rules{LockDuration: time.Second, DeliveryLimit: 5, LocksMax: 100})
}

// fetchFrom fills a claim as the share manager does, reading perRead batches at a time.
func fetchFrom(w *Window, now time.Time, c *Claim, log []Batch, logEnd model.Offset, perRead int) {
	for first, _, ok := w.Next(c); ok && first < logEnd; first, _, ok = w.Next(c) {
		var read []Batch
		end := logEnd
		for _, b := range log {
			if b.Last >= first && len(read) < perRead {
				read, end = append(read, b), b.Last+1
			}
		}
		w.Acquire(now, c, first, end, read)
	}
}

func TestAcquireModes(t *testing.T) {
	f := func(c Claim, want ...Range) {
		t.Helper()
		c.Member = "a"
		log := []Batch{{First: 0, Last: 9}, {First: 10, Last: 19}, {First: 20, Last: 29}, {First: 30, Last: 99_999}}
		fetchFrom(newWindow(), noon(), &c, log, 100_000, 4)
		if !slices.Equal(c.Ranges, want) {
			t.Errorf("got %v, want %v", c.Ranges, want)
		}
	}
	f(Claim{RecordsMax: 10}, Range{0, 9, 1})
	f(Claim{RecordsMax: 11}, Range{0, 19, 1})
	f(Claim{RecordsMax: 30, RangeRecords: 15}, Range{0, 19, 1}, Range{20, 29, 1})
	f(Claim{RecordsMax: 11, Strict: true, RangeRecords: 1}, Range{0, 10, 1})
	f(Claim{RecordsMax: 500, Strict: true}, Range{0, 99, 1})
	f(Claim{RecordsMax: 500}, Range{0, 99 + overshootMax, 1})
}

func TestAPoisonRecordIsArchivedAlone(t *testing.T) {
	const poison = 13
	w := newWindow()
	for range 100 {
		c := Claim{Member: "a", RecordsMax: 50}
		fetchFrom(w, noon(), &c, []Batch{{First: 0, Last: 19}, {First: 20, Last: 39}}, 40, 2)
		if slices.ContainsFunc(c.Ranges, func(r Range) bool { return r.First <= poison && poison <= r.Last }) {
			w.ReleaseAll("a", noon())
			continue
		}
		for _, r := range c.Ranges {
			w.Acknowledge(noon(), "a", []Ack{{r.First, r.Last, []int8{Accept}}})
		}
	}
	if w.Counts.Accepted != 39 || w.Counts.Exhausted != 1 {
		t.Errorf("%+v", w.Counts)
	}
}

func TestBadAcknowledgementsChangeNothing(t *testing.T) {
	f := func(want *kerr.Error, first, last model.Offset, types ...int8) {
		t.Helper()
		w := newWindow()
		for _, member := range []string{"a", "b"} {
			fetchFrom(w, noon(), &Claim{Member: member, RecordsMax: 10, Strict: true}, []Batch{{First: 0, Last: 29}}, 30, 1)
		}
		acks := []Ack{{0, 1, []int8{Accept}}, {first, last, types}}
		err := Validate(acks, Renew)
		if err == nil {
			_, err = w.Acknowledge(noon(), "a", acks)
		}
		if got, ok := errors.AsType[*wire.Error](err); !ok || got.Code != wire.CodeOf(want) || w.Locked() != 20 {
			t.Errorf("got %v and %d locked records, want %v", err, w.Locked(), want)
		}
	}
	f(kerr.InvalidRequest, 1, 2, Accept)
	f(kerr.InvalidRequest, 3, 2, Accept)
	f(kerr.InvalidRequest, 2, 2)
	f(kerr.InvalidRequest, 2, 4, Accept, Accept)
	f(kerr.InvalidRequest, 2, 2, -1)
	f(kerr.InvalidRequest, 2, 2, Renew+1)
	f(kerr.InvalidRequest, 2, math.MaxInt64, Accept)
	f(kerr.InvalidRequest, math.MinInt64, math.MaxInt64)
	f(kerr.InvalidRecordState, 2, 10, Accept)
	f(kerr.InvalidRecordState, 2, 2, Renew)
}

func TestConfirmationSurvivesASlowWrite(t *testing.T) {
	w := newWindow()
	for _, at := range []time.Time{noon(), noon().Add(time.Minute)} {
		if w.Confirm(at) {
			t.Fatal("confirmed without a recent write")
		}
		write, _ := w.Unwritten(at.Add(time.Second))
		w.Confirm(at)
		w.Written(write)
		if !w.Confirm(at) || !w.Clean() {
			t.Fatal("one write was not enough")
		}
	}
}
