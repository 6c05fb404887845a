package relay

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/peer"
)

const (
	// pauseMin and pauseMax are the pauses between attempts. New metadata ends a pause. They are
	// short, since nothing tells when a new leader is ready.
	pauseMin = 2 * time.Millisecond
	pauseMax = 250 * time.Millisecond
	// slowAfter is how long a leader may take before the asker looks whether it leads still.
	slowAfter = 200 * time.Millisecond
)

// Relay is a node's way to leaders. All methods may be called concurrently.
type Relay struct {
	Node  model.NodeID
	Image func() *meta.Image
	// AwaitImage returns the newest image once until says so of it, or ctx ends.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// Newest returns an image with all that was committed when it was called, or an error.
	Newest     func(ctx context.Context) (*meta.Image, error)
	Partitions *partition.Set
	// Network reaches the other nodes; nil where there are none.
	Network Network

	readers atomic.Int32 // calls of boundsHere under way
}

// Network is package peer's.
type Network interface {
	RequestSince(ctx context.Context, since model.Protocol, to model.NodeID, kind peer.Kind, body []byte) ([]byte, error)
}

// Target is a partition, and the node that is taken to lead it.
type Target struct {
	Topic     model.TopicID
	Partition model.Partition
	Leader    model.NodeID
}

// TargetIn looks a partition's leader up. One that does not exist has model.NoNode.
func TargetIn(image *meta.Image, id model.TopicID, p model.Partition) Target {
	to := Target{Topic: id, Partition: p, Leader: model.NoNode}
	if topic := image.Topics.ByID(id); topic != nil && p >= 0 && int(p) < len(topic.Partitions) {
		to.Leader = topic.Partitions[p].Leader
	}
	return to
}

// A request names a partition by: uuid topic | int32 partition.

func appendTarget(w codec.Writer, to Target) codec.Writer {
	return w.UUID(to.Topic).Int32(int32(to.Partition))
}

func readTarget(r *codec.Reader) Target {
	return Target{Topic: r.UUID(), Partition: model.Partition(r.Int32())}
}

var errNoLeader = errors.New("the partition has no leader")

// Ask sends a request to a leader on another node. It gives up when the partition has another
// leader: a node that hangs, or whose network is silent, does not say that it was replaced.
func (r *Relay) Ask(ctx context.Context, to Target, kind peer.Kind, body []byte) ([]byte, error) {
	if to.Leader == model.NoNode || r.Network == nil {
		return nil, errNoLeader
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(slowAfter, func() {
		// Its error is that of ctx, or the node stops.
		_, _ = r.AwaitImage(ctx, func(image *meta.Image) bool { return TargetIn(image, to.Topic, to.Partition) != to })
		cancel()
	}).Stop()
	return r.Network.RequestSince(ctx, model.Protocol3, to.Leader, kind, body)
}

// Retry calls attempt with the current image, once at least, until it is done or ctx ends.
func (r *Relay) Retry(ctx context.Context, attempt func(*meta.Image) (done bool)) {
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		image := r.Image()
		if attempt(image) {
			return
		}
		if r.awaitNews(ctx, image, pause); ctx.Err() != nil {
			return
		}
	}
}

// awaitNews returns after a pause, or with metadata that is newer than image.
func (r *Relay) awaitNews(ctx context.Context, image *meta.Image, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	if _, err := r.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index > image.Index }); err != nil {
		<-ctx.Done() // no metadata comes any more: the node stops
	}
}
