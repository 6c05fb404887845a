package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
)

// sharePartition is a share group's partition while a node leads it. It drives the production inflight.Window as
// package share does.
type sharePartition struct {
	p         *process
	h         *hostedReplica
	partition int
	epoch     model.LeaderEpoch

	window *inflight.Window // nil until the stored state is read
	closed bool
	// Which operations are in progress.
	reading, writing, writingDeadLetters bool
	// waiting has the blocked requests. Each retries, and reports whether it is finished.
	waiting []func() bool
	expiry  alarm
}

// shareStateTimeout is how long a node waits for the share coordinator.
const shareStateTimeout = 500 * time.Millisecond

// askShareState sends an event to the share coordinator, on whichever node. The answer may be an error.
func (p *process) askShareState(e decision[*sharestate.States], done func(answer any)) {
	to := p.c.leaderKnownTo(p.node.index, p.c.shareState)
	request(p, to, shareStateTimeout, func(dst *process, answer func(any)) { dst.shareStates.decide(e, answer) },
		func(answer any, ok bool) {
			if !ok {
				answer = kerr.CoordinatorNotAvailable
			}
			done(answer)
		})
}

// withShares serves a request once the share partition has loaded its state.
func (p *process) withShares(i int, answer func(any), serve func(*sharePartition)) {
	h := p.replicas[i]
	if h == nil || h.shares == nil || h.shares.closed {
		answer(kerr.NotLeaderForPartition)
		return
	}
	s := h.shares
	s.when(answer, func() bool { return s.window != nil }, func() { serve(s) })
	s.advance()
}

// when calls then as soon as ready is true. The request fails if the node loses the leadership first.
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

// advance retries the blocked requests and starts any read, write or timer that is due. It is called after each event.
func (s *sharePartition) advance() {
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
	s.maybeWriteDeadLetters()
	if at, ok := s.window.Deadline(); ok {
		s.p.arm(&s.expiry, at, func() {
			s.window.Expire(s.p.clock())
			s.advance()
		})
	}
}

func (s *sharePartition) close() {
	s.closed = true
	s.advance()
}

// store sends a read or a write to the share coordinator, and keeps busy set until the next one may be sent.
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
			s.advance()
		})
	})
}

func (s *sharePartition) maybeRead() {
	if s.reading {
		return
	}
	p := s.p
	asked := sharestate.State{Topic: p.image.Topics.ByName(p.c.topics[s.partition]).ID, LeaderEpoch: s.epoch}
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

// maybeWriteDeadLetters writes pending dead letters. The checker stands in for their topic: it is slow but never fails.
func (s *sharePartition) maybeWriteDeadLetters() {
	p, letters := s.p, s.window.Letters()
	if s.writingDeadLetters || len(letters) == 0 {
		return
	}
	s.writingDeadLetters = true
	p.w.schedule(p.w.skewed(0, 300*time.Millisecond), p, func() {
		s.writingDeadLetters = false
		s.note("has written dead letters %v", letters)
		p.c.checkers.Deliveries.deadLettered(p.c.checkers, s.partition, letters)
		s.window.Archive(letters)
		s.advance()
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

// acknowledge applies acknowledgements. It answers false if they are refused, and true once they are stored.
func (s *sharePartition) acknowledge(member string, acks []inflight.Ack, answer func(any)) {
	p := s.p
	ticket, err := s.window.Acknowledge(p.clock(), member, acks)
	if err != nil {
		answer(false)
		return
	}
	s.note("takes %v of %s", acks, member)
	p.c.checkers.Deliveries.acknowledged(s, member, acks)
	p.c.ambush(onAcknowledged, p.node, s.partition)
	acksHeld := func() bool { return p.clock().Before(s.window.HoldAcksUntil()) }
	if acksHeld() {
		p.w.schedule(p.until(s.window.HoldAcksUntil()), p, s.advance)
	}
	s.when(answer, func() bool { return s.window.Committed(ticket) && !acksHeld() }, func() {
		p.c.checkers.Deliveries.confirmed(p.c.checkers, s, acks)
		answer(true)
	})
}

// endSession releases what a member holds.
func (s *sharePartition) endSession(member string, answer func(any)) {
	s.note("ends the session of %s", member)
	s.window.ReleaseAll(member, time.Time{})
	s.p.c.checkers.Deliveries.sessionEnded(s, member)
	answer(true)
}

func (s *sharePartition) note(format string, args ...any) {
	s.p.w.note(s.p.node.index, fmt.Sprintf("share partition %d: ", s.partition)+fmt.Sprintf(format, args...))
}
