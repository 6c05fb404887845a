package controller

import (
	"math"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// yieldSession paces the moves of leadership away from a broker that is not fit, and back to it.
type yieldSession struct {
	// handOverUntil is set if the broker is the active controller. Until then nothing is written to the metadata on its
	// account: it has to hand the quorum over first, and a write to its own disk would delay that.
	handOverUntil time.Time
	// yieldAt is when YieldLeaders may next be submitted, and yieldPause the pause before that. The pause grows while the
	// broker is elected again because its successors do not answer.
	yieldAt    time.Time
	yieldPause time.Duration
	// deposing is when YieldLeaders was submitted, until it has taken effect. deposedIn is then the index of an image that has it.
	deposing  time.Time
	deposedIn uint64
	// owed is set from when the broker yields until it has its partitions back. It gets each as soon as it is fit and in sync, from
	// returnAt to returnUntil. returned is when it last got some, unless it has yielded since.
	owed                            bool
	returnAt, returnUntil, returned time.Time
	// returnPause delays the return. It grows with each relapse, since some faults show only while a replica leads.
	returnPause time.Duration
}

const (
	handOverWait  = time.Second
	yieldPauseMin = time.Second
	yieldPauseMax = time.Minute
	// returnRetry is the pause before a preferred leader election for a recovered broker is repeated.
	returnRetry = 3 * time.Second
	// returnPauseMin is the delay of the return after a first relapse, which is a yield within relapseWithin of a return.
	returnPauseMin = 5 * time.Second
	relapseWithin  = 10 * time.Minute
)

// verdictChanged schedules what follows from a broker's new verdict.
func (s *Supervisor) verdictChanged(now time.Time, node model.NodeID, was, is *Verdict) {
	for _, w := range s.brokers { // any of them may have a new reason to yield, or a new successor
		y := &w.yield
		y.yieldAt, y.yieldPause = y.yieldAt.Add(-max(y.yieldPause-yieldPauseMin, 0)), 0
	}
	y := &s.brokers[node].yield
	if node == s.local.Node && is.Grade > was.Grade {
		y.handOverUntil = now.Add(handOverWait)
	}
	improved := is.Grade < was.Grade || len(is.replicas) < len(was.replicas) || len(is.UnreachedBy) < len(was.UnreachedBy)
	if !improved || s.timing.Prefer == 0 {
		return
	}
	s.preferBy(now.Add(s.timing.Prefer))
	if y.owed {
		y.returnAt, y.returnUntil = now.Add(y.returnPause), now.Add(s.timing.Prefer)
	}
}

// noteYield notes that a broker loses leaderships.
func (y *yieldSession) noteYield(now time.Time) {
	switch {
	case y.returned.IsZero():
	case now.Sub(y.returned) < relapseWithin:
		y.returnPause = min(max(2*y.returnPause, returnPauseMin), relapseWithin)
	default:
		y.returnPause = 0
	}
	y.owed, y.returned = true, time.Time{}
}

// mustBeFenced reports whether a broker has to be fenced, or to stay so, because it hangs or is stale. It may never learn of its
// successors, and fencing sends its clients elsewhere. It is spared for a partition that nobody else can lead, unless it would then
// serve others by outdated metadata.
func (s *Supervisor) mustBeFenced(now time.Time, node model.NodeID, w *brokerSession) bool {
	stale, hangs := s.verdicts[node].Stale, w.fitness.hangs()
	switch {
	case !stale && !hangs, now.Before(w.yield.handOverUntil):
		return false
	case w.fenced, !leadsAlone(s.image, node):
		return true
	}
	return stale && (hangs || w.fitness.applied < w.yield.deposedIn || len(s.verdicts.handovers(s.image, node)) > 0)
}

// leadsAlone reports whether a node leads a partition that has no other leader.
func leadsAlone(image *meta.Image, node model.NodeID) bool {
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Leader == node && !hasSuccessor(image, p, node) {
				return true
			}
		}
	}
	return false
}

// yieldLeaders moves leadership away from a broker wherever a better replica exists.
func (s *Supervisor) yieldLeaders(now time.Time, node model.NodeID, w *brokerSession) {
	y := &w.yield
	switch {
	case now.Before(y.yieldAt), now.Before(y.handOverUntil):
	case len(s.verdicts.handovers(s.image, node)) == 0:
		y.yieldPause = 0
	case s.allHaveReported():
		y.yieldPause = min(max(2*y.yieldPause, yieldPauseMin), yieldPauseMax)
		y.yieldAt = now.Add(y.yieldPause)
		y.noteYield(now)
		if s.verdicts.Unfit(node) { // a few bad replicas do not delay the metadata
			y.deposing = now
		}
		s.commands = append(s.commands, YieldLeaders{Node: node, Epoch: w.epoch})
	}
}

// mustApply returns HeartbeatAnswer.MustApply. A broker that is slow or cut off gets the metadata late, and keeps its lease meanwhile. It
// would serve an old log start, log end or committed offset after its successor has served a newer one.
func (s *Supervisor) mustApply(now time.Time, h *Heartbeat, y *yieldSession) uint64 {
	if !y.deposing.IsZero() {
		if now.Sub(y.deposing) < s.timing.Session && len(s.verdicts.handovers(s.image, h.Node)) > 0 {
			return math.MaxUint64 // the index is not known yet
		}
		y.deposing, y.deposedIn = time.Time{}, s.image.Index
	}
	if h.Applied >= y.deposedIn {
		return 0
	}
	return y.deposedIn
}

// returnLeaders starts preferred leader elections for a broker that has recovered, without waiting for Timing.Prefer.
func (s *Supervisor) returnLeaders(now time.Time, node model.NodeID, y *yieldSession) {
	if _, judged := s.verdicts[node]; judged && now.Before(y.yieldAt) {
		return // the partitions that it has just yielded may still seem to be its own
	}
	if !y.owed || now.Before(y.returnAt) || !now.Before(y.returnUntil) {
		return
	}
	var names []PartitionName
	y.owed = false
	for _, t := range s.image.Topics.Sorted() {
		for i := range t.Partitions {
			p, key := &t.Partitions[i], partitionKey{t.ID, model.Partition(i)}
			if p.Replicas[0] != node || p.Leader == node {
				continue
			}
			y.owed = true
			if len(names) < preferMax && !now.Before(s.preferred[key].Add(returnRetry)) &&
				checkPreferredElection(s.image, key, p, s.verdicts) == nil {
				s.preferred[key] = now
				names = append(names, PartitionName{t.Name, key.partition})
			}
		}
	}
	if len(names) > 0 {
		y.returned = now
		s.commands = append(s.commands, PreferLeaders{Partitions: names})
	}
}
