package explore

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Violation is a broken invariant of replication. Invariants are named as in package sim.
type Violation struct {
	Invariant string
	What      string
}

func (v *Violation) Error() string { return v.Invariant + ": " + v.What }

func violated(invariant, format string, args ...any) *Violation {
	return &Violation{Invariant: invariant, What: fmt.Sprintf(format, args...)}
}

// check checks the invariants after an event at one broker. The other brokers have not changed since their last check.
func (w *world) check(s *state, n model.NodeID, o *outcome) *Violation {
	b := w.broker(s, n)
	if !b.up() {
		return nil
	}
	g := w.histories.get(s.history)
	if o.elected {
		if v := w.checkElected(s, b, &g); v != nil {
			return v
		}
	}
	if o.committed {
		if v := w.checkCommitted(s, b, &g, o.before); v != nil {
			return v
		}
	}
	return checkReads(b, &g)
}

// checkElected checks SingleLeaderPerEpoch and LeaderCompleteness when a broker begins to lead.
func (w *world) checkElected(s *state, b *broker, g *history) *Violation {
	epoch, _ := b.machine.Leads()
	for _, r := range g.epochs {
		if r.epoch == epoch && r.leader != b.node {
			return violated("SingleLeaderPerEpoch", "brokers %d and %d lead epoch %d", r.leader, b.node, epoch)
		}
	}
	for at, c := range g.committed {
		if c.in < epoch && (at >= len(b.log.entries) || b.log.entries[at] != c.entry) {
			return violated("LeaderCompleteness", "broker %d leads epoch %d without record %d, committed at %d in epoch %d",
				b.node, epoch, c.value, at, c.in)
		}
	}
	// Forget the epochs that no running broker is in any more.
	oldest := epoch
	for n := range model.NodeID(brokers) {
		if other := w.broker(s, n); other.up() {
			oldest = min(oldest, other.machine.View().LeaderEpoch)
		}
	}
	g.epochs = slices.DeleteFunc(slices.Clone(g.epochs), func(r leadership) bool { return r.epoch < oldest })
	if !slices.ContainsFunc(g.epochs, func(r leadership) bool { return r.epoch == epoch }) {
		g.epochs = append(g.epochs, leadership{epoch: epoch, leader: b.node})
	}
	s.history = w.putHistory(*g)
	return nil
}

// checkCommitted checks MonotonicHighWatermark, NoAckedLoss, LogMatching and QuorumHoldsHighWatermark when a leader has
// advanced its high watermark.
func (w *world) checkCommitted(s *state, b *broker, g *history, from model.Offset) *Violation {
	epoch, _ := b.machine.Leads()
	to := b.machine.HighWatermark()
	g.epochs = slices.Clone(g.epochs)
	for i := range g.epochs {
		r := &g.epochs[i]
		if r.epoch != epoch {
			continue
		}
		if to < r.highWatermark {
			return violated("MonotonicHighWatermark", "epoch %d: from %d back to %d", epoch, r.highWatermark, to)
		}
		r.highWatermark = to
	}
	g.committed = slices.Clone(g.committed)
	for at := from; at < to; at++ {
		e := b.log.entries[at]
		switch {
		case int(at) >= len(g.committed):
			g.committed = append(g.committed, committedEntry{e, epoch})
		case g.committed[at].entry != e:
			return violated("NoAckedLoss", "broker %d commits record %d at %d in epoch %d, where record %d was acknowledged in epoch %d",
				b.node, e.value, at, epoch, g.committed[at].value, g.committed[at].in)
		}
	}
	s.history = w.putHistory(*g)
	return w.checkQuorum(s, b, to)
}

// checkQuorum checks that a commit quorum of the ISR has the committed records on disk, so that a crash of all brokers
// loses nothing. A broker that has lost data by a fault counts as having them.
func (w *world) checkQuorum(s *state, b *broker, to model.Offset) *Violation {
	view := b.machine.View()
	holders, size := 0, 0
	for i := range view.Members {
		if !view.Members[i].InSync {
			continue
		}
		size++
		m := w.broker(s, view.Members[i].Node)
		if m.lossy || m.log.synced >= to || w.bounds.Relaxed && m.log.EndOffset() >= to {
			holders++
		}
	}
	if need := isr.CommitQuorum(size, view.MinInsync); holders < need {
		return violated("QuorumHoldsHighWatermark", "broker %d commits up to %d, which %d of %d members in sync hold; %d have to",
			b.node, to, holders, size, need)
	}
	return nil
}

// checkReads checks that a replica has only committed records below its high watermark.
func checkReads(b *broker, g *history) *Violation {
	mark := int(b.machine.HighWatermark())
	if mark > len(g.committed) {
		return violated("ReadsBelowHighWatermark", "broker %d lets consumers read up to %d, and %d is committed",
			b.node, mark, len(g.committed))
	}
	for at, e := range b.log.entries[:min(mark, len(b.log.entries))] {
		if e != g.committed[at].entry {
			return violated("LogMatching", "broker %d has record %d of epoch %d at %d, where record %d of epoch %d is committed",
				b.node, e.value, e.epoch, at, g.committed[at].value, g.committed[at].epoch)
		}
	}
	return nil
}
