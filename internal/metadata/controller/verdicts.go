package controller

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// fitnessSession is what the Supervisor knows about a broker's fitness. None of it is in the metadata: the broker repeats its report
// in each heartbeat, and so tells the next controller.
type fitnessSession struct {
	// From the last heartbeat. disk is nil before the first.
	report  Fitness
	disk    *health.Report
	applied uint64
	at      time.Time

	// slowDisk is set from when the broker's disk is worse than those of most others, until it is fine or no other is better.
	slowDisk bool
	// awaited is the index of an image that the broker has to apply, and stalled for how long it has come no closer to that.
	awaited uint64
	stalled time.Duration
	// leaseless is for how long the broker has been without a lease or backing although it is not fenced: no answer arrives there.
	leaseless time.Duration
	// unreachedSince is the broker's first heartbeat since another could not reach it, or zero.
	unreachedSince time.Time
	// silenceSince is its first heartbeat with Fitness.Silence, or zero.
	silenceSince time.Time
}

const (
	// staleAfter is how long a broker may make no progress with metadata that others have applied. A disk that is known to be slow
	// explains more, and one that hangs leaves no hope.
	staleAfter     = 2 * time.Second
	staleAfterSlow = 10 * time.Second
	staleAfterHung = 300 * time.Millisecond
	// leaselessMax is how long a broker may send heartbeats without getting a lease, while others get theirs.
	leaselessMax = 1500 * time.Millisecond
	// stallStepMax is the most that the time between two heartbeats counts: the broker or the controller may have been paused.
	stallStepMax = time.Second
	// unreachedAfter is how long a broker has to send heartbeats while it is not reached. A process that was only paused is
	// reached again by then, and the broker has reported whom it reaches itself.
	unreachedAfter = 700 * time.Millisecond
	// checkedWithin is how long the brokers need to find out whom they reach.
	checkedWithin = 2500 * time.Millisecond
)

// Verdicts returns the current verdicts.
func (s *Supervisor) Verdicts() Verdicts { return s.verdicts }

// FencedAsStuck returns the brokers that run, but are fenced because their disks hang or else because they are stale, in order.
func (s *Supervisor) FencedAsStuck(now time.Time) (hung, stale []model.NodeID) {
	for _, node := range slices.Sorted(maps.Keys(s.verdicts)) {
		switch w := s.brokers[node]; {
		case !w.fenced || now.Sub(w.heard) > w.timeout:
		case w.fitness.hangs():
			hung = append(hung, node)
		case s.verdicts[node].Stale:
			stale = append(stale, node)
		}
	}
	return hung, stale
}

// NoSuccessors returns the brokers to which a controller that is not fit must not hand the quorum: all but those known to be fit.
func (s *Supervisor) NoSuccessors() (nodes []model.NodeID) {
	for node, w := range s.brokers {
		if w.fenced || w.leaving || w.fitness.at.IsZero() || s.verdicts.Unfit(node) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// allHaveReported reports whether each broker that is up has sent this controller a heartbeat. One that has not may be no better
// than those that have.
func (s *Supervisor) allHaveReported() bool {
	for _, f := range s.others(model.NoNode) {
		if f.at.IsZero() {
			return false
		}
	}
	return true
}

// hangs reports whether the broker's disk hangs while those of others do not.
func (f *fitnessSession) hangs() bool { return f.slowDisk && f.diskIsHung() }

func (f *fitnessSession) diskIsHung() bool { return f.disk != nil && f.disk.State == health.Hung }

// judge takes the report in a heartbeat, and updates the broker's verdict. It is derived from the newest reports each time, and so
// ends with its cause.
func (s *Supervisor) judge(now time.Time, h *Heartbeat, w *brokerSession) Verdict {
	f := &w.fitness
	var report Fitness
	if h.Fitness != nil {
		report = *h.Fitness
	}
	f.slowDisk = s.hasWorseDisk(h, f.slowDisk || h.Yielding)
	s.trackProgress(now, h, &report, f)
	f.leaseless += min(now.Sub(f.at), stallStepMax)
	if !h.First || w.fenced || f.at.IsZero() {
		f.leaseless = 0
	}
	f.report, f.disk, f.applied, f.at = report, h.Disk, h.Applied, now

	v := Verdict{Grade: report.Grade, Stale: s.isStale(h, f) || s.missesAnswers(h, f), UnreachedBy: s.unreachedBy(now, h.Node, f)}
	switch {
	case v.Stale || f.hangs():
		v.Grade = max(v.Grade, Stuck)
	case f.slowDisk:
		v.Grade = max(v.Grade, Slow)
	}
	if len(v.UnreachedBy) > 0 {
		v.unreached = report.Unreached
	}
	v.doubted = f.awaitsCheck(now)
	if len(report.Replicas) > 0 {
		v.replicas = make(map[PartitionRef]Grade, len(report.Replicas))
		for _, r := range report.Replicas {
			v.replicas[r.PartitionRef] = max(v.replicas[r.PartitionRef], r.Grade)
		}
	}
	if was := s.verdicts[h.Node]; !v.equal(&was) {
		s.setVerdict(h.Node, v)
		s.verdictChanged(now, h.Node, &was, &v)
	}
	return v
}

func (v *Verdict) equal(other *Verdict) bool {
	return v.Grade == other.Grade && v.Stale == other.Stale && v.doubted == other.doubted && slices.Equal(v.UnreachedBy, other.UnreachedBy) &&
		slices.Equal(v.unreached, other.unreached) && maps.Equal(v.replicas, other.replicas)
}

// setVerdict replaces s.verdicts, which commands may be reading.
func (s *Supervisor) setVerdict(node model.NodeID, v Verdict) {
	next := make(Verdicts, len(s.verdicts)+1)
	maps.Copy(next, s.verdicts)
	next[node] = v
	if v.equal(new(Verdict)) {
		delete(next, node)
	}
	if len(next) == 0 {
		next = nil
	}
	s.verdicts = next
}

// others yields what is known of the brokers other than node that are up.
func (s *Supervisor) others(node model.NodeID) func(yield func(model.NodeID, *fitnessSession) bool) {
	return func(yield func(model.NodeID, *fitnessSession) bool) {
		for other, w := range s.brokers {
			if other != node && !w.fenced && !yield(other, &w.fitness) {
				return
			}
		}
	}
}

// alike yields the nodes with which a node is compared: those that are up, and could do its work. For a broker those are the other
// brokers, and for a dedicated controller the other voters. The two kinds usually have different storage, so if that of all brokers
// stalls, each would be worse than the controllers, which cannot lead a partition.
func (s *Supervisor) alike(node model.NodeID) iter.Seq[*fitnessSession] {
	return func(yield func(*fitnessSession) bool) {
		dedicated := s.image.Brokers.ByID(node).ControllerOnly()
		for id, other := range s.others(node) {
			if (s.image.Brokers.ByID(id).ControllerOnly() == dedicated || dedicated && other.report.Votes) && !yield(other) {
				return
			}
		}
	}
}

// hasWorseDisk returns the next value of fitnessSession.slowDisk.
func (s *Supervisor) hasWorseDisk(h *Heartbeat, had bool) bool {
	if h.Disk == nil || h.Disk.State == health.Fine {
		return false
	}
	var disks []health.Report
	for other := range s.alike(h.Node) {
		if other.disk != nil {
			disks = append(disks, *other.disk)
		}
	}
	if had {
		return len(disks) == 0 || slices.ContainsFunc(disks, func(d health.Report) bool { return d.State < h.Disk.State })
	}
	return h.Disk.WorseThanMost(disks)
}

// trackProgress notes whether a broker has advanced towards the controller's image. Time in which the others have not applied that
// either does not count: an image may keep all of them busy.
func (s *Supervisor) trackProgress(now time.Time, h *Heartbeat, report *Fitness, f *fitnessSession) {
	switch newest := s.image.Index; {
	case f.at.IsZero() && report.Stale: // an earlier controller has waited long enough
		f.awaited, f.stalled = newest, staleAfterSlow
	case h.Applied >= f.awaited:
		f.awaited, f.stalled = newest, 0
	case h.Applied > f.applied, report.Applying != 0 && report.Applying != f.report.Applying:
		f.stalled = 0
	case f.hangs(), s.othersAreAhead(h.Node, f):
		f.stalled += min(now.Sub(f.at), stallStepMax)
	}
}

// isStale reports whether a broker has stopped applying metadata that at least half of the others have applied. One without a Fitness
// does not report its progress with a large image, and so is judged only if its disk hangs.
func (s *Supervisor) isStale(h *Heartbeat, f *fitnessSession) bool {
	switch {
	case h.Applied >= f.awaited:
		return false
	case f.hangs():
		return f.stalled >= staleAfterHung
	case h.Fitness == nil, f.stalled < staleAfter, f.stalled < staleAfterSlow && f.disk != nil && f.disk.State != health.Fine:
		return false
	}
	return s.othersAreAhead(h.Node, f)
}

// othersAreAhead reports whether half of the others have applied what a broker waits for. Among brokers whose disks all hang, the one
// that is ahead is no better: its sync has only happened to end first.
func (s *Supervisor) othersAreAhead(node model.NodeID, f *fitnessSession) bool {
	return s.halfOfOthers(node, func(other *fitnessSession) bool {
		return other.applied >= f.awaited && (!f.diskIsHung() || !other.diskIsHung())
	})
}

// missesAnswers reports whether a broker's heartbeats arrive, and their answers do not. It then hears of no metadata either. One
// that other brokers back does not count, since it goes on serving: the controller may merely be far away.
func (s *Supervisor) missesAnswers(h *Heartbeat, f *fitnessSession) bool {
	return h.Fitness != nil && f.leaseless >= leaselessMax &&
		s.halfOfOthers(h.Node, func(other *fitnessSession) bool { return !other.at.IsZero() && other.leaseless == 0 })
}

// halfOfOthers reports whether something holds for at least half of the nodes that are alike, and for at least one.
func (s *Supervisor) halfOfOthers(node model.NodeID, holds func(*fitnessSession) bool) bool {
	some, all := 0, 0
	for other := range s.alike(node) {
		all++
		if holds(other) {
			some++
		}
	}
	return some > 0 && 2*some >= all
}

// unreachedBy returns Verdict.UnreachedBy.
func (s *Supervisor) unreachedBy(now time.Time, node model.NodeID, f *fitnessSession) []model.NodeID {
	var nodes []model.NodeID
	for id, other := range s.others(node) {
		if slices.Contains(other.report.Unreached, node) {
			nodes = append(nodes, id)
		}
	}
	switch {
	case len(nodes) == 0:
		f.unreachedSince = time.Time{}
	case f.unreachedSince.IsZero():
		f.unreachedSince = now
	case now.Sub(f.unreachedSince) >= unreachedAfter:
		slices.Sort(nodes)
		return nodes
	}
	return nil
}

// awaitsCheck returns Verdict.doubted.
func (f *fitnessSession) awaitsCheck(now time.Time) bool {
	if !f.report.Silence {
		f.silenceSince = time.Time{}
	} else if f.silenceSince.IsZero() {
		f.silenceSince = now
	}
	return now.Sub(f.silenceSince) < checkedWithin || now.Sub(f.unreachedSince) < unreachedAfter
}

// wantedChecks returns what all brokers have to check because one of them is in trouble: their idle disks, until it has a verdict,
// and whom they reach. A broker whose disk hangs may be fenced before it finds the controller, and needs its verdict all the same.
func (s *Supervisor) wantedChecks(now time.Time) (disks, peers bool) {
	for _, w := range s.brokers {
		f := &w.fitness
		runs := !w.fenced || now.Sub(f.at) <= w.timeout
		disks = disks || runs && !f.slowDisk && f.disk != nil && f.disk.Troubled()
		peers = peers || !w.fenced && (f.report.Silence || len(f.report.Unreached) > 0)
	}
	return disks, peers
}
