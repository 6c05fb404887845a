package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// A handover is an election whose former leader is still up. If the rules elect that leader again, to keep what it has acknowledged
// with acks=1 (rule 13 in election_rules.go), this file sees the handover through:
//
//	election ── the winner and a majority have the records ──▶ the winner leads
//	  │   ▲
//	  ▼   └── it reports that they have them
//	the former leader leads again, and delays its acknowledgements (a catch-up)
//
// None of this is in the metadata. A new controller forgets a catch-up, and whatever began the handover begins it again.
//
// testkit/scripts/testdata/handover.txt goes through these steps with an example.

const (
	// formerLeaderWait is how long a handover waits for the answer of a former leader that stays unfenced. After that it has failed.
	formerLeaderWait = 10 * time.Second
	// CatchUpWait is how long a catch-up is waited for. It is longer than replica.CatchUpMax.
	CatchUpWait = 6 * time.Second
	// unfitLeaderWait and unfitCatchUpWait replace them if the former leader is unfit: its followers may never get the records.
	unfitLeaderWait  = 500 * time.Millisecond
	unfitCatchUpWait = 700 * time.Millisecond
	// catchUpsMax is how many catch-ups in a row may succeed without the election after them succeeding too.
	catchUpsMax = 3
)

// handover is the part of an election's state that concerns its former leader.
type handover struct {
	// former is the former leader while it can answer, and otherwise NoNode. known is false if this controller has not seen it lead.
	former model.NodeID
	known  bool
	// answer is the wait for the former leader's answer.
	answer timeout.Timeout
	// before is the catch-up that has preceded the election, and next the one that follows the submitted command. Both may be nil.
	before, next *catchUp
}

// catchUp is the wait for a successor to get what a former leader, which leads again, has acknowledged.
type catchUp struct {
	leader, successor model.NodeID
	epoch             model.LeaderEpoch
	// preferFirst is set if the handover is a preferred leader election.
	preferFirst bool
	// firstBegan is when the first catch-up of this handover began, and successes how many of the earlier ones have succeeded.
	firstBegan time.Time
	successes  int
	began      time.Time
	// sent is when the last question or command was issued.
	sent      time.Time
	succeeded bool
}

// openHandover returns the handover of an election that has just begun. old is the previous image.
func (s *Supervisor) openHandover(now time.Time, old *meta.Image, key partitionKey, p *meta.Partition) handover {
	h := handover{former: model.NoNode, answer: timeout.Start(now, formerLeaderWait)}
	if was := findPartition(old, key); was != nil && was.Leader != model.NoNode {
		h.former, h.known = was.Leader, true
	}
	if c := s.catchUps[key]; c != nil && c.epoch+1 == p.LeaderEpoch {
		h.before = c
	}
	return h
}

// planCatchUp returns the catch-up that is to follow if the former leader is elected again, or nil if the handover is given up.
func (e *election) planCatchUp(now time.Time, former, successor *member) *catchUp {
	next := &catchUp{
		leader: former.node, successor: successor.node, epoch: e.epoch + 1, preferFirst: e.state().PreferFirst, firstBegan: now, began: now,
	}
	if c := e.handover.before; c != nil {
		next.firstBegan, next.successes = c.firstBegan, c.successes
	}
	if next.successes < catchUpsMax && (former.reluctant || next.preferFirst) {
		return next
	}
	return nil
}

// beginCatchUp is called when an election has ended, and begins the catch-up that was decided with it, if any.
func (s *Supervisor) beginCatchUp(key partitionKey, e *election, p *meta.Partition) {
	if c := e.handover.next; c != nil && c.leader == p.Leader && c.epoch == p.LeaderEpoch {
		s.catchUps[key] = c
	}
}

// servesFollowers reports whether followers may get records from a leader of a grade.
func servesFollowers(g Grade) bool { return g != Unreachable && g < Stuck }

// isUnfit reports whether a node has to give a partition up, since it has a better replica.
func (s *Supervisor) isUnfit(key partitionKey, p *meta.Partition, node model.NodeID) bool {
	return s.verdicts.hasBetter(s.image, PartitionRef{key.topic, key.partition}, p, node)
}

// catchUpAnswered handles an answer that belongs to no election. It reports whether that has ended a catch-up.
func (s *Supervisor) catchUpAnswered(node model.NodeID, item *AnswerItem) bool {
	c := s.catchUps[partitionKey{item.Topic, item.Partition}]
	if c == nil || c.succeeded || c.leader != node || c.epoch != item.LeaderEpoch {
		return false
	}
	c.succeeded, c.successes, c.sent = true, c.successes+1, time.Time{}
	return true
}

// advanceCatchUps asks leaders for their catch-ups, and resumes the handovers whose catch-ups have ended.
func (s *Supervisor) advanceCatchUps(now time.Time) {
	var preferred []PartitionName
	var unfit []model.NodeID
	for _, key := range slices.SortedFunc(maps.Keys(s.catchUps), partitionKey.compare) {
		c, p := s.catchUps[key], findPartition(s.image, key)
		if p == nil || p.LeaderEpoch != c.epoch || now.Sub(c.began) >= CatchUpWait {
			delete(s.catchUps, key)
			continue
		}
		if s.due(now, c.sent) {
			c.sent = now
			switch yields := s.isUnfit(key, p, c.leader); {
			case yields && (c.succeeded || now.Sub(c.firstBegan) >= unfitCatchUpWait):
				unfit = append(unfit, c.leader)
			case !c.succeeded:
				s.questions[c.leader] = append(s.questions[c.leader], QuestionItem{
					Topic: key.topic, Partition: key.partition, LeaderEpoch: c.epoch, CatchUp: true, Successor: c.successor,
				})
			case s.brokers[c.leader].leaving:
				s.brokers[c.leader].leave = time.Time{} // its next heartbeat repeats LeaveBroker
			case canHandOver(s.image, p):
				s.moves[key] = time.Time{}
			case c.preferFirst:
				preferred = append(preferred, PartitionName{s.image.Topics.ByID(key.topic).Name, key.partition})
			}
		}
		s.retryBy(c.sent.Add(s.timing.Retry))
	}
	if len(preferred) > 0 {
		s.commands = append(s.commands, PreferLeaders{Partitions: preferred})
	}
	slices.Sort(unfit)
	for _, node := range slices.Compact(unfit) {
		w := s.brokers[node]
		w.yield.yieldAt, w.yield.yieldPause = time.Time{}, 0
		s.yieldLeaders(now, node, w)
	}
}

// catchesUp reports whether a partition's handover waits for a catch-up.
func (s *Supervisor) catchesUp(key partitionKey) bool {
	c := s.catchUps[key]
	return c != nil && !c.succeeded
}
