package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Supervisor tracks broker liveness, runs leader elections and advances reassignments. The active controller creates
// one once it has applied everything that was committed before its election. The next controller starts with a new
// one, and loses nothing important: beyond the image, a Supervisor only knows heartbeats, questions and answers.
//
// It is a pure state machine. Its events are Apply, HeartbeatArrived, Heartbeat, ConnectionLost, ProbeRefused, ProbeAnswered,
// Answer and Tick, each with the current time. After each event the caller carries out Effects. Commands and questions may be
// lost, delayed or duplicated; they are reissued after Timing.Retry for as long as the image shows that they are
// needed.
//
// The waits whose end fences a broker or may cost records are of type timeout.Timeout, so a pause of this process does not end them.
//
// Its memory and the cost of an event grow with the number of brokers, leaderless partitions and reassignments that
// are ready for a step, not with the total number of partitions. It is not safe for concurrent use.
type Supervisor struct {
	image  *meta.Image
	timing Timing
	local  Local

	brokers   map[model.NodeID]*brokerSession
	verdicts  Verdicts
	elections map[partitionKey]*election
	catchUps  map[partitionKey]*catchUp
	// moves holds the reassignments that are ready for a step, with the time it was last submitted. handovers holds
	// when the handover of a reassignment's leader was last submitted.
	moves, handovers map[partitionKey]time.Time
	// waitingMoves holds the reassignments that are not ready for a step.
	waitingMoves map[partitionKey]struct{}
	// preferAt is when preferred leader elections are next due, or zero.
	preferAt time.Time
	// orderAt is when the order of replicas is next checked against preferred.leader.racks, or zero. reordered has the partitions
	// that the last check has reordered.
	orderAt   time.Time
	reordered []PartitionName
	// preferred holds when a preferred leader election was last started, for partitions that another replica still leads.
	preferred map[partitionKey]time.Time
	// retryAt is when the elections and reassignments next have to be revisited, or zero.
	retryAt time.Time
	// electing is when the pending ElectLeaders was submitted, or zero. Elections that come up meanwhile are deferred,
	// in order, and go into the next command. Each command produces an image, which costs the same for many partitions
	// of a topic as for a few.
	electing time.Time
	deferred []*election
	// tallyRoom holds the three lists of a tally, unless they are longer. One failure opens thousands of elections.
	tallyRoom [3][5]*member

	commands  []Command
	questions map[model.NodeID][]QuestionItem
	probes    []model.NodeID
	unclean   []UncleanElection
}

// Timing holds a Supervisor's timeouts. The cluster's settings replace Session and Prefer (followSettings).
type Timing struct {
	// Session is how long a broker may go without a heartbeat before it is fenced, unless it has a timeout of its own (sessionOf).
	Session time.Duration
	// Retry is how long to wait before reissuing a command, question or probe that has had no effect.
	Retry time.Duration
	// First is how long a new controller waits for a broker's first heartbeat: longer than a lease, and at most
	// Session. 0 means Session.
	First time.Duration
	// Prefer is the delay of automatic preferred leader elections; 0 disables them.
	Prefer time.Duration
	// Unclean is how long a clean election must have been impossible before unclean.leader.election.enable allows an
	// unclean one. It gives processes that died together time to restart.
	Unclean time.Duration
	// Restart is how long an election that depends on an unconfirmed answer waits for one more member of the ISR. The wait
	// begins anew while such a member runs and is recovering its logs, up to Recovery in all.
	Restart, Recovery time.Duration
}

// Effects is what the caller has to do, in order of importance. Empty lists are nil.
type Effects struct {
	// Commands are to be submitted, for this controller's term only (quorum.Proposal.Term). Their outcome shows in the image.
	Commands []Command
	// Questions are to be sent, at most one to a broker.
	Questions []Question
	// Probes lists the brokers to connect to, to see whether their process is still running.
	Probes []model.NodeID
	// Unclean lists the unclean elections that have taken place, to be reported to the operator.
	Unclean []UncleanElection
}

// NewSupervisor returns a Supervisor that gives every broker Timing.First to send its first heartbeat.
func NewSupervisor(image *meta.Image, now time.Time, t Timing, local Local) *Supervisor {
	s := &Supervisor{
		image: image, timing: t, local: local,
		brokers:      make(map[model.NodeID]*brokerSession, image.Brokers.Len()),
		elections:    make(map[partitionKey]*election),
		catchUps:     make(map[partitionKey]*catchUp),
		moves:        make(map[partitionKey]time.Time),
		handovers:    make(map[partitionKey]time.Time),
		waitingMoves: make(map[partitionKey]struct{}),
		preferred:    make(map[partitionKey]time.Time),
		questions:    make(map[model.NodeID][]QuestionItem),
	}
	s.Apply(meta.Diff(nil, image), image, now)
	if t.First > 0 {
		for _, w := range s.brokers {
			if w.timeout == t.Session { // First does not fit another session
				s.hear(w, now.Add(t.First-t.Session))
			}
		}
	}
	return s
}

// Apply moves the Supervisor to a newer image.
func (s *Supervisor) Apply(delta meta.Delta, image *meta.Image, now time.Time) {
	old := s.image
	s.image = image
	if len(delta.Brokers)+len(delta.Configs) > 0 {
		s.followSettings(now)
	}
	for _, t := range delta.Deleted {
		for i := range t.Partitions {
			s.electionEnded(partitionKey{t.ID, model.Partition(i)})
			s.moveEnded(partitionKey{t.ID, model.Partition(i)})
			delete(s.preferred, partitionKey{t.ID, model.Partition(i)})
		}
	}
	for _, t := range delta.Created {
		for i := range t.Partitions {
			s.partitionChanged(now, old, t, model.Partition(i))
		}
	}
	for _, change := range delta.Changed {
		for _, i := range change.Partitions {
			s.partitionChanged(now, old, change.Topic, i)
		}
	}
	for _, node := range delta.Brokers {
		s.brokerChanged(now, node)
	}
	s.scheduleRackOrder(now, old, delta)
	s.growInternalTopics()
	if len(delta.Brokers) > 0 || s.uncleanSettingChanged(delta) {
		// The eligible brokers may have changed, which may invalidate the pending command.
		s.electing = time.Time{}
		s.recheckWaitingMoves()
		s.advanceAll(now)
		return
	}
	s.advanceElections(now, s.changedElections(delta))
	if s.electing.IsZero() {
		s.advanceElections(now, s.takeDeferred())
	}
	s.advanceCatchUps(now)
	s.advanceMoves(now)
}

// Tick does what has become due.
func (s *Supervisor) Tick(now time.Time) {
	s.excuseSilence(now)
	for _, node := range slices.Sorted(maps.Keys(s.brokers)) {
		if w := s.brokers[node]; !w.fenced && (!w.fencing.IsZero() || w.silence.Expired(now)) {
			s.fence(now, node, w)
		}
	}
	if !s.retryAt.IsZero() && !now.Before(s.retryAt) {
		s.advanceAll(now)
	}
	if !s.preferAt.IsZero() && !now.Before(s.preferAt) {
		s.electPreferred(now)
	}
	if !s.orderAt.IsZero() && !now.Before(s.orderAt) {
		s.orderByRacks(now)
	}
}

// NextTick returns when Tick next has something to do, or false if nothing is scheduled. Any event may change it.
func (s *Supervisor) NextTick() (at time.Time, ok bool) {
	at = s.retryAt
	for _, due := range [...]time.Time{s.preferAt, s.orderAt} {
		if !due.IsZero() {
			at = earliest(at, due)
		}
	}
	for _, w := range s.brokers {
		if !w.fenced {
			at = earliest(at, s.checkAt(w))
		}
	}
	return at, !at.IsZero()
}

// Effects returns and clears the pending effects. Call it after every event.
func (s *Supervisor) Effects() Effects {
	e := Effects{Commands: s.commands, Probes: s.probes, Unclean: s.unclean}
	for _, node := range slices.Sorted(maps.Keys(s.questions)) {
		e.Questions = append(e.Questions, Question{
			Node: node, BrokerEpoch: s.brokers[node].epoch, Items: s.questions[node],
		})
	}
	s.commands, s.probes, s.unclean = nil, nil, nil
	clear(s.questions)
	return e
}

// due reports whether an action that was last taken at done, or never, may be taken again.
func (s *Supervisor) due(now, done time.Time) bool {
	return done.IsZero() || !now.Before(done.Add(s.timing.Retry))
}

// earliest returns the earlier of two times. A zero a counts as unset.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
