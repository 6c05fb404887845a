package controller

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/timeout"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// When a node counts as dead
//
// Each node sends the active controller heartbeats. If they stay away for broker.session.timeout.ms, the controller fences the node:
// it commits a record that takes the node's leaderships away, which opens the elections (elections.go). If the node's connection
// closes, and a probe finds that nothing listens at its address, the controller does that at once.
//
// The node may only be cut off, and still think that it leads. So it serves clients only while it holds a lease, which the answer
// to each heartbeat renews. The lease is shorter than the session, and counts from when the heartbeat was sent, so a silent node's lease
// ends before a successor is elected. That keeps consumers and acks=1 from a stale leader. The controller does not wait for the lease of
// a process that is gone, nor for that of a node whose disk hangs, which it tells in the answer to a heartbeat. No committed record
// depends on leases, or on any clock: the replicas that have answered an election refuse the old leader's records.
//
// A leader that hears no controller goes on while its followers back it (replica/backing.go). The controller need not know that: those
// followers hold their answers in an election back until the leader has stopped.

// brokerSession is what the Supervisor knows about a registered broker in addition to its registration.
//
//	                  session timeout, or its process is gone
//	registered ─▶ ┌────────┐ ◀────────────────────────────────── ┌──────────┐
//	              │ fenced │ ──────────────────────────────────▶ │ unfenced │
//	              └────────┘  a heartbeat from a broker that has └──────────┘
//	                          learned that it was fenced
//
// Only an unfenced broker may lead. The metadata says which state holds. A heartbeat with Leave begins a clean shutdown: the
// broker stays unfenced, and hands its partitions over (meta.Broker.Leaving).
type brokerSession struct {
	epoch  model.BrokerEpoch
	fenced bool
	// fencedIn is the index of an image in which the broker is fenced. It is unfenced only once it has applied that: in an earlier
	// image it still leads partitions that have other leaders by now, and a lease would let it serve them.
	fencedIn uint64
	leaving  bool // it shuts down
	fitness  fitnessSession
	yield    yieldSession
	// timeout is how long the broker may be silent (sessionOf).
	timeout time.Duration
	// heard is when the last heartbeat arrived, and silence the session timeout from then on. Only hear sets them.
	heard    time.Time
	silence  timeout.Timeout
	listened time.Time // when it has last answered a probe
	// When each kind of command or probe was issued, if it has not taken effect yet; otherwise zero.
	fencing, unfencing, leave, probing time.Time
}

// Heartbeat is what a broker sends to the active controller several times per session.
type Heartbeat struct {
	Node        model.NodeID
	BrokerEpoch model.BrokerEpoch
	// Applied is the index up to which the broker has applied the metadata log, including opening logs and taking roles.
	Applied uint64
	// Session is the broker's broker.session.timeout.ms, or 0. The broker's heartbeats and its lease follow that value, so the
	// controller waits at least that long, also before the broker can declare its settings (meta.Version7).
	Session time.Duration `json:",omitzero"`
	// Leave requests a controlled shutdown.
	Leave bool
	// First is set if the broker has neither a lease nor backing, and serves nothing until it gets an answer.
	First bool
	// Disk is the health of the broker's worst disk. It may be nil.
	Disk *health.Report `json:",omitempty"`
	// Yielding repeats the Yield of the last answer, which may have come from another controller.
	Yielding bool `json:",omitzero"`
	// Fitness is the broker's report. It may be nil.
	Fitness *Fitness `json:",omitempty"`
}

// HeartbeatAnswer is the response to a Heartbeat.
type HeartbeatAnswer struct {
	// Known is false if the registration is not the current one: the broker must register again, or has been replaced.
	Known bool
	// Removed is set if the broker has been unregistered.
	Removed bool `json:",omitempty"`
	// Fenced is set if the broker must not lead anything, whatever its image says.
	Fenced bool
	// MayStop is set once the broker no longer leads any partition that another broker could lead.
	MayStop bool
	// Yield is set while the broker's disk keeps it from leading partitions that others can lead.
	Yield bool `json:",omitzero"`
	// Hung is set if the broker is fenced because its disk hangs or it applies no metadata. It may never learn of its successors.
	Hung bool `json:",omitzero"`
	// MustApply is an index that the broker has to apply before it answers reads: it may no longer lead what its image says.
	MustApply uint64 `json:",omitzero"`
	// Compare asks the broker to probe its idle disks, because some broker's disk is in trouble.
	Compare bool `json:",omitzero"`
	// CheckPeers asks the broker to find out which others it reaches, because some broker has missed messages.
	CheckPeers bool `json:",omitzero"`
	// Verdict answers Heartbeat.Fitness; nil if that is.
	Verdict *Verdict `json:",omitempty"`
}

// hear begins a broker's session anew.
func (s *Supervisor) hear(w *brokerSession, at time.Time) {
	w.heard, w.silence = at, timeout.Start(at, w.timeout)
}

// CutOff reports whether there are dedicated controllers, and no broker was heard for half a session. Then it is rather the controller
// that is cut off, and the brokers go on without it.
func (s *Supervisor) CutOff(now time.Time) (dedicated bool) {
	for node, w := range s.brokers {
		if s.image.Brokers.ByID(node).ControllerOnly() {
			dedicated = true
		} else if now.Sub(w.heard) < w.timeout/2 {
			return false
		}
	}
	return dedicated
}

// excuseSilence begins all brokers' session timeouts anew while the controller is cut off. Fencing could elect nobody. And the brokers
// may still receive the metadata, as when a firewall closes only the controller's port, and would stop serving.
func (s *Supervisor) excuseSilence(now time.Time) {
	if !s.CutOff(now) {
		return
	}
	for node, w := range s.brokers {
		if !s.image.Brokers.ByID(node).ControllerOnly() {
			w.silence = timeout.Start(now, w.timeout)
		}
	}
}

// HeartbeatArrived renews a broker's session before the quorum has confirmed the controller. If the confirmation is slow, the
// broker gives up on the heartbeat, and a controller that stalls would then fence every broker. This grants no lease.
func (s *Supervisor) HeartbeatArrived(now time.Time, h Heartbeat) {
	if w := s.brokers[h.Node]; w != nil && w.epoch == h.BrokerEpoch && now.After(w.heard) {
		s.excuseSilence(now) // the first heartbeat after a cut gives the other brokers a whole session for theirs
		w.timeout = s.sessionOf(h.Node, h.Session)
		s.hear(w, now)
	}
}

// Heartbeat handles a broker's heartbeat. The session is renewed from the time the heartbeat arrived, not from now:
// confirming that this node is still the active controller can take another heartbeat interval, which would delay the
// failover of a broker that has fallen silent.
func (s *Supervisor) Heartbeat(arrived, now time.Time, h Heartbeat) HeartbeatAnswer {
	switch StandingOf(s.image, h.Node, h.BrokerEpoch) {
	case Undecided:
		return HeartbeatAnswer{Known: true, Fenced: true}
	case Removed:
		return HeartbeatAnswer{Removed: true}
	case Replaced:
		return HeartbeatAnswer{}
	case Registered:
	}
	b, w := s.image.Brokers.ByID(h.Node), s.brokers[h.Node]
	w.timeout = s.sessionOf(h.Node, h.Session)
	if h.Yielding && w.fitness.disk == nil { // an earlier controller may have deposed it
		w.yield.deposedIn, w.yield.owed, w.yield.returnUntil = s.image.Index, true, now.Add(s.timing.Prefer)
	}
	verdict := s.judge(now, &h, w)
	answer := HeartbeatAnswer{Known: true, Fenced: b.Fenced, Yield: w.fitness.slowDisk, Hung: s.mustBeFenced(now, h.Node, w)}
	answer.Compare, answer.CheckPeers = s.wantedChecks(now)
	if h.Fitness != nil {
		answer.Verdict = &verdict
	}
	if answer.Hung {
		w.yield.noteYield(now) // also if it has been fenced as silent before
		if !b.Fenced {
			s.fence(now, h.Node, w)
		}
	}
	if !w.fencing.IsZero() {
		// The broker is being fenced. A renewed lease could outlast the fencing, so it must stop serving now.
		answer.Fenced = true
		return answer
	}
	if arrived.After(w.heard) {
		s.hear(w, arrived)
	}
	if h.Leave {
		answer.MayStop = s.leave(now, b, w)
		return answer
	}
	if !w.fenced {
		s.yieldLeaders(now, h.Node, w)
		s.returnLeaders(now, h.Node, &w.yield)
	}
	answer.MustApply = s.mustApply(now, &h, &w.yield)
	if b.Fenced && !answer.Hung && h.Applied >= w.fencedIn && s.due(now, w.unfencing) {
		w.unfencing = now
		s.commands = append(s.commands, UnfenceBroker{Node: b.ID, Epoch: b.Epoch})
	}
	return answer
}

// leave moves a broker's leaderships to other brokers, and reports whether all that can move have moved.
func (s *Supervisor) leave(now time.Time, b *meta.Broker, w *brokerSession) (done bool) {
	if b.Fenced {
		return true
	}
	leads := hasTransferableLeaderships(s.image, b.ID)
	if !leads && b.Leaving {
		return !s.awaitsSuccessor(b.ID)
	}
	if s.due(now, w.leave) {
		w.leave = now
		s.commands = append(s.commands, LeaveBroker{Node: b.ID, Epoch: b.Epoch})
	}
	return false
}

// ConnectionLost requests a probe of a broker. A closed connection does not prove that the broker is dead, but waiting
// for the session timeout would be slow.
func (s *Supervisor) ConnectionLost(now time.Time, node model.NodeID) {
	if w := s.brokers[node]; w != nil && !w.fenced {
		s.probe(now, node, w)
	}
}

func (s *Supervisor) probe(now time.Time, node model.NodeID, w *brokerSession) {
	if s.due(now, w.probing) {
		w.probing = now
		s.probes = append(s.probes, node)
	}
}

// ProbeRefused fences a broker because nothing listens at its registered address. A probe of an outdated registration
// is ignored.
func (s *Supervisor) ProbeRefused(now time.Time, node model.NodeID, epoch model.BrokerEpoch) {
	w := s.brokers[node]
	if w == nil || w.epoch != epoch {
		return
	}
	w.probing = time.Time{}
	if !w.fenced {
		s.fence(now, node, w)
	}
}

// ProbeAnswered notes that something listens at a broker's address. That does not renew its session, since the kernel
// accepts connections for a hung process.
func (s *Supervisor) ProbeAnswered(now time.Time, node model.NodeID) {
	if w := s.brokers[node]; w != nil {
		w.probing, w.listened = time.Time{}, now
	}
}

// checkAt returns when Tick has to check whether an unfenced broker is to be fenced.
func (s *Supervisor) checkAt(w *brokerSession) time.Time {
	if !w.fencing.IsZero() {
		return w.fencing.Add(s.timing.Retry) // the first command had no effect
	}
	return w.silence.Due()
}

func (s *Supervisor) fence(now time.Time, node model.NodeID, w *brokerSession) {
	if s.due(now, w.fencing) {
		w.fencing = now
		s.commands = append(s.commands, FenceBroker{Node: node, Epoch: w.epoch})
	}
}

// brokerChanged updates a broker's session after its registration has changed.
func (s *Supervisor) brokerChanged(now time.Time, node model.NodeID) {
	b, w := s.image.Brokers.ByID(node), s.brokers[node]
	switch {
	case b == nil:
		delete(s.brokers, node)
		s.setVerdict(node, Verdict{})
		delete(s.questions, node)
		return
	case w == nil || w.epoch != b.Epoch:
		w = &brokerSession{epoch: b.Epoch, timeout: s.sessionOf(node, 0)}
		s.hear(w, now)
		s.brokers[node] = w
		s.setVerdict(node, Verdict{})
		delete(s.questions, node) // they were for the previous incarnation
	case w.fenced != b.Fenced:
		w.fencing, w.unfencing = time.Time{}, time.Time{}
		s.hear(w, now)
		delete(s.questions, node)
	}
	if s.timing.Prefer > 0 && w.fenced && !b.Fenced {
		s.preferBy(now.Add(s.timing.Prefer)) // it may be the preferred replica of some partitions
	}
	if b.Fenced && !w.fenced {
		w.fencedIn = s.image.Index
	}
	w.fenced, w.leaving = b.Fenced, b.Leaving
}
