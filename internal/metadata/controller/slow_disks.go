package controller

import (
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// diskSession is what the Supervisor knows about a broker's disks (docs/adr/0040).
//
// A broker yields from when its disk is worse than those of most others until it is fine again. Meanwhile it leads only
// partitions that no other broker can lead. That is not in the metadata: the broker repeats it in its heartbeats, and so
// tells the next controller.
type diskSession struct {
	report   *health.Report // from the last heartbeat; nil before the first, and from release 0.4
	yielding bool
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
	// awaited is the index of an image that the broker has to apply, and awaitedSince when the controller had it.
	awaited      uint64
	awaitedSince time.Time
	// returnUntil is set when the broker stops yielding. Until then it gets back each partition as soon as it is in sync.
	returnUntil time.Time
}

const (
	handOverWait  = time.Second
	yieldPauseMin = time.Second
	yieldPauseMax = time.Minute
	// applyWithin is how long a broker with a hung disk may take to apply an image before it counts as stale.
	applyWithin = 300 * time.Millisecond
	// returnRetry is the pause before a preferred leader election for a recovered broker is repeated.
	returnRetry = 3 * time.Second
)

// Yielding returns the brokers that yield, in order.
func (s *Supervisor) Yielding() []model.NodeID {
	var nodes []model.NodeID
	for node, w := range s.brokers {
		if w.disk.yielding {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Hung returns the brokers that run, but are fenced because their disks hang, in order.
func (s *Supervisor) Hung(now time.Time) []model.NodeID {
	return slices.DeleteFunc(s.Yielding(), func(node model.NodeID) bool {
		w := s.brokers[node]
		return !w.fenced || w.disk.report.State != health.Hung || now.Sub(w.heard) > s.timing.Session
	})
}

// judgeDisk takes the report in a heartbeat, and decides whether the broker yields.
func (s *Supervisor) judgeDisk(now time.Time, h *Heartbeat, b *meta.Broker, w *brokerSession) {
	d := &w.disk
	was := d.yielding || h.Yielding
	yields := h.Disk != nil && h.Disk.State != health.Fine && (was || h.Disk.WorseThanMost(s.otherDisks(h.Node)))
	if yields && !d.yielding && h.Node == s.local.Node {
		d.handOverUntil = now.Add(handOverWait)
	}
	if h.Yielding && d.report == nil { // an earlier controller may have deposed it
		d.deposedIn = s.image.Index
	}
	d.report, d.yielding = h.Disk, yields
	w.leaving = b.Leaving || d.yielding
	if was && !d.yielding {
		d.returnUntil = now.Add(s.timing.Prefer)
	}
}

// otherDisks returns the reports of the other brokers that are up.
func (s *Supervisor) otherDisks(node model.NodeID) []health.Report {
	var reports []health.Report
	for other, w := range s.brokers {
		if other != node && !w.fenced && w.disk.report != nil {
			reports = append(reports, *w.disk.report)
		}
	}
	return reports
}

// comparing reports whether a broker's disk is in trouble and waits for a verdict, which needs fresh reports from all.
func (s *Supervisor) comparing() bool {
	for _, w := range s.brokers {
		if d := &w.disk; !w.fenced && !d.yielding && d.report != nil && d.report.Troubled() {
			return true
		}
	}
	return false
}

// mustBeFenced reports whether a broker that yields has to be fenced too, or to stay so, because its disk hangs. That takes it
// out of the ISRs and sends its clients elsewhere. It is spared only while it applies the metadata, and leads a partition
// that nobody else can: that one may be on another disk, or still be readable.
func (s *Supervisor) mustBeFenced(now time.Time, h *Heartbeat, w *brokerSession) bool {
	d := &w.disk
	if !d.yielding || d.report.State != health.Hung || now.Before(d.handOverUntil) {
		d.awaited = 0
		return false
	}
	if h.Applied >= d.awaited {
		d.awaited, d.awaitedSince = s.image.Index, now
	}
	return w.fenced || now.Sub(d.awaitedSince) >= applyWithin || !leadsAlone(s.image, h.Node)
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

// moveLeaders moves leadership away from a broker that yields, or back to one that has recovered.
func (s *Supervisor) moveLeaders(now time.Time, h *Heartbeat, w *brokerSession) {
	d := &w.disk
	switch {
	case w.fenced:
	case !d.yielding:
		d.yieldAt, d.yieldPause = time.Time{}, 0
		s.returnLeaders(now, h.Node, d)
	case now.Before(d.yieldAt), now.Before(d.handOverUntil):
	case len(yieldable(s.image, h.Node, s.Yielding())) == 0:
		d.yieldPause = 0
	default:
		d.yieldPause = min(max(2*d.yieldPause, yieldPauseMin), yieldPauseMax)
		d.yieldAt, d.deposing = now.Add(d.yieldPause), now
		s.commands = append(s.commands, YieldLeaders{Node: h.Node, Epoch: h.BrokerEpoch, Yielding: s.Yielding()})
	}
}

// mustApply returns HeartbeatAnswer.MustApply. A slow disk delays the metadata by seconds, during which the broker keeps its lease. It
// would serve an old log start, log end or committed offset after its successor has served a newer one.
func (s *Supervisor) mustApply(now time.Time, h *Heartbeat, d *diskSession) uint64 {
	if !d.deposing.IsZero() {
		if now.Sub(d.deposing) < s.timing.Session && len(yieldable(s.image, h.Node, s.Yielding())) > 0 {
			return math.MaxUint64 // the index is not known yet
		}
		d.deposing, d.deposedIn = time.Time{}, s.image.Index
	}
	if h.Applied >= d.deposedIn {
		return 0
	}
	return d.deposedIn
}

// returnLeaders starts preferred leader elections for a broker that has recovered, without waiting for Timing.Prefer.
func (s *Supervisor) returnLeaders(now time.Time, node model.NodeID, d *diskSession) {
	if !now.Before(d.returnUntil) {
		return
	}
	var names []PartitionName
	away := false
	for _, t := range s.image.Topics.Sorted() {
		for i := range t.Partitions {
			p, key := &t.Partitions[i], partitionKey{t.ID, model.Partition(i)}
			if p.Replicas[0] != node || p.Leader == node {
				continue
			}
			away = true
			if len(names) < preferMax && checkPreferredElection(s.image, p, nil) == nil && !now.Before(s.preferred[key].Add(returnRetry)) {
				s.preferred[key] = now
				names = append(names, PartitionName{t.Name, key.partition})
			}
		}
	}
	if !away {
		d.returnUntil = time.Time{}
	}
	if len(names) > 0 {
		s.commands = append(s.commands, PreferLeaders{Partitions: names})
	}
}

// YieldLeaders starts elections for the partitions that a broker leads, where enough other replicas can decide them without it.
// The broker stays in their ISRs.
type YieldLeaders struct {
	Node  model.NodeID
	Epoch model.BrokerEpoch
	// Yielding lists the brokers that are no successors.
	Yielding []model.NodeID
}

// Name implements Command.
func (YieldLeaders) Name() string { return "YieldLeaders" }

// Decide implements Command.
func (c YieldLeaders) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	if _, err := registered(image, c.Node, c.Epoch); err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	for _, r := range yieldable(image, c.Node, c.Yielding) {
		records = append(records, &meta.PartitionChangeRecord{Topic: r.Topic, Index: r.Partition, Elect: true, Leader: model.NoNode})
	}
	return records, BrokerChanged{}, nil
}

// yieldable returns the partitions that a node leads, and whose election would be won by a broker that does not yield.
func yieldable(image *meta.Image, node model.NodeID, yielding []model.NodeID) []PartitionRef {
	var all []PartitionRef
	for t, i := range TransferableLeaderships(image, node) {
		p := &t.Partitions[i]
		successors := filter(p.ISR, func(n model.NodeID) bool {
			return n != node && mayLead(image, p, n) && !image.Brokers.ByID(n).Leaving && !slices.Contains(yielding, n)
		})
		if len(successors) >= isr.ElectionAnswers(len(p.ISR)) {
			all = append(all, PartitionRef{t.ID, i})
		}
	}
	return all
}

// avoidYielding gives the new partitions among some records a leader that does not yield, where they have one. The order of
// their replicas stays, so the preferred one leads after its recovery.
func avoidYielding(records []meta.Record, yielding []model.NodeID) []meta.Record {
	for _, record := range records {
		r, ok := record.(*meta.PartitionRecord)
		if !ok || !slices.Contains(yielding, r.Leader) {
			continue
		}
		if others := without(r.ISR, yielding); len(others) > 0 {
			r.Leader = others[int(r.Index)%len(others)]
		}
	}
	return records
}
