package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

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
	// Folder returns meta.Bucket.ID, which it creates if need be, once this node has seen that its store has the folder.
	Folder func(ctx context.Context) (string, error)
	// Static has the broker settings from startup.
	Static map[string]string
	// Secret is remote.restore.secret.key.
	Secret string
	Logger *slog.Logger
}

// Service is a node's part in restore points and in the sweep. Its methods may be called concurrently.
type Service struct {
	Options

	mu struct {
		sync.Mutex
		// status has the failures and the counters.
		status Status
		// cuts is how far the newest point covers the partitions that this node led at the last report. It is replaced whole.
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
	loops.Go(func() { (&rounds{Service: s}).loop(ctx) })
	loops.Go(func() { (&sweeper{Service: s}).loop(ctx) })
	loops.Wait()
	return nil
}

// duty is what decides whether a node runs rounds and sweeps, and how often.
type duty struct {
	settings.RemoteValues
	active bool
}

func (s *Service) dutyIn(image *meta.Image) duty {
	return duty{
		RemoteValues: image.TopicLayers(new(meta.Topic), s.Relay.Node, s.Static).RemoteValues(),
		active:       s.Quorum.Leader() == s.Relay.Node && image.Version.HasRemoteLogs() && !image.Bucket.Restoring(),
	}
}

// pause returns after a time, or once new metadata shows another duty.
func (s *Service) pause(ctx context.Context, d duty, length time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return s.dutyIn(i) != d }); err != nil {
		<-ctx.Done() // no metadata comes any more: the node stops
	}
}

// confirmedImage returns an image with all that was committed before the call.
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

// setPoints commits the ends of the kept points, unless the metadata of the store has changed since it was as given.
func (s *Service) setPoints(ctx context.Context, bucket meta.Bucket, newest, oldest meta.RestorePoint) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	bucket.Generation, bucket.Newest, bucket.Oldest = bucket.Generation+1, newest, oldest
	if _, err := s.Quorum.Submit(ctx, controller.UpdateBucket{Next: bucket}); err != nil {
		return fmt.Errorf("record the restore points in the metadata: %w", err)
	}
	if is := &s.Relay.Image().Bucket; is.Generation != bucket.Generation || is.Newest != newest || is.Oldest != oldest {
		return errBucketChanged
	}
	return nil
}
