package controller

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// uncleanState is the part of an election's state that concerns an unclean election.
type uncleanState struct {
	// demanded is set if an operator has requested an unclean election.
	demanded bool
	// stuck is the wait of Timing.Unclean since a clean election became impossible. It is zero while one is possible.
	stuck timeout.Timeout
	// answers is the wait for all candidates' answers, and answersMax its length. That is 0 until they are asked.
	answers    timeout.Timeout
	answersMax time.Duration
	// chosen describes the winner in the submitted command, if any.
	chosen *UncleanElection
}

// UncleanElection describes an unclean election that has taken place.
type UncleanElection struct {
	Topic     string
	Partition model.Partition
	Leader    model.NodeID
	// LeaderEpoch is the new leader's epoch.
	LeaderEpoch model.LeaderEpoch
	// InSync and Lost are the ISR and its lost members before the election.
	InSync, Lost []model.NodeID
	// From is the new leader's high watermark, and LogEnd its log end offset. Committed records from From on may be
	// lost, and those from LogEnd on are lost.
	From, LogEnd model.Offset
	// Demanded is set if an operator requested the election, as opposed to unclean.leader.election.enable.
	Demanded bool
}

// ElectUncleanly starts the unclean elections that an ElectUncleanly command has accepted. It skips partitions that
// can have a clean election now, since the operator has not agreed to a loss that only becomes necessary later.
func (s *Supervisor) ElectUncleanly(now time.Time, partitions []PartitionRef) {
	var demanded []*election
	for _, r := range partitions {
		if e := s.elections[partitionKey{r.Topic, r.Partition}]; e != nil && !cleanlyElectable(s.image, e.state()) {
			e.unclean.demanded = true
			demanded = append(demanded, e)
		}
	}
	s.advanceElections(now, demanded)
}

// candidates returns the current candidates of an unclean election, or none if one is not needed, not allowed or not yet due.
func (s *Supervisor) candidates(now time.Time, e *election) []model.NodeID {
	p, u := e.state(), &e.unclean
	if cleanlyElectable(s.image, p) {
		u.stuck, u.answersMax = timeout.Timeout{}, 0
		return nil
	}
	if u.stuck.Due().IsZero() {
		u.stuck = timeout.Start(now, s.timing.Unclean)
	}
	if !u.demanded && (s.waitsFor(now, &u.stuck) || !uncleanEnabled(s.image, s.local.Settings, e.topic)) {
		return nil
	}
	candidates, answersMax := uncleanCandidates(s.image, p), s.timing.Retry
	for _, node := range candidates { // a promise to the former leader may hold the best log's answer back for a lease (ADR 51)
		answersMax = max(answersMax, s.brokers[node].timeout)
	}
	if len(p.Lost) == len(p.ISR) { // the logs may be far apart, so a late answer is worth more
		answersMax += s.timing.Restart
	}
	if u.answersMax < answersMax && len(candidates) > 0 {
		u.answers, u.answersMax = timeout.Start(now, answersMax), answersMax
	}
	return candidates
}

// uncleanSettingChanged reports whether a delta may have changed unclean.leader.election.enable for a leaderless partition.
func (s *Supervisor) uncleanSettingChanged(delta meta.Delta) bool {
	return len(s.elections) > 0 && slices.ContainsFunc(delta.Configs, func(r meta.Resource) bool {
		return r.Type == meta.TopicResource || r.Type == meta.BrokerResource
	})
}

// noteUnclean records the winner of an unclean election that is about to be submitted.
func (e *election) noteUnclean(winner *member) {
	p := e.state()
	e.unclean.chosen = &UncleanElection{
		Topic: e.topic.Name, Partition: e.partition, Leader: winner.node, LeaderEpoch: e.epoch + 1,
		InSync: p.ISR, Lost: p.Lost, From: winner.answer.HighWatermark, LogEnd: winner.answer.LogEnd,
		Demanded: e.unclean.demanded,
	}
}

// reportUnclean adds an election that has ended to the effects, if it was unclean.
func (s *Supervisor) reportUnclean(e *election, p *meta.Partition) {
	if c := e.unclean.chosen; c != nil && c.Leader == p.Leader && c.LeaderEpoch == p.LeaderEpoch &&
		slices.Equal(p.ISR, []model.NodeID{p.Leader}) {
		s.unclean = append(s.unclean, *c)
	}
}
