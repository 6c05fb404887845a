package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// callTimeout bounds a call to another node, or to the quorum, that does not involve the store.
const callTimeout = 5 * time.Second

// Quorum is the metadata quorum. *quorum.Quorum implements it.
type Quorum interface {
	Leader() model.NodeID
	TransferLeadershipAvoiding(nodes []model.NodeID)
	// Submit fails on a node that is not the active controller.
	Submit(ctx context.Context, command controller.Command) (any, error)
}

// Options configure a Service.
type Options struct {
	// Relay has the node's id, metadata, partitions and connections.
	Relay  *relay.Relay
	Quorum Quorum
	// Store returns the store of a folder: the cluster's own, or one of meta.Bucket.Sources.
	Store  func(folder string) objstore.Store
	Bucket *tier.Bucket
	Copier *tiering.Copier
	// Owner creates the cluster's folder, and confirms that it is this cluster's alone.
	Owner *tiering.Folder
	// URL is remote.storage.url.
	URL string
	// Settings gives the settings that govern the cluster.
	Settings meta.ClusterSettings
	// CutOff reports whether the active controller hears no broker.
	CutOff func() bool
	// Secret is this node's remote.restore.secret.key.
	Secret string
	Logger *slog.Logger
}

// Service writes restore points and sweeps the store on the active controller, and serves the controller's requests on
// every node. Its methods may be called concurrently.
type Service struct {
	Options
	// stall is set while no point could be written for a whole retention.
	stall        atomic.Pointer[stall]
	uploadFailed atomic.Bool // see recheckStore

	mu struct {
		sync.Mutex
		// status has the failures and the counters.
		status Status
		// cuts has the offset up to which the newest point covers each partition that this node led at the last report.
		// The map is replaced, never modified, so a reader may keep using it after unlocking.
		cuts map[partitionID]model.Offset
		// covered is when the newest point was last seen to have all records of this node's partitions.
		covered time.Time
	}
}

type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// New returns a service. It starts nothing.
func New(o Options) *Service {
	s := &Service{Options: o}
	s.mu.covered = time.Now()
	return s
}

// Run writes restore points and sweeps whenever this node is the active controller, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { (&pointWriter{Service: s}).loop(ctx) })
	loops.Go(func() { (&sweeper{Service: s, clocks: make(map[string]*rules.ExpiryClock)}).loop(ctx) })
	loops.Wait()
	return nil
}

// schedule determines whether and how often this node runs rounds and sweeps.
type schedule struct {
	settings.RemoteValues
	active bool // this node is the active controller, and no restore is running
	// owned counts the folders that were taken over, so that a take-over ends a pause.
	owned int
}

func (s *Service) scheduleIn(image *meta.Image) schedule {
	return schedule{
		RemoteValues: s.Settings.In(image).RemoteValues(),
		active:       s.Quorum.Leader() == s.Relay.Node && !image.Bucket.Restoring(),
		owned:        max(len(rules.Folders(image))-1, 0),
	}
}

// secretIn returns the secret that encrypts the users. It is "", which leaves the users out, if the brokers have another one.
func (s *Service) secretIn(image *meta.Image) string {
	if image.CheckNeeded(s.Relay.Node, settings.RestoreSecretKey) != nil {
		return ""
	}
	return s.Secret
}

// pause sleeps for length, or until new metadata changes the schedule.
func (s *Service) pause(ctx context.Context, sched schedule, length time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return s.scheduleIn(i) != sched }); err != nil {
		<-ctx.Done() // AwaitImage fails early during shutdown; avoid a busy loop
	}
}

// confirmedImage returns an image that includes all metadata committed before the call.
func (s *Service) confirmedImage(ctx context.Context) (*meta.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return nil, fmt.Errorf("confirm the metadata: %w", err)
	}
	return image, nil
}

var errBucketChanged = errors.New("another node has changed the metadata of the object store meanwhile")

// setPoints commits the newest and the oldest kept point. It is a compare-and-swap: if the metadata's Bucket has
// changed since bucket was read, it returns errBucketChanged. It must follow an Owner.Confirm.
//
// It goes on without the stamps if they cannot be written, since a full store gets room only once points expire.
func (s *Service) setPoints(ctx context.Context, bucket meta.Bucket, newest, oldest meta.RestorePoint) error {
	_ = s.Owner.Stamp(ctx) // as in Owner.Advance
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	bucket.Generation++
	bucket.Newest = newest
	bucket.Oldest = oldest
	if _, err := s.Quorum.Submit(limited, controller.UpdateBucket{Next: bucket}); err != nil {
		return fmt.Errorf("record the restore points in the metadata: %w", err)
	}
	if is := &s.Relay.Image().Bucket; is.Generation != bucket.Generation || is.Newest != newest || is.Oldest != oldest {
		return errBucketChanged
	}
	_ = s.Owner.Stamp(ctx) // the next round tries again
	return nil
}

// Status is what a node knows about restore points and the sweep.
type Status struct {
	// Enabled is false if remote.storage.lag.max.ms is -1. LostRecords and Lost are then 0.
	Enabled bool
	// Active is set on the active controller, which writes the points and sweeps.
	Active bool
	// Newest and Oldest are the newest and the oldest kept point. An idle cluster writes no points, so an old Newest is
	// no sign of a failure.
	Newest, Oldest meta.RestorePoint

	// LostRecords is the number of offsets that a restore would lack now, in the partitions that this node leads and
	// copies without delay. The cluster's figure is the sum over its nodes.
	LostRecords int64
	// Lost is the time span of writes that a restore might lose now, or 0 if the newest point is known to be up to
	// date. The cluster's figure is the maximum over its nodes.
	Lost time.Duration

	// Failure is why the last attempt to write a point has failed or holds partitions back, or "". FailingSince is when
	// the first such attempt in a row began. The controller tells all nodes.
	Failure      string
	FailingSince time.Time

	// HeldUntil is when the last hold of a folder that was taken over ends; see point.Hold.
	HeldUntil time.Time
	holdsRead int // the number of folders that HeldUntil covers

	// The rest counts what this node has done since it started, mostly as the active controller.
	Written, Failed int64 // attempts to write a point
	PointBytes      int64 // the size of the last point
	Sweep           SweepStatus
}

// SweepStatus holds a node's statistics of the sweep, which deletes unneeded objects from the store.
type SweepStatus struct {
	// Finished is when the last complete sweep ended; zero if there was none.
	Finished                     time.Time
	Completed, Failed            int64
	DeletedObjects, DeletedBytes int64
	// Failure is why the last sweep was not complete, or "". FailingSince is when the first such sweep in a row began.
	Failure      string
	FailingSince time.Time
}

// Status returns the current status. It contacts neither the store nor another node.
func (s *Service) Status() Status {
	image := s.Relay.Image()
	now := time.Now()
	sched := s.scheduleIn(image)
	lost := s.lostRecords(image)
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.mu.status
	status.Enabled = sched.LagMax > 0
	status.Active = sched.active
	status.Newest = image.Bucket.Newest
	status.Oldest = image.Bucket.Oldest
	// A new hold is read only when the running sweep has ended. It lasts for at least this cluster's retention.
	if least := now.Add(sched.RestoreRetention); sched.owned > status.holdsRead && least.After(status.HeldUntil) {
		status.HeldUntil = least
	}
	if !status.Enabled {
		status.Failure = ""
		status.FailingSince = time.Time{}
		return status
	}
	if lost == 0 {
		s.mu.covered = now
	}
	status.LostRecords = lost
	status.Lost = max(min(now.Sub(s.mu.covered), now.Sub(status.Newest.Time.Time())), 0)
	if status.Failure != "" { // metadata changes and other nodes' records may be unsaved too
		status.Lost = max(status.Lost, now.Sub(status.FailingSince))
	}
	return status
}

// lostRecords counts the committed offsets above the newest point's cut, in the covered partitions that this node
// leads. For a partition whose leadership began after the last report, the cut is unknown, and only the current leader
// epoch counts.
func (s *Service) lostRecords(image *meta.Image) (lost int64) {
	s.mu.Lock()
	cuts := s.mu.cuts
	s.mu.Unlock()
	for p := range s.Relay.Partitions.All() {
		state := p.State()
		topic := image.Topics.ByID(p.TopicID())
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

// applyReport stores the outcome of a round from the controller's stepReport request.
func (s *Service) applyReport(r *request) {
	cuts := make(map[partitionID]model.Offset, len(r.tasks))
	for _, t := range r.tasks {
		cuts[t.partitionID] = t.to
	}
	s.update(func(status *Status) {
		status.Failure = r.failure
		status.FailingSince = time.Time{}
		if r.failure != "" {
			status.FailingSince = time.Now().Add(-r.failingFor)
		}
		if len(cuts) > 0 { // keep the old cuts if the controller could not read the newest point
			s.mu.cuts = cuts
		}
	})
	s.Status() // called for its side effect of updating s.mu.covered
}

// update calls change while holding s.mu.
func (s *Service) update(change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.mu.status)
}
