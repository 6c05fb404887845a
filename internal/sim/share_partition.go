package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/share/inflight"
)

// sharePartition is a partition of the share group while a node leads it: production's window, with
// the steps that package inflight asks of a shell.
type sharePartition struct {
	p         *process
	h         *host
	partition int
	epoch     model.LeaderEpoch

	window *inflight.Window // nil until the stored state is read
	closed bool
	// What is under way.
	reading, writing, posting bool
	// waiting are requests. Each reports whether it has been answered.
	waiting []func() bool
	expiry  alarm
}

// statePatience is how long a node waits for the coordinator of share states.
const statePatience = 500 * time.Millisecond

// askShareState has that coordinator decide something, wherever it is. The answer may be an error.
func (p *process) askShareState(e decision[*sharestate.States], done func(answer any)) {
	to := p.c.leaderAsToldBy(p.node.index, p.c.shareState)
	request(p, to, statePatience, func(dst *process, answer func(any)) { dst.shareStates.decide(e, answer) }, func(answer any, ok bool) {
		if !ok {
			answer = kerr.CoordinatorNotAvailable
		}
		done(answer)
	})
}

// withShares serves a request once the partition's window is there.
func (p *process) withShares(i int, answer func(any), serve func(*sharePartition)) {
	h := p.replicas[i]
	if h == nil || h.shares == nil || h.shares.closed {
		answer(kerr.NotLeaderForPartition)
		return
	}
	s := h.shares
	s.when(answer, func() bool { return s.window != nil }, func() { serve(s) })
	s.settle()
}

// when goes on with a request once it can. The request fails if the node ceases to lead before.
func (s *sharePartition) when(answer func(any), ready func() bool, then func()) {
	try := func() bool {
		switch {
		case s.closed:
			answer(kerr.NotLeaderForPartition)
		case ready():
			then()
		default:
			return false
		}
		return true
	}
	if !try() {
		s.waiting = append(s.waiting, try)
	}
}

// settle does what follows from an event.
func (s *sharePartition) settle() {
	waiting := s.waiting
	s.waiting = nil
	waiting = slices.DeleteFunc(waiting, func(try func() bool) bool { return s.p.dead || try() })
	s.waiting = append(waiting, s.waiting...)
	if s.closed || s.p.dead {
		return
	}
	if s.window == nil {
		s.maybeRead()
		return
	}
	if err := s.window.Check(); err != nil {
		panic(err)
	}
	s.maybeWrite()
	s.maybePost()
	if at, ok := s.window.Deadline(); ok {
		s.p.arm(&s.expiry, at, func() {
			s.window.Expire(s.p.clock())
			s.settle()
		})
	}
}

func (s *sharePartition) close() {
	s.closed = true
	s.settle()
}

// store sends a read or a write, and keeps busy set until the next one may be sent.
func (s *sharePartition) store(busy *bool, e decision[*sharestate.States], done func(sharestate.State)) {
	*busy = true
	s.p.askShareState(e, func(answer any) {
		var pause time.Duration
		switch results, ok := answer.([]sharestate.Result); {
		case ok && results[0].Err == nil:
			done(results[0].State)
		case ok && results[0].Err == kerr.FencedLeaderEpoch:
			s.note("is fenced")
			s.closed = true
		default:
			pause = s.p.c.retryPause()
		}
		s.p.w.schedule(pause, s.p, func() {
			*busy = false
			s.settle()
		})
	})
}

func (s *sharePartition) maybeRead() {
	if s.reading {
		return
	}
	p := s.p
	asked := sharestate.State{Key: sharestate.Key{Topic: p.image.Topics.ByName(p.c.topics[s.partition]).ID}, LeaderEpoch: s.epoch}
	for e := s.epoch; e > 0; {
		var end model.Offset
		if e, end = s.h.log.EpochEnd(e - 1); e != model.NoLeaderEpoch {
			asked.Ends = append(asked.Ends, sharestate.EpochEnd{Epoch: e, End: end})
		}
	}
	s.store(&s.reading, func(m *sharestate.States, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return m.Read(now, w, groupID, []sharestate.State{asked})
	}, func(stored sharestate.State) {
		s.note("goes on from %d with %v", stored.Start, stored.Batches)
		s.window = inflight.New(p.clock(), stored, s.h.log.start, p.c.plan.group.rules)
	})
}

func (s *sharePartition) maybeWrite() {
	if s.writing {
		return
	}
	if write, ok := s.window.Unwritten(s.p.clock()); ok {
		s.store(&s.writing, func(m *sharestate.States, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Write(now, w, groupID, []sharestate.State{write.State})
		}, func(sharestate.State) { s.window.Written(write) })
	}
}

// maybePost writes dead letters. Their topic is the checker: it takes a while, and loses nothing.
func (s *sharePartition) maybePost() {
	p, letters := s.p, s.window.Letters()
	if s.posting || len(letters) == 0 {
		return
	}
	s.posting = true
	p.w.schedule(p.w.skewed(0, 300*time.Millisecond), p, func() {
		s.posting = false
		s.note("has written dead letters %v", letters)
		p.c.checkers.Deliveries.posted(p.c.checkers, s.partition, letters)
		s.window.Archive(letters)
		s.settle()
	})
}

// fetch answers with the ranges that the claim has acquired. It does not wait for records.
func (s *sharePartition) fetch(claim inflight.Claim, answer func(any)) {
	p, arrived, at := s.p, s.p.w.now, s.p.clock()
	s.window.LogStartsAt(s.h.log.start)
	next := func() (model.Offset, bool) {
		first, _, ok := s.window.Next(&claim)
		return first, ok && first >= s.h.log.start && first < s.h.machine.HighWatermark()
	}
	s.when(answer, func() bool {
		_, ok := next()
		return !ok || s.window.Confirm(at)
	}, func() {
		if first, ok := next(); ok {
			read, ok := p.fetch(s.partition, s.h.log.batches[s.h.log.at(first+1)-1].BaseOffset())
			if !ok {
				answer(kerr.NotLeaderForPartition)
				return
			}
			var batches []inflight.Batch
			for _, b := range read {
				batches = append(batches, inflight.Batch{First: b.BaseOffset(), Last: b.LastOffset()})
			}
			s.window.Acquire(p.clock(), &claim, first, read[len(read)-1].NextOffset(), batches)
			s.note("gives %s %v", claim.Member, claim.Ranges)
			p.c.checkers.Deliveries.delivered(p.c.checkers, s, &claim, arrived)
		}
		answer(claim.Ranges)
	})
}

// acknowledge answers whether the acknowledgements are taken, once they are stored.
func (s *sharePartition) acknowledge(member string, acks []inflight.Ack, answer func(any)) {
	p := s.p
	ticket, err := s.window.Acknowledge(p.clock(), member, acks)
	if err != nil {
		answer(false)
		return
	}
	s.note("takes %v of %s", acks, member)
	p.c.checkers.Deliveries.taken(s, member, acks)
	p.c.ambush(onAcknowledged, p.node, s.partition)
	rivalled := func() bool { return p.clock().Before(s.window.Unrivalled()) }
	if rivalled() {
		p.w.schedule(p.until(s.window.Unrivalled()), p, s.settle)
	}
	s.when(answer, func() bool { return s.window.Committed(ticket) && !rivalled() }, func() {
		p.c.checkers.Deliveries.answered(p.c.checkers, s, acks)
		answer(true)
	})
}

// endSession releases what a member holds.
func (s *sharePartition) endSession(member string, answer func(any)) {
	s.note("ends the session of %s", member)
	s.window.ReleaseAll(member)
	s.p.c.checkers.Deliveries.sessionEnded(s, member)
	answer(true)
}

func (s *sharePartition) note(format string, args ...any) {
	s.p.w.note(s.p.node.index, fmt.Sprintf("share partition %d: ", s.partition)+fmt.Sprintf(format, args...))
}
