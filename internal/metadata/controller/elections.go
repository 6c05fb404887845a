package controller

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Question asks a broker for the state of its replicas of leaderless partitions.
type Question struct {
	Node model.NodeID
	// BrokerEpoch identifies the incarnation that is asked. An earlier one must not answer.
	BrokerEpoch model.BrokerEpoch
	Items       []QuestionItem
}

// QuestionItem is one partition of a Question. The broker answers only after it has applied LeaderEpoch, and from then
// on accepts no records of older epochs.
type QuestionItem struct {
	Topic       model.TopicID
	Partition   model.Partition
	LeaderEpoch model.LeaderEpoch
	// CatchUp makes it a question to the leader of LeaderEpoch, which answers once Successor has caught up; see handover.go.
	CatchUp   bool         `json:",omitzero"`
	Successor model.NodeID `json:",omitzero"`
}

// Answer is a broker's answer to a Question, or to part of one.
type Answer struct {
	Node        model.NodeID
	BrokerEpoch model.BrokerEpoch
	Items       []AnswerItem
}

// AnswerItem is the state of a broker's replica of one partition.
type AnswerItem struct {
	Topic       model.TopicID
	Partition   model.Partition
	LeaderEpoch model.LeaderEpoch // copied from the question
	// NormalEpoch is the last leader epoch in which the replica was in the state normal
	// (docs/internals/replication.md). LogEnd is its log end offset, fsynced or not.
	NormalEpoch model.LeaderEpoch
	LogEnd      model.Offset
	// HighWatermark is the end of what the replica knows to be committed.
	HighWatermark model.Offset `json:",omitzero"`
	// LastEpoch is the leader epoch of the last record. Elections ignore it; see compareLogs.
	LastEpoch model.LeaderEpoch
	// Unconfirmed is set if the replica has not caught up with a leader since its node crashed; see unconfirmed.go.
	Unconfirmed bool `json:",omitzero"`
	// Acknowledged is the offset below which records may have been acknowledged without a commit, when the replica led in LedEpoch.
	// Only the former leader sets them, and none of an earlier release; see handover.go.
	LedEpoch     model.LeaderEpoch `json:",omitzero"`
	Acknowledged model.Offset      `json:",omitzero"`
}

// election is the state of a leader election: one leaderless partition in one leader epoch.
type election struct {
	topic     *meta.Topic
	partition model.Partition
	epoch     model.LeaderEpoch
	opened    time.Time
	// members lists the ISR, in order, and then the other replicas, which are asked only in an unclean election.
	members   []member
	submitted time.Time // when ElectLeaders last named a leader; zero: never
	leader    model.NodeID
	unclean   uncleanState
	wait      memberWait
	handover  handover
	deferred  bool // it is in Supervisor.deferred
}

// member is what an election knows about one replica. It is reset when the replica can no longer be asked.
type member struct {
	node     model.NodeID
	epoch    model.BrokerEpoch // of the incarnation that was asked
	asked    time.Time
	answered bool
	answer   AnswerItem
	leaving  bool // its broker is shutting down, a reassignment is about to remove it, or fitter replicas can decide
	grade    Grade
}

func (e *election) state() *meta.Partition { return &e.topic.Partitions[e.partition] }

// inSync returns the ISR members.
func (e *election) inSync() []member { return e.members[:len(e.state().ISR)] }

// partitionChanged starts, updates or ends a partition's election, and updates its reassignment. old is the previous image.
func (s *Supervisor) partitionChanged(now time.Time, old *meta.Image, t *meta.Topic, partition model.Partition) {
	p, key := &t.Partitions[partition], partitionKey{t.ID, partition}
	s.moveChanged(key, p)
	s.schedulePreferred(now, key, p)
	e := s.elections[key]
	if p.Leader != model.NoNode {
		if e != nil {
			s.reportUnclean(e, p)
			s.beginCatchUp(key, e, p)
		}
		s.electionEnded(key)
		return
	}
	if e == nil || e.epoch != p.LeaderEpoch {
		s.electionEnded(key)
		e = &election{partition: partition, epoch: p.LeaderEpoch, opened: now, handover: s.openHandover(old, key, p)}
		s.elections[key] = e
	}
	e.topic = t
	before := e.members
	e.members = make([]member, len(p.Replicas))
	for i, node := range slices.Concat(p.ISR, without(p.Replicas, p.ISR)) {
		e.members[i] = member{node: node}
		if was := slices.IndexFunc(before, func(m member) bool { return m.node == node }); was >= 0 {
			e.members[i] = before[was]
		}
	}
}

// electionEnded removes an election. If a leader was submitted for it, that command has taken effect or become stale.
func (s *Supervisor) electionEnded(key partitionKey) {
	if e := s.elections[key]; e != nil && !e.submitted.IsZero() {
		s.electing = time.Time{}
	}
	delete(s.elections, key)
}

// deferElection postpones an election until the pending ElectLeaders has taken effect.
func (s *Supervisor) deferElection(e *election) {
	if !e.deferred {
		e.deferred = true
		s.deferred = append(s.deferred, e)
	}
	s.retryBy(s.electing.Add(s.timing.Retry))
}

// takeDeferred empties the list of deferred elections, and returns those that are still open.
func (s *Supervisor) takeDeferred() []*election {
	deferred := s.deferred
	s.deferred = nil
	return slices.DeleteFunc(deferred, func(e *election) bool {
		e.deferred = false
		return s.elections[partitionKey{e.topic.ID, e.partition}] != e
	})
}

// changedElections returns the elections of the partitions in a delta.
func (s *Supervisor) changedElections(delta meta.Delta) []*election {
	var changed []*election
	add := func(t *meta.Topic, i model.Partition) {
		if e := s.elections[partitionKey{t.ID, i}]; e != nil {
			changed = append(changed, e)
		}
	}
	for _, t := range delta.Created {
		for i := range t.Partitions {
			add(t, model.Partition(i))
		}
	}
	for _, change := range delta.Changed {
		for _, i := range change.Partitions {
			add(change.Topic, i)
		}
	}
	return changed
}

// Answer records a broker's answer, and decides the elections that were waiting for it.
func (s *Supervisor) Answer(now time.Time, a Answer) {
	w := s.brokers[a.Node]
	if w == nil || w.epoch != a.BrokerEpoch || w.fenced {
		return // the disk may no longer have what an earlier incarnation reported
	}
	var touched []*election
	caughtUp := false
	for _, item := range a.Items {
		e := s.elections[partitionKey{item.Topic, item.Partition}]
		if e == nil || e.epoch != item.LeaderEpoch {
			caughtUp = s.catchUpAnswered(a.Node, &item) || caughtUp
			continue
		}
		if i := slices.IndexFunc(e.members, func(m member) bool { return m.node == a.Node }); i >= 0 {
			e.members[i].epoch, e.members[i].answered, e.members[i].answer = a.BrokerEpoch, true, item
			touched = append(touched, e)
		}
	}
	s.advanceElections(now, touched)
	if caughtUp {
		s.advanceCatchUps(now)
		s.advanceMoves(now)
	}
}

// advanceElections discards invalid answers, asks the replicas that have not answered, and picks a leader for each
// election that has enough answers. All winners go into one command.
func (s *Supervisor) advanceElections(now time.Time, elections []*election) {
	var decided []Election
	for _, e := range elections {
		candidates := s.candidates(now, e)
		s.ask(now, e, candidates)
		if !s.due(now, e.submitted) {
			s.retryBy(e.submitted.Add(s.timing.Retry))
			continue
		}
		if !s.due(now, s.electing) {
			s.deferElection(e)
			continue
		}
		winner := s.chooseWithoutLoss(now, e)
		uncleanly := winner == nil && len(candidates) > 0
		if uncleanly {
			winner = s.chooseUncleanly(now, e, candidates)
		}
		if winner == nil {
			continue
		}
		var logEnd *model.Offset
		if uncleanly {
			e.noteUnclean(winner)
			logEnd = new(winner.answer.LogEnd)
		}
		e.submitted, e.leader = now, winner.node
		s.retryBy(now.Add(s.timing.Retry))
		decided = append(decided, Election{
			Topic: e.topic.ID, Partition: e.partition, LeaderEpoch: e.epoch, Leader: winner.node, BrokerEpoch: winner.epoch,
			Unclean: uncleanly, Demanded: e.unclean.demanded, UncleanByDefault: s.local.UncleanByDefault,
			Doubtful: !uncleanly && s.image.Version.RecordsUncleanElections() && len(s.awaitedMembers(e)) > 0, LogEnd: logEnd,
		})
	}
	if len(decided) > 0 {
		s.electing = now
		s.commands = append(s.commands, ElectLeaders{Elections: decided})
	}
}

// advanceAll advances every election, catch-up and reassignment, and recomputes retryAt.
func (s *Supervisor) advanceAll(now time.Time) {
	s.retryAt = time.Time{}
	s.takeDeferred()
	s.advanceElections(now, slices.SortedFunc(maps.Values(s.elections), func(a, b *election) int {
		return partitionKey{a.topic.ID, a.partition}.compare(partitionKey{b.topic.ID, b.partition})
	}))
	s.advanceCatchUps(now)
	s.advanceMoves(now)
}

// ask updates an election's members from the image, and queues questions for those that can answer and have not: the
// ISR members, and the candidates of an unclean election.
func (s *Supervisor) ask(now time.Time, e *election, candidates []model.NodeID) {
	p := e.state()
	for i := range e.members {
		m := &e.members[i]
		w := s.brokers[m.node]
		asked := i < len(p.ISR) && mayLead(s.image, p, m.node) || slices.Contains(candidates, m.node)
		if w == nil || w.fenced || !asked || m.epoch != w.epoch {
			if m.node == e.leader && !e.submitted.IsZero() {
				e.submitted, s.electing = time.Time{}, time.Time{} // the submitted command can no longer take effect
			}
			*m = member{node: m.node}
		}
		if !asked {
			continue
		}
		grade, passedOver := s.gradeIn(e, m.node)
		m.epoch, m.grade, m.leaving = w.epoch, grade, passedOver || w.leaving || p.Replaced() && slices.Contains(p.Removing, m.node)
		if m.answered {
			continue
		}
		if s.due(now, m.asked) {
			m.asked = now
			s.questions[m.node] = append(s.questions[m.node], QuestionItem{Topic: e.topic.ID, Partition: e.partition, LeaderEpoch: e.epoch})
		}
		s.retryBy(m.asked.Add(s.timing.Retry))
	}
}

func (s *Supervisor) retryBy(at time.Time) { s.retryAt = earliest(s.retryAt, at) }

// answerTimeout is how long an election waits for all possible answers even if it has enough, so that among equal
// replicas the first in ISR order wins, not the fastest.
const answerTimeout = 30 * time.Millisecond

// preferredAnswerTimeout is how long a preferred leader election waits for the preferred replica's answer. Without
// that answer the previous leader would probably win again, and the request fail. A busy node needs a few hundred
// milliseconds. The partition has no leader meanwhile, so the wait ends long before a node that hangs is fenced.
const preferredAnswerTimeout = time.Second

// choose returns the member to elect, or nil if that cannot be decided yet.
//
// Any set of answersNeeded answers includes a replica with every committed record. So a leaving broker is ignored if
// the other answers are enough, and if they may still become enough, the election waits briefly for them.
func (s *Supervisor) choose(now time.Time, e *election) *member {
	need := s.answersNeeded(e)
	var answered, staying []*member
	canAnswer, canStay := 0, 0
	for i := range e.inSync() {
		m := &e.members[i]
		if !mayLead(s.image, e.state(), m.node) {
			continue // a lost member's answer counts only in an unclean election
		}
		canAnswer++
		if !m.leaving {
			canStay++
		}
		if !m.answered {
			continue
		}
		answered = append(answered, m)
		if !m.leaving {
			staying = append(staying, m)
		}
	}
	timeout := answerTimeout
	if s.awaitsPreferred(e) {
		timeout = preferredAnswerTimeout
	}
	if deadline := e.opened.Add(timeout); len(answered) < canAnswer && now.Before(deadline) {
		s.retryBy(deadline)
		return nil
	}
	if len(answered) >= need && slices.ContainsFunc(answered, isUnconfirmed) {
		return s.chooseAfterCrash(now, e, answered)
	}
	e.wait = memberWait{}
	if first := s.choosePreferred(e, staying); first != nil {
		return first
	}
	switch {
	case len(staying) >= need:
		return best(staying)
	case len(answered) < need:
		return nil
	}
	winner := best(answered)
	if winner.leaving && canStay >= need && now.Before(e.opened.Add(s.timing.Retry)) {
		return nil // the others have been asked; their answers or the retry lead back here
	}
	return winner
}

// awaitsPreferred reports whether this is a preferred leader election whose preferred replica can answer but has not.
func (s *Supervisor) awaitsPreferred(e *election) bool {
	p := e.state()
	return p.PreferFirst && slices.ContainsFunc(e.inSync(), func(m member) bool {
		return m.node == p.Replicas[0] && !m.answered && mayLead(s.image, p, m.node)
	})
}

// choosePreferred returns the preferred replica in a preferred leader election, if it has every record that may be
// committed. That is so if the members that have more, or have not answered, are not a majority. Their extra records
// are uncommitted; chooseWithoutLoss sees to those that are acknowledged. Otherwise it returns nil.
func (s *Supervisor) choosePreferred(e *election, staying []*member) *member {
	p := e.state()
	i := slices.IndexFunc(staying, func(m *member) bool { return m.node == p.Replicas[0] })
	if !p.PreferFirst || i < 0 {
		return nil
	}
	first, more := staying[i], 0
	for k := range e.inSync() {
		m := &e.members[k]
		if m.node != first.node && (!m.answered || compareLogs(&m.answer, &first.answer) > 0) {
			more++
		}
	}
	if more >= isr.Majority(len(e.inSync())) {
		return nil
	}
	return first
}

func (s *Supervisor) answersNeeded(e *election) int {
	return isr.ElectionAnswers(len(e.inSync()))
}

// MinInsync returns a topic's min.insync.replicas according to the image, which does not include the brokers' static settings.
func MinInsync(image *meta.Image, t *meta.Topic) (int, error) {
	values, err := image.TopicLayers(t, model.NoNode, nil).TopicValues()
	return values.MinInsyncReplicas, err
}

// best returns the member with the most up-to-date log. Among equals it prefers one that is not leaving, the fittest, and the first.
func best(answered []*member) *member {
	winner := answered[0]
	for _, m := range answered[1:] {
		order := compareLogs(&m.answer, &winner.answer)
		if order == 0 && winner.leaving == m.leaving {
			order = cmp.Compare(winner.grade, m.grade)
		}
		if order > 0 || order == 0 && winner.leaving && !m.leaving {
			winner = m
		}
	}
	return winner
}

// compareLogs compares two replicas by the last epoch in which they were normal, and then by log end offset. The epoch
// of the last record would be wrong: a leader may commit records of older epochs, which a longer log from an epoch in
// between can lack (figure 8 of the Raft paper).
func compareLogs(a, b *AnswerItem) int {
	return cmp.Or(cmp.Compare(a.NormalEpoch, b.NormalEpoch), cmp.Compare(a.LogEnd, b.LogEnd))
}

// awaitsSuccessor reports whether an open election may need a leaving node's answer, and can end with another leader.
func (s *Supervisor) awaitsSuccessor(node model.NodeID) bool {
	for _, e := range s.elections {
		p := e.state()
		if !slices.Contains(p.ISR, node) || slices.Contains(p.Lost, node) || !hasSuccessor(s.image, p, node) {
			continue
		}
		able := 0
		for _, n := range p.ISR {
			if mayLead(s.image, p, n) {
				able++
			}
		}
		if able >= s.answersNeeded(e) {
			return true
		}
	}
	return false
}
