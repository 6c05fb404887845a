package relay

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// retryBackoffMin and retryBackoffMax bound the pause between attempts; new metadata ends a pause early. They
	// are short, since nothing signals when a new leader is ready.
	retryBackoffMin = 2 * time.Millisecond
	retryBackoffMax = 250 * time.Millisecond
	// watchAfter is how long a request may take before the sender starts to watch for a change of leader.
	watchAfter = 200 * time.Millisecond
)

// Relay sends requests to the leaders of partitions. All methods may be called concurrently.
type Relay struct {
	Node  model.NodeID
	Image func() *meta.Image
	// AwaitImage returns the newest image once it satisfies until, or ctx ends.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// Newest returns an image with everything that was committed before the call. With an error it may be stale.
	Newest     func(ctx context.Context) (*meta.Image, error)
	Partitions *partition.Set
	// Network is nil on a standalone node.
	Network Network

	scanners atomic.Int32 // calls of localBounds in progress
	scans    remoteScans
}

// Network sends requests to other nodes. *peer.Network implements it.
type Network interface {
	Request(ctx context.Context, to model.NodeID, kind peer.Kind, body []byte) ([]byte, error)
}

// Target is a partition and its presumed leader.
type Target struct {
	Topic     model.TopicID
	Partition model.Partition
	Leader    model.NodeID
}

// TargetIn looks up a partition's leader. It is model.NoNode if the partition does not exist.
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

// Replaced reports whether the partition has another leader in image.
func (t Target) Replaced(image *meta.Image) bool { return TargetIn(image, t.Topic, t.Partition) != t }

// Send sends a request to a leader on another node, and waits for the response.
func (r *Relay) Send(ctx context.Context, leader model.NodeID, kind peer.Kind, body []byte) ([]byte, error) {
	if leader == model.NoNode || r.Network == nil {
		return nil, errNoLeader
	}
	return r.Network.Request(ctx, leader, kind, body)
}

// Ask is Send that stops waiting when the partition gets another leader.
func (r *Relay) Ask(ctx context.Context, to Target, kind peer.Kind, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer CancelWhenReplaced(ctx, cancel, r, to).Stop()
	return r.Send(ctx, to.Leader, kind, body)
}

// CancelWhenReplaced cancels the ctx of a slow request once the metadata shows that its receiver was replaced as
// leader: a node that hangs, or is cut off, does not say so itself. The caller stops the timer after the request.
// The type parameter saves each request an allocation.
func CancelWhenReplaced[T interface{ Replaced(*meta.Image) bool }](
	ctx context.Context, cancel context.CancelFunc, r *Relay, to T,
) *time.Timer {
	return time.AfterFunc(watchAfter, func() {
		_, _ = r.AwaitImage(ctx, to.Replaced) // fails only if ctx ends or the node stops
		cancel()
	})
}

// Retry calls attempt with the current image, once at least, until it is done or ctx ends.
func (r *Relay) Retry(ctx context.Context, attempt func(*meta.Image) (done bool)) {
	for pause := retryBackoffMin; ; pause = min(2*pause, retryBackoffMax) {
		image := r.Image()
		if attempt(image) {
			return
		}
		r.AwaitNewerImage(ctx, image, pause)
		if ctx.Err() != nil {
			return
		}
	}
}

// AwaitNewerImage returns when there is metadata newer than image, or after pause at the latest.
func (r *Relay) AwaitNewerImage(ctx context.Context, image *meta.Image, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	if _, err := r.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index > image.Index }); err != nil {
		<-ctx.Done() // no metadata comes any more: the node stops
	}
}
