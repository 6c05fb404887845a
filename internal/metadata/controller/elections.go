package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// # How a partition gets its leader
//
// This file holds elections, and election_rules.go decides them. The terms:
//
//   - The ISR is the partition's set of in-sync replicas, as the metadata has it. It has n members, and a majority of them is
//     m = ⌊n/2⌋+1. A member is lost if its disk is known to lack records. It still counts in n, but is not asked.
//   - A committed record is on the disks of at least m members. A commit may demand more (replica/commit.go), but elections rely only
//     on that. Unlike in Kafka, a member of the ISR may therefore lack committed records, and the controller has to ask before it elects.
//   - A replica is normal in a leader epoch once it has on disk all that the epoch's leader had when it was elected. Only normal
//     replicas count for a commit. Each stores its normal epoch: the last epoch in which it was normal.
//   - Of two logs, the better has the greater normal epoch or, if those are equal, the greater end.
//
// The steps:
//
//  1. A command commits "no leader" in a new leader epoch e: the leader was fenced, has restarted, or is to hand over. A replica
//     that has applied e accepts no more records of older epochs. Supervisor.partitionChanged opens the election.
//  2. The controller asks the members that are unfenced and not lost (ask). Each answers with its normal epoch and its log end,
//     but only once it has applied e, so the answer stays true. It is discarded if the broker is fenced or restarts.
//  3. After each answer, each change of the metadata and each timeout, choose goes through the rules. They say to wait, or name a
//     winner: in the plain case, the best log among at least n − m + 1 answers.
//  4. The command ElectLeaders makes the winner the leader of epoch e + 1, unless the epoch or the winner's registration has
//     changed meanwhile. The ISR stays as it is.
//  5. The followers truncate what the new leader lacks, copy what they lack, and so become normal in e + 1 (package replica).
//  6. If the rules have elected the former leader again, for records that only it has, handover.go has it pass them on, and then
//     begins again at step 1.
//
// Nothing but steps 1 and 4 is in the metadata. A new controller finds the partition without a leader, and asks again.
//
// # Why no committed record is lost
//
// A committed record is on m of the n members, so any n − m + 1 answers include one of those. Nor can the old leader commit more
// behind the election's back: those who have answered ignore it, and the others are fewer than m. The best log is at least as good
// as that of the member with the record. If its normal epoch is the same, it is a longer copy of the same leader's log. If it is
// greater, it has all that a later leader was elected with, and by the same argument that leader had the record. This holds across
// changes of the ISR, since a leader makes one only if a majority of the new ISR has all that may be committed (replica/isr.go).
//
// # An example
//
// The ISR is {1, 2, 3}, so a commit takes two members, and an election two answers. Node 1 leads in epoch 4, and all are normal in it.
//
//  1. Node 1 has the records below offset 12, node 2 those below 8, and node 3 those below 10. So all below 10 are committed.
//  2. Node 1 dies, and is fenced. The partition has no leader in epoch 5, and the controller asks nodes 2 and 3.
//  3. Node 2 answers (normal epoch 4, end 8). One answer is too few: electing node 2 would lose offsets 8 and 9.
//  4. Node 3 answers (4, 10). That is the best log of two answers, so node 3 leads in epoch 6.
//  5. Node 2 copies offsets 8 and 9, and is then normal in epoch 6. New records, from offset 10 on, are committed on nodes 2 and 3.
//  6. Node 1 returns, and truncates its offsets 10 and 11. They were never committed.
//
// Suppose that node 3 commits one record in step 5, and dies before node 1 has truncated. Then node 1 answers (4, 12), and node 2
// answers (6, 11). Node 2 wins by its normal epoch although its log is shorter, and so the committed offset 10 is kept.
//
// testkit/scripts/testdata/election.txt runs both.
//
// # Where that argument is not enough
//
//   - acks=1 is acknowledged before the commit, as node 1's last two records may have been. A leader that fails loses such
//     records, as in Kafka. One that hands over, because it stops, is reassigned or unfit (slow or cut off in part), or another is
//     preferred, must not. It is still up, and says in its answer how far it has acknowledged (rules 2 and 11 to 13).
//   - The argument trusts disks. One that was restored from a snapshot looks to its node exactly like one that has crashed (ADR 39),
//     so a replica's answers are unconfirmed from a crash until it has caught up with a leader. Had node 3 answered (4, 6) from a
//     snapshot, only node 1 would have had offsets 8 and 9. So the election waits a while for the other members (rules 5 and 6). If
//     it goes on without one, it is recorded as doubtful, and replicas set aside what they truncate.
//   - A topic with flush.ms or flush.messages counts records before their fsync. After a power loss, its replica is marked as lost.
//   - With fewer than n − m + 1 members left, the partition waits, for ever if need be. Only an operator can allow an unclean
//     election, which may lose committed records (rule 1, and unclean.go for when it is allowed).
//
// A broker that is the whole ISR, and not lost, needs none of this: the command that unfences it also elects it (leaderAfter).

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
	// CatchUp makes it a question to the leader of LeaderEpoch, which answers once Successor has caught up (step 6).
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
	// NormalEpoch is the last leader epoch in which the replica was normal. LogEnd is its log end offset, fsynced or not.
	NormalEpoch model.LeaderEpoch
	LogEnd      model.Offset
	// HighWatermark is the end of what the replica knows to be committed.
	HighWatermark model.Offset `json:",omitzero"`
	// LastEpoch is the leader epoch of the last record. Elections ignore it; see compareLogs.
	LastEpoch model.LeaderEpoch
	// Unconfirmed is set if the replica has not caught up with a leader since its node crashed (rules 5 and 6).
	Unconfirmed bool `json:",omitzero"`
	// Acknowledged is the offset below which records may have been acknowledged without a commit, when the replica led in LedEpoch.
	// Only the former leader sets them (rules 11 to 13).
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
	submitted time.Time    // when ElectLeaders last named a leader; zero: never
	leader    model.NodeID // the leader that it named
	unclean   uncleanState
	wait      *memberWait // nil while rule 5 does not apply
	handover  handover
	ruling    Ruling // of the last call of choose
	deferred  bool   // it is in Supervisor.deferred
}

// member is what an election knows about one replica. It is reset when the replica can no longer be asked.
type member struct {
	node     model.NodeID
	epoch    model.BrokerEpoch // of the incarnation that was asked
	asked    time.Time
	answered bool
	answer   AnswerItem
	// reluctant is set if it had better not lead: its broker is leaving (shutting down), a reassignment is about to remove it, or
	// fitter replicas can decide without it.
	reluctant bool
	grade     Grade // how unfit it is to lead; see fitness.go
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
		e = &election{partition: partition, epoch: p.LeaderEpoch, opened: now, handover: s.openHandover(now, old, key, p)}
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
		winner, uncleanly := s.choose(now, e, candidates), len(candidates) > 0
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
			Unclean: uncleanly, Demanded: e.unclean.demanded,
			Doubtful: !uncleanly && len(s.missingAfterCrash(e)) > 0, LogEnd: logEnd,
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
			*m = member{node: m.node} // it may return with less than it has reported
		}
		if !asked {
			continue
		}
		grade, passedOver := s.gradeIn(e, m.node)
		m.epoch, m.grade, m.reluctant = w.epoch, grade, passedOver || w.leaving || p.Replaced() && slices.Contains(p.Removing, m.node)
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

// MinInsync returns a topic's min.insync.replicas according to the image, which does not include the brokers' static settings.
func MinInsync(image *meta.Image, t *meta.Topic) (int, error) {
	values, err := image.TopicLayers(t, model.NoNode, nil).TopicValues()
	return values.MinInsyncReplicas, err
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
