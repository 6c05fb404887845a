package explore

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// No invariant is violated in the first 10,000 states of three variants of the default bounds. The command goes
// further.
func TestNoInvariantIsViolated(t *testing.T) {
	strict := Small()
	strict.States = 10_000
	relaxed := strict
	relaxed.Relaxed, relaxed.MinInsync = true, 1
	crowded := strict
	crowded.InFlight, crowded.MinInsync, crowded.Delays, crowded.Rounds = 3, 3, 4, 0
	for _, b := range []Bounds{strict, relaxed, crowded} {
		r := Search(t.Context(), b, func(Result) {})
		if r.Violation != nil {
			t.Errorf("%+v: %v", b, r.Violation)
			for _, line := range r.Trace {
				t.Log(line)
			}
		}
		if r.States < b.States || r.Committed == 0 {
			t.Errorf("%+v: %d states with up to %d records committed, stopped by %s", b, r.States, r.Committed, r.Stopped)
		}
	}
}

// A search ends when it has visited all states, and is deterministic.
func TestASmallSpaceIsSearchedToItsEnd(t *testing.T) {
	b := Bounds{Records: 1, Crashes: 1, Losses: 1, Elections: 1, Changes: 1, InFlight: 1, MinInsync: 2, States: 1_000_000, Bytes: 1 << 30}
	first := Search(t.Context(), b, func(Result) {})
	again := Search(t.Context(), b, func(Result) {})
	if first.Violation != nil || !first.Complete || first.States < 250 {
		t.Errorf("%+v", first)
	}
	if first.States != again.States || first.Depth != again.Depth || first.Locals != again.Locals {
		t.Errorf("%+v, and then %+v", first, again)
	}
}

// A leader that its followers back has no successor, in all states of two rounds, a fencing, a restart and a change of the ISR.
func TestBackingIsSearchedToItsEnd(t *testing.T) {
	b := Bounds{Rounds: 2, Crashes: 1, Elections: 1, Changes: 1, Delays: 1, InFlight: 1, MinInsync: 1, States: 1_000_000, Bytes: 1 << 30}
	if r := Search(t.Context(), b, func(Result) {}); r.Violation != nil || !r.Complete {
		t.Errorf("%+v", r)
	}
}

// Raising any one bound adds states.
func TestRaisingABoundAddsStates(t *testing.T) {
	b := Bounds{Records: 1, Crashes: 1, InFlight: 1, MinInsync: 2, States: 100_000, Bytes: 1 << 30}
	plain := Search(t.Context(), b, func(Result) {}).States
	for name, more := range map[string]func(*Bounds){
		"records":   func(b *Bounds) { b.Records++ },
		"crashes":   func(b *Bounds) { b.Crashes++ },
		"losses":    func(b *Bounds) { b.Losses++ },
		"elections": func(b *Bounds) { b.Elections++ },
		"changes":   func(b *Bounds) { b.Changes++ },
		"configs":   func(b *Bounds) { b.Configs++ },
		"delays":    func(b *Bounds) { b.Delays++ },
		"breaks":    func(b *Bounds) { b.Breaks++ },
		"rounds":    func(b *Bounds) { b.Rounds++ },
	} {
		with := b
		more(&with)
		if got := Search(t.Context(), with, func(Result) {}).States; got <= plain {
			t.Errorf("one more of %s: %d states, %d without", name, got, plain)
		}
	}
}

func TestASetOfHashesHoldsWhatWasPutIn(t *testing.T) {
	s := newSeen()
	for h := uint64(1); h < 200_000; h++ {
		if !s.add(h * 0x9e3779b97f4a7c15) {
			t.Fatalf("%d was in it", h)
		}
	}
	for h := uint64(1); h < 200_000; h++ {
		if s.add(h * 0x9e3779b97f4a7c15) {
			t.Fatalf("%d was lost", h)
		}
	}
}

// Every lane has its own bit.
func TestLanesAreDistinct(t *testing.T) {
	var all []lanes
	for k := laneDisk; k <= laneUnfence; k++ {
		for n := range brokers {
			for peer := range brokers {
				l := lane(k, model.NodeID(n), model.NodeID(peer))
				pair := k == laneNetwork || k == lanePush
				if peer > 0 && !pair || n > 0 && k == laneElection {
					continue
				}
				if l == 0 || slices.Contains(all, l) {
					t.Errorf("lane %d of %d and %d is another's", k, n, peer)
				}
				all = append(all, l)
			}
		}
	}
}
