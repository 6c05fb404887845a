package restorepoint

import (
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Status is what a node knows about restore points and the sweep.
type Status struct {
	// Enabled is false if remote.storage.lag.max.ms is -1. Nothing counts as lost then.
	Enabled bool
	// Active is set on the active controller, which writes the points and sweeps.
	Active bool
	// Newest and Oldest are the ends of the kept points. Newest grows old in an idle cluster.
	Newest, Oldest meta.RestorePoint

	// LostRecords is the number of offsets that a restore would lack now, in the partitions that this node leads and
	// copies without delay. The cluster's figure is the sum over its nodes.
	LostRecords int64
	// Lost is for how long the newest point may have lacked something; 0 if it is known to lack nothing. The cluster's
	// figure is the largest of its nodes.
	Lost time.Duration

	// Failure is why the last attempt to write a point has failed, or "". FailingSince is when the first attempt after the
	// last success began. The controller tells all nodes.
	Failure      string
	FailingSince time.Time

	// The rest counts what this node has done since it started, mostly as the active controller.
	Written, Failed int64 // attempts to write a point
	PointBytes      int64 // the size of the last point
	Sweep           SweepStatus
}

// SweepStatus has a node's figures of the sweep.
type SweepStatus struct {
	// Finished is when the last complete sweep ended; zero if there was none.
	Finished                     time.Time
	Completed, Failed            int64
	DeletedObjects, DeletedBytes int64
	// Failure is why the last sweep was not complete, or "". FailingSince is when the first such sweep in a row began.
	Failure      string
	FailingSince time.Time
}

// Status returns the present status. It asks neither the store nor another node.
func (s *Service) Status() Status {
	image, now := s.Relay.Image(), time.Now()
	d, lost := s.dutyIn(image), s.lostRecords(image)
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.mu.status
	status.Enabled, status.Active, status.Newest, status.Oldest = d.LagMax > 0, d.active, image.Bucket.Newest, image.Bucket.Oldest
	if !status.Enabled || !image.Version.HasRemoteLogs() {
		status.Failure, status.FailingSince = "", time.Time{}
		return status
	}
	if lost == 0 {
		s.mu.covered = now
	}
	status.LostRecords, status.Lost = lost, max(min(now.Sub(s.mu.covered), now.Sub(status.Newest.Time.Time())), 0)
	if status.Failure != "" { // the metadata, or another node's partitions, wait too
		status.Lost = max(status.Lost, now.Sub(status.FailingSince))
	}
	return status
}

// lostRecords counts the offsets above the cut in the partitions that this node leads. Of a partition that it has begun to
// lead since the last report, only what was written since is known.
func (s *Service) lostRecords(image *meta.Image) (lost int64) {
	s.mu.Lock()
	cuts := s.mu.cuts
	s.mu.Unlock()
	for p := range s.Relay.Partitions.All() {
		state, topic := p.State(), image.Topics.ByID(p.TopicID())
		if !state.Leading || topic == nil || coverageOf(p.Values(), topic) != point.Covered {
			continue
		}
		cut, known := cuts[partitionID{topic.ID, p.Name().Partition}]
		if !known {
			cut = state.EpochStart
		}
		o := p.Offsets()
		lost += max(int64(o.HighWatermark-max(cut, o.Start)), 0)
	}
	return lost
}

// takeReport notes what the controller has told after a round.
func (s *Service) takeReport(r *request) {
	cuts := make(map[partitionID]model.Offset, len(r.tasks))
	for _, t := range r.tasks {
		cuts[t.partitionID] = t.to
	}
	s.update(func(status *Status) {
		status.Failure, status.FailingSince = r.failure, time.Time{}
		if r.failure != "" {
			status.FailingSince = time.Now().Add(-r.failingFor)
		}
		if len(cuts) > 0 { // none: the controller could not read the newest point
			s.mu.cuts = cuts
		}
	})
	s.Status() // notes if nothing is lost
}

func (s *Service) update(change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.mu.status)
}
