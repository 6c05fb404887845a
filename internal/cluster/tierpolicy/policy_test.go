package tierpolicy

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

const now = 10_500 // in the interval from 10,000 to 11,000

// Each case changes a log whose offsets [0, 100) were copied in this interval, and in which ten records wait.
func TestDecide(t *testing.T) {
	f := func(name string, change func(*Settings, *Log, *model.RemoteLog), want Plan) {
		t.Helper()
		s := Settings{Copy: true, Interval: time.Second, ObjectBytes: 100}
		remote := model.RemoteLog{Generation: 1, Manifest: "m", End: 100, Bytes: 1000, Oldest: model.RemoteObject{End: 10}, Written: 10_000}
		l := Log{Remote: &remote, Stable: 110, WaitingBytes: 99, CopiedBytes: 1000}
		change(&s, &l, &remote)
		p := Decide(&s, &l, now)
		got := Plan{Action: p.Action, Again: p.Again}
		if p.Action == Extend || p.Action == Rewrite {
			got.From, got.To, got.Trim = p.From, p.To, p.Trim && remote.Start < l.Start
		}
		if got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
	type s = *Settings
	type r = *model.RemoteLog
	extend := func(to model.Offset) Plan { return Plan{Action: Extend, From: 100, To: to} }
	later, rewrite := Plan{Again: 11_000}, Plan{Action: Rewrite, To: 110}
	compact := func(s s, r r) { s.Compact, r.Compacted = true, true }

	f("little waits", func(s, *Log, r) {}, later)
	f("nothing waits", func(_ s, l *Log, r r) { l.Stable, l.WaitingBytes, r.Written = 100, 0, 0 }, Plan{})
	f("an object waits", func(_ s, l *Log, _ r) { l.WaitingBytes = 100 }, extend(110))
	f("a segment is sealed", func(_ s, l *Log, _ r) { l.Sealed = 105 }, extend(105))
	f("a new interval", func(_ s, _ *Log, r r) { r.Written = 9_999 }, extend(110))
	f("a clock was ahead", func(_ s, _ *Log, r r) { r.Written = 99_000 }, extend(110))
	f("due beyond an open transaction", func(_ s, l *Log, _ r) { l.Due = 200 }, extend(110))
	f("delayed", func(s s, l *Log, r r) { s.Delayed, l.WaitingBytes, l.Sealed, r.Written = true, 500, 105, 0 }, Plan{})
	f("delayed and due", func(s s, l *Log, _ r) { s.Delayed, l.Due = true, 105 }, extend(105))
	f("disabled", func(s s, l *Log, r r) { s.Copy, l.WaitingBytes, r.Written = false, 500, 0 }, Plan{})
	f("a new leader", func(_ s, l *Log, r r) { l.Stable, r.Written = 90, 0 }, Plan{})

	f("an object is deleted", func(_ s, l *Log, _ r) { l.Start = 10 }, extend(100))
	f("a part is deleted", func(_ s, l *Log, _ r) { l.Start, l.Stable = 5, 100 }, later)
	f("and trimmed", func(s s, l *Log, r r) { s.Copy, l.Start, r.Written = false, 5, 0 }, Plan{Action: Extend, From: 100, To: 100, Trim: true})
	f("all is deleted", func(_ s, l *Log, _ r) { l.Start = 100 }, Plan{Action: Drop})
	f("switched off", func(s s, _ *Log, _ r) { s.Copy, s.Discard = false, true }, Plan{Action: Drop})
	f("an upload was abandoned", func(_ s, l *Log, _ r) { l.Uploaded = true }, Plan{Action: Amend})
	f("the manifest is lost", func(_ s, l *Log, _ r) { l.Unreadable = true }, rewrite)
	f("with remote records", func(_ s, l *Log, _ r) { l.Unreadable, l.LocalStart = true, 50 }, later)
	f("only the log has its start", func(_ s, l *Log, r r) { *r, l.LocalStart = model.RemoteLog{}, 5 }, Plan{Action: CommitStart})

	f("newly compacted", func(s s, _ *Log, _ r) { s.Compact = true }, Plan{Action: Amend})
	f("compacted, but evicted", func(s s, l *Log, _ r) { s.Compact, l.LocalStart, l.RemovedTo = true, 50, 105 }, later)
	f("a copied tombstone is gone", func(s s, l *Log, r r) { compact(s, r); l.RemovedTo, l.CopiedBytes = 100, 900 }, later)
	f("for an interval", func(s s, l *Log, r r) { compact(s, r); l.CopiedBytes, r.Written = 900, 0 }, rewrite)
	f("while disabled", func(s s, l *Log, r r) { compact(s, r); s.Copy, l.CopiedBytes = false, 1 }, Plan{Action: Rewrite, To: 100})
	f("much is cleaned", func(s s, l *Log, r r) { compact(s, r); l.CopiedBytes = 400 }, rewrite)
	f("a later tombstone is gone", func(s s, l *Log, r r) { compact(s, r); l.RemovedTo = 101 }, rewrite)
	f("beyond what is known", func(s s, l *Log, r r) { compact(s, r); l.RemovedTo, l.Sealed = 111, 105 }, Plan{})
	f("no longer compacted", func(_ s, l *Log, r r) { r.Compacted, l.CopiedBytes = true, 900 }, rewrite)
	f("records are lost", func(s s, l *Log, r r) { compact(s, r); l.Diverged = true }, Plan{Action: Drop})
}

func TestNextHasTheEpochsOfItsRecords(t *testing.T) {
	epochs := func(pairs ...int) (all []model.EpochStart) {
		for pair := range slices.Chunk(pairs, 2) {
			all = append(all, model.EpochStart{Epoch: model.LeaderEpoch(pair[0]), Start: model.Offset(pair[1])})
		}
		return all
	}
	current := model.RemoteLog{Generation: 4, Manifest: "m", End: 100, Epochs: epochs(0, 0, 1, 10, 2, 50)}
	p := Plan{Action: Extend, From: 100}
	got := p.Next(&current, model.RemoteLog{Manifest: "n", Start: 20, End: 150}, epochs(2, 80, 3, 120, 5, 150))
	if want := (model.RemoteLog{Generation: 5, Manifest: "n", Start: 20, End: 150, Epochs: epochs(1, 20, 2, 50, 3, 120)}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// tiers has four objects up to offset 40, and segments from 25 to 60. A record has one byte, and its offset as its time.
func tiers() (*Tiers, []model.RemoteObject) {
	var objects []model.RemoteObject
	for end := model.Offset(10); end <= 40; end += 10 {
		objects = append(objects, model.RemoteObject{End: end, Bytes: 10, MaxTimestamp: model.Timestamp(end - 1)})
	}
	return &Tiers{
		Remote:     &model.RemoteLog{Manifest: "m", End: 40, LocalStart: 25, Bytes: 40, MaxTimestamp: 39, Oldest: objects[0]},
		LocalStart: 25, Committed: 55, UncopiedBytes: 20,
		Segments: []Span{{End: 35, Bytes: 10, Newest: 34}, {End: 50, Bytes: 15, Newest: 49}, {End: 60, Bytes: 10, Newest: 59}},
	}, objects
}

func TestRetentionStart(t *testing.T) {
	f := func(limit Limit, want, wantWithoutStore model.Offset) {
		t.Helper()
		log, objects := tiers()
		got, without := RetentionStart(limit, log, slices.Values(objects), 100), RetentionStart(limit, log, nil, 100)
		if got != want || without != wantWithoutStore {
			t.Errorf("%+v: %d, and %d without the store; want %d and %d", limit, got, without, want, wantWithoutStore)
		}
	}
	f(Limit{-1, -1}, 0, 0)
	f(Limit{math.MaxInt64, math.MaxInt64}, 0, 0)
	f(Limit{51, -1}, 0, 0)
	f(Limit{50, -1}, 10, 10)
	f(Limit{30, -1}, 30, 10)
	f(Limit{25, -1}, 35, 35)
	f(Limit{20, -1}, 40, 40)
	f(Limit{0, -1}, 50, 50)
	f(Limit{-1, 91 * time.Millisecond}, 0, 0)
	f(Limit{-1, 65 * time.Millisecond}, 30, 10)
	f(Limit{-1, 0}, 50, 50)
}

// An object that has not expired keeps all that follow it, as in a log on disk.
func TestRetentionStopsAtANewerObject(t *testing.T) {
	log, objects := tiers()
	objects[1].MaxTimestamp, log.Remote.MaxTimestamp = math.MaxInt64, math.MaxInt64
	if got := RetentionStart(Limit{-1, 0}, log, slices.Values(objects), 100); got != 10 {
		t.Errorf("the log starts at %d", got)
	}
}

func TestLocalStart(t *testing.T) {
	f := func(s Settings, wantStart, wantDue model.Offset) {
		t.Helper()
		log, _ := tiers()
		s.Total = Limit{-1, -1}
		if start, due := LocalStart(&s, log, 100); start != wantStart || due != wantDue {
			t.Errorf("%+v: start %d and due %d, want %d and %d", s, start, due, wantStart, wantDue)
		}
	}
	f(Settings{Copy: true, Local: Limit{26, -1}}, 25, 0)
	f(Settings{Copy: true, Local: Limit{25, -1}}, 35, 35)
	f(Settings{Copy: true, Local: Limit{-1, 0}}, 35, 50)
	f(Settings{Copy: true, Local: Limit{-1, -1}, Delayed: true, Lag: Limit{10, -1}}, 25, 50)
	f(Settings{Copy: true, Compact: true}, 25, 0)
	f(Settings{}, 25, 0)
}
