package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// choose returns the member to elect, or nil if the election has to wait. elections.go explains the terms. candidates is empty
// unless an unclean election is necessary and allowed.
//
// A member is reluctant if it had better not lead, for example because its node is stopping. Its answer counts all the same. The other
// members are willing.
//
// The first of rules 1 to 10 that applies decides. If it names a winner, the first of rules 11 to 13 that applies has the last word.
// Each wait has a limit, except those for the answers without which no election is possible (rules 1 and 4).
// testkit/scripts/README.md says which script shows each rule at work.
func (s *Supervisor) choose(now time.Time, e *election, candidates []model.NodeID) *member {
	t := s.tally(e)
	e.handover.next, e.ruling = nil, Ruling{}
	if !t.enough || !t.unconfirmed {
		e.wait = nil
	}
	var winner *member
	switch {
	// 1. An unclean election takes the best log among its candidates, after a short wait for all of them.
	case len(candidates) > 0:
		return e.by(1, s.bestCandidate(now, e, candidates))
	// 2. A handover waits for the former leader. Only that knows what it has acknowledged with acks=1.
	case t.former == nil && s.awaitsFormerLeader(now, e):
		return e.by(2, nil)
	// 3. Wait a moment for all members that are up, so that among equal logs the first wins, and not the fastest.
	case len(t.silent) > 0 && s.waitsUntil(now, e.opened.Add(t.answerTimeout(e))):
		return e.by(3, nil)
	// 4. Wait for n − m + 1 answers. Fewer may all lack a committed record.
	case !t.enough:
		return e.by(4, nil)
	// 5. If there are enough answers only with an unconfirmed one, wait a while for the rest of the ISR, even for members that are down.
	case t.unconfirmed && s.awaitsMembersAfterCrash(now, e):
		return e.by(5, nil)
	// 6. With an unconfirmed answer only the best log is safe. Rules 7 and 8 pass it over, by counting on each disk to be whole.
	case t.unconfirmed:
		winner = e.by(6, best(t.answered))
	// 7. A preferred leader election takes the first replica, if that has all that may be committed.
	case t.preferred != nil && e.hasAllCommitted(t.preferred):
		winner = e.by(7, t.preferred)
	// 8. If enough willing members have answered, take the best of them. After a failure this is the usual case.
	case len(t.willing) >= s.answersNeeded(e):
		winner = e.by(8, best(t.willing))
	// 9. Before electing one that is reluctant, wait briefly if rule 8 may yet apply. The answers, or the repeated question, lead back here.
	case best(t.answered).reluctant && t.mayBeWilling >= s.answersNeeded(e) && now.Before(e.opened.Add(s.timing.Retry)):
		return e.by(9, nil)
	// 10. Take the best log.
	default:
		winner = e.by(10, best(t.answered))
	}
	switch {
	// 11. The winner stands, unless that endangers what a former leader has acknowledged with acks=1, and that can still pass it on.
	case t.former == nil, e.keepsAcknowledged(t.former, winner), s.givesUpOn(now, e, t.former):
		return e.by(11, winner)
	// 12. Wait briefly for the members that have not answered. They may have those records.
	case len(t.silent) > 0 && s.waitsUntil(now, e.opened.Add(unfitLeaderWait)):
		return e.by(12, nil)
	// 13. Elect the former leader again, so that its successor can catch up.
	default:
		e.handover.next = e.planCatchUp(now, t.former, e.intendedSuccessor(t.former, winner))
		return e.by(13, t.former)
	}
}

// Ruling names the rules that have had their say in an election, by their numbers in choose. Rule is one of 1 to 10. LastWord is one
// of 11 to 13, or 0 if Rule has not led there. For example, {8, 11} is a plain failover, and {4, 0} a wait for more answers.
type Ruling struct{ Rule, LastWord int }

// by notes that a rule has applied, and returns its winner.
func (e *election) by(rule int, winner *member) *member {
	if e.ruling.Rule == 0 {
		e.ruling.Rule = rule
	} else {
		e.ruling.LastWord = rule
	}
	return winner
}

// Ruling returns the latest Ruling of a partition's election, or the zero value if no election is open.
func (s *Supervisor) Ruling(p PartitionRef) Ruling {
	if e := s.elections[partitionKey{p.Topic, p.Partition}]; e != nil {
		return e.ruling
	}
	return Ruling{}
}

// tally sorts the members of the ISR that may lead by their answers. Those that are fenced or lost are left out.
type tally struct {
	// answered and silent have and have not answered, in ISR order. willing has answered, and is not reluctant.
	answered, silent, willing []*member
	// mayBeWilling counts those that are not reluctant, whether they have answered or not.
	mayBeWilling int
	// enough is set if there are n − m + 1 answers, and unconfirmed if any answer is unconfirmed.
	enough, unconfirmed bool
	// preferred is the first replica, if this is a preferred leader election and that is among willing.
	preferred *member
	// former is the result of election.formerLeader.
	former *member
}

// tally returns an election's tally, which is valid until the next call.
func (s *Supervisor) tally(e *election) tally {
	room := &s.tallyRoom
	t, p := tally{former: e.formerLeader(), answered: room[0][:0], silent: room[1][:0], willing: room[2][:0]}, e.state()
	for i := range e.inSync() {
		m := &e.members[i]
		if !mayLead(s.image, p, m.node) {
			continue
		}
		if !m.reluctant {
			t.mayBeWilling++
		}
		if !m.answered {
			t.silent = append(t.silent, m)
			continue
		}
		t.answered, t.unconfirmed = append(t.answered, m), t.unconfirmed || m.answer.Unconfirmed
		if !m.reluctant {
			t.willing = append(t.willing, m)
		}
	}
	t.enough, t.preferred = len(t.answered) >= s.answersNeeded(e), e.preferredAmong(t.willing)
	return t
}

// answersNeeded returns n − m + 1.
func (s *Supervisor) answersNeeded(e *election) int {
	return isr.ElectionAnswers(len(e.inSync()))
}

// preferredAmong returns the first replica, if this is a preferred leader election and that is one of some members.
func (e *election) preferredAmong(members []*member) *member {
	p := e.state()
	if i := slices.IndexFunc(members, func(m *member) bool { return m.node == p.Replicas[0] }); p.PreferFirst && i >= 0 {
		return members[i]
	}
	return nil
}

// waitsFor reports whether a wait still lasts. If so, the elections are looked at again in time.
func (s *Supervisor) waitsFor(now time.Time, wait *timeout.Timeout) bool {
	if wait.Expired(now) {
		return false
	}
	s.retryBy(wait.Due())
	return true
}

// waitsUntil is waitsFor with a plain deadline, for the brief waits that a pause of this process may end.
func (s *Supervisor) waitsUntil(now, deadline time.Time) bool {
	return s.waitsFor(now, new(timeout.At(deadline)))
}

// best returns the member with the best log. Among equals it prefers one that is willing, the fittest, and the first.
func best(answered []*member) *member {
	winner := answered[0]
	for _, m := range answered[1:] {
		order := compareLogs(&m.answer, &winner.answer)
		if order == 0 && winner.reluctant == m.reluctant {
			order = cmp.Compare(winner.grade, m.grade)
		}
		if order > 0 || order == 0 && winner.reluctant && !m.reluctant {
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

// Rule 1.

// bestCandidate returns the winner of an unclean election. It returns nil if no candidate has answered, or while it waits for the rest.
func (s *Supervisor) bestCandidate(now time.Time, e *election, candidates []model.NodeID) *member {
	var answered []*member
	for i := range e.members {
		if m := &e.members[i]; m.answered && slices.Contains(candidates, m.node) {
			answered = append(answered, m)
		}
	}
	if len(answered) < len(candidates) && s.waitsFor(now, &e.unclean.answers) || len(answered) == 0 {
		return nil
	}
	return best(answered)
}

// Rule 2.

// formerLeader returns the member that has answered as the last leader, with records that it may have acknowledged, or nil.
//
// It has every committed record, given enough answers: a later leader that has committed anything has made a majority normal in a
// later epoch, and one of those has answered.
func (e *election) formerLeader() (former *member) {
	newest := model.NoLeaderEpoch
	for i := range e.inSync() {
		m := &e.members[i]
		if !m.answered || !e.state().Trusts(m.node) {
			continue
		}
		newest = max(newest, m.answer.NormalEpoch)
		if m.answer.Acknowledged > 0 && (former == nil || m.answer.LedEpoch > former.answer.LedEpoch) {
			former = m
		}
	}
	if former == nil || former.answer.LedEpoch < newest {
		return nil
	}
	return former
}

// awaitsFormerLeader reports whether the election has to wait for a member that is, or may be, the former leader. An election after a
// failure never waits: its former leader is fenced or lost.
func (s *Supervisor) awaitsFormerLeader(now time.Time, e *election) bool {
	h, p := &e.handover, e.state()
	if h.former != model.NoNode && !mayLead(s.image, p, h.former) {
		h.former = model.NoNode // if it returns, it has forgotten what it has acknowledged
	}
	for i := range e.inSync() {
		m := &e.members[i]
		suspected := m.node == h.former || !h.known && (p.PreferFirst || m.reluctant)
		if !suspected || m.answered || !mayLead(s.image, p, m.node) {
			continue
		}
		if !s.isUnfit(partitionKey{e.topic.ID, e.partition}, p, m.node) {
			return s.waitsFor(now, &h.answer)
		}
		if servesFollowers(m.grade) && s.waitsUntil(now, e.opened.Add(unfitLeaderWait)) {
			return true
		}
	}
	return false
}

// Rule 3.

const (
	// answerTimeout is how long an election waits for all possible answers even if it has enough.
	answerTimeout = 30 * time.Millisecond
	// preferredAnswerTimeout is how long a preferred leader election waits for the preferred replica's answer. Without
	// that answer the previous leader would probably win again, and the request fail. A busy node needs a few hundred
	// milliseconds. The partition has no leader meanwhile, so the wait ends long before a node that hangs is fenced.
	preferredAnswerTimeout = time.Second
)

func (t *tally) answerTimeout(e *election) time.Duration {
	if e.preferredAmong(t.silent) != nil {
		return preferredAnswerTimeout
	}
	return answerTimeout
}

// Rule 5.

// memberWait is an election's wait for the rest of the ISR after a crash.
type memberWait struct {
	// since is when the wait began or, if that is later, the last sign that an awaited member is recovering its logs.
	since time.Time
	// next is Timing.Restart from since on, and all is the limit for the whole wait.
	next, all timeout.Timeout
}

// awaitsMembersAfterCrash reports whether the election still waits for a member of missingAfterCrash. One that is recovering its logs
// is going to answer, so it prolongs the wait, but only while its process is known to run: it may have died again.
func (s *Supervisor) awaitsMembersAfterCrash(now time.Time, e *election) bool {
	missing := s.missingAfterCrash(e)
	if len(missing) == 0 {
		return false
	}
	if e.wait == nil {
		all := timeout.Start(now, max(s.timing.Recovery, s.timing.Restart))
		e.wait = &memberWait{since: now, next: timeout.Start(now, s.timing.Restart), all: all}
	}
	wait := e.wait
	renew := func(at time.Time) {
		if at.After(wait.since) {
			wait.since, wait.next = at, timeout.Start(at, s.timing.Restart)
		}
	}
	for _, m := range missing {
		if w := s.brokers[m.node]; s.isRecovering(m) {
			renew(w.heard) // its registration, at first: it sends no heartbeat before it has recovered
			renew(w.listened)
			s.probe(now, m.node, w)
			s.retryBy(now.Add(s.timing.Retry))
		}
	}
	return s.waitsFor(now, &wait.all) && s.waitsFor(now, &wait.next)
}

// missingAfterCrash returns the members of the ISR that have not answered, unless the confirmed answers are enough. One more answer
// would make up for one bad disk, but all disks may be snapshots. Lost members count on neither side.
func (s *Supervisor) missingAfterCrash(e *election) (missing []*member) {
	confirmed, unconfirmed := 0, false
	for i := range e.inSync() {
		switch m := &e.members[i]; {
		case !e.state().Trusts(m.node):
		case m.answered && m.answer.Unconfirmed:
			unconfirmed = true
		case m.answered:
			confirmed++
		default:
			missing = append(missing, m)
		}
	}
	if !unconfirmed || confirmed >= s.answersNeeded(e) {
		return nil
	}
	return missing
}

// isRecovering reports whether a member's broker has registered, and has not been unfenced since.
func (s *Supervisor) isRecovering(m *member) bool {
	b := s.image.Brokers.ByID(m.node)
	return b != nil && b.Fenced && b.UnsyncedSince < b.Epoch
}

// Rule 7.

// hasAllCommitted reports whether a member that has answered has every record that may be committed, even if its log is not the best.
// That is so if the members that have more, or have not answered, are no majority: a record that only they have is not committed.
func (e *election) hasAllCommitted(candidate *member) bool {
	more := 0
	for i := range e.inSync() {
		if m := &e.members[i]; !m.answered || compareLogs(&m.answer, &candidate.answer) > 0 {
			more++
		}
	}
	return more < isr.Majority(len(e.inSync()))
}

// Rules 11 to 13.

// intendedSuccessor returns the preferred replica if the election is held for its sake, and otherwise the winner.
func (e *election) intendedSuccessor(former, winner *member) *member {
	p := e.state()
	i := slices.IndexFunc(e.inSync(), func(m member) bool { return m.node == p.Replicas[0] && m.answered && !m.reluctant })
	if !p.PreferFirst || former.reluctant || i < 0 {
		return winner
	}
	return &e.members[i]
}

// keepsAcknowledged reports whether the winner can be elected without a catch-up. A majority needs the records too, so that they
// survive if the winner stops before it has passed them on.
func (e *election) keepsAcknowledged(former, winner *member) bool {
	led, successor := &former.answer, e.intendedSuccessor(former, winner)
	has := func(m *member) bool {
		return m.answered && m.answer.NormalEpoch == led.LedEpoch && m.answer.LogEnd >= led.Acknowledged
	}
	switch {
	case winner != successor && (!has(successor) || e.handover.before != nil):
		return false // the preferred replica has lost to a producer
	case winner == former:
		return !former.reluctant || led.Acknowledged <= led.HighWatermark
	case led.Acknowledged <= led.HighWatermark:
		return true
	}
	holders := 0
	for i := range e.inSync() {
		if has(&e.members[i]) {
			holders++
		}
	}
	return has(winner) && holders >= isr.Majority(len(e.inSync()))
}

// givesUpOn reports whether a former leader is replaced whatever it has acknowledged, like one that has failed.
func (s *Supervisor) givesUpOn(now time.Time, e *election, former *member) bool {
	if !s.isUnfit(partitionKey{e.topic.ID, e.partition}, e.state(), former.node) {
		return false
	}
	c := e.handover.before
	tried := c != nil && (c.successes >= catchUpsMax || !c.succeeded && now.Sub(c.firstBegan) >= unfitCatchUpWait)
	return tried || !servesFollowers(former.grade)
}
