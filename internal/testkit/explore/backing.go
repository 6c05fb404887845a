package explore

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// leaseLength is how long a promise lasts. It never runs out by itself: that is an explicit event.
const leaseLength = time.Hour

// roundKind says what has happened between a leader and a broker that may back it.
type roundKind uint8

const (
	answered   roundKind = iota // the leader has asked, and got the answer
	unanswered                  // it has asked, and the answer was lost
	released                    // it has returned the broker's promises
	restarted                   // the broker has started, and forgotten all of that
)

// round is one such event, less than a lease ago. version is the metadata of the broker that was asked.
type round struct {
	kind           roundKind
	leader, backer model.NodeID
	brokerEpoch    model.BrokerEpoch // of the leader
	version        ref
}

// backing is the state of backing on all brokers (ADR 51). It follows from the rounds, oldest first. Time passes by dropping the oldest.
type backing struct {
	rounds   []round
	leaders  [brokers]replica.Backing
	promises [brokers]replica.Promises
}

// putBacking runs the rounds through the production state machines, and interns the result.
func (w *world) putBacking(rounds []round) ref {
	for len(rounds) > 0 && rounds[0].kind == restarted {
		rounds = rounds[1:] // there was nothing to forget
	}
	var key []byte
	for _, r := range rounds {
		key = append(key, byte(r.kind), byte(r.leader), byte(r.backer), byte(r.brokerEpoch))
		key = binary.LittleEndian.AppendUint32(key, r.version)
	}
	if known, ok := w.backings.refs[string(key)]; ok {
		return known
	}
	b := &backing{rounds: slices.Clip(rounds)}
	start := func(n model.NodeID, at time.Time) {
		b.leaders[n], b.promises[n] = replica.NewBacking(leaseLength), replica.NewPromises(n, at, leaseLength)
	}
	for n := range model.NodeID(brokers) {
		start(n, now().Add(-leaseLength))
	}
	for _, r := range rounds {
		if r.kind == restarted {
			start(r.backer, now())
			continue
		}
		leader := &b.leaders[r.leader]
		ask := leader.Ask
		if r.kind == released {
			ask = leader.Release
		}
		request := ask(r.backer, r.brokerEpoch)
		answer := b.promises[r.backer].Give(r.leader, request, w.meta.versions.get(r.version).image, now())
		if r.kind == answered {
			leader.Answered(r.backer, request, now(), answer)
		}
	}
	return w.backings.put(key, b)
}

// eventsBacking appends the rounds that leaders may begin, and the end of the oldest round's promise.
func (w *world) eventsBacking(s *state, to []event) []event {
	rounds := w.backings.get(s.backing).rounds
	if len(rounds) > 0 {
		to = append(to, event{kind: expires})
	}
	for n := range model.NodeID(brokers) {
		if b := w.broker(s, n); !b.leads() || int(s.spent.rounds) >= w.bounds.Rounds {
			continue
		}
		for peer := range model.NodeID(brokers) {
			if peer == n || !w.broker(s, peer).up() {
				continue
			}
			last := answered // the other kinds matter only after an earlier round
			if slices.ContainsFunc(rounds, func(r round) bool { return r.leader == n && r.backer == peer }) {
				last = released
			}
			for kind := range last + 1 {
				to = append(to, event{kind: asksBacking, node: uint8(n), what: brokerEvent{peer: uint8(peer)}, arg: uint32(kind)})
			}
		}
	}
	return to
}

// addRound appends a round to the state.
func (w *world) addRound(s *state, kind roundKind, leader, backer model.NodeID) {
	r := round{kind: kind, backer: backer}
	if kind != restarted {
		r.leader, r.brokerEpoch, r.version = leader, w.broker(s, leader).epoch, w.appliedBy(s, backer)
		s.spent.rounds++
	}
	s.backing = w.putBacking(append(w.backings.get(s.backing).rounds, r))
}

// appliedBy returns the version of the metadata that a broker has applied, or the newest if it is down.
func (w *world) appliedBy(s *state, n model.NodeID) ref {
	if s.applied[n] == down {
		return w.newest(s)
	}
	return w.logs.get(s.log)[s.applied[n]]
}

// holdsAnswer reports whether a promise keeps a broker from answering in the current election.
func (w *world) holdsAnswer(s *state, n model.NodeID) bool {
	election := leadershipIn(w.meta.versions.get(w.newest(s)).partition.LeaderEpoch)
	return w.backings.get(s.backing).promises[n].HeldUntil(election, w.meta.versions.get(w.appliedBy(s, n)).image).After(now())
}

func leadershipIn(epoch model.LeaderEpoch) replica.Leadership {
	return replica.Leadership{Topic: model.UUID{7}, Epoch: epoch}
}

// checkBacked checks BackedLeaderIsNewest: no broker leads in a later epoch than one that may serve without the controller.
func (w *world) checkBacked(s *state) *Violation {
	newest := model.NoLeaderEpoch
	for n := range model.NodeID(brokers) {
		if b := w.broker(s, n); b.leads() {
			newest = max(newest, b.machine.View().LeaderEpoch)
		}
	}
	for n := range model.NodeID(brokers) {
		b, backing := w.broker(s, n), &w.backings.get(s.backing).leaders[n]
		if !b.leads() || b.machine.View().LeaderEpoch == newest {
			continue
		}
		until := b.machine.BackedUntil(func(node model.NodeID, epoch model.LeaderEpoch) time.Time {
			if node == n {
				return now().Add(leaseLength) // it may be in touch with a broker outside the model
			}
			return backing.Until(node, leadershipIn(epoch))
		})
		if until.After(now()) {
			return violated("BackedLeaderIsNewest", "broker %d is backed in epoch %d, and another leads in epoch %d",
				n, b.machine.View().LeaderEpoch, newest)
		}
	}
	return nil
}

func describeRound(e event) string {
	what := [...]string{
		answered: "asks %d to back it", unanswered: "asks %d to back it, and the answer is lost", released: "returns the promises of %d",
	}
	return fmt.Sprintf("broker %d "+what[e.arg], e.node, e.what.peer)
}
