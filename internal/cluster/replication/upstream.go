package replication

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// The bounds of the backoff before a follower dials a leader again.
const (
	redialMin = 10 * time.Millisecond
	redialMax = 500 * time.Millisecond
)

// upstream has a follower's streams to one leader node, one for each shard. They are opened together, and end together.
type upstream struct {
	streams *Streams
	leader  model.NodeID
	logger  *slog.Logger
	ends    [shardsMax]*followerEnd
	shards  atomic.Int32 // how many of the ends are in use; it changes only while no stream is open
	// wanted has capacity 1: a partition has sent its position, or was opened.
	wanted chan struct{}
	// unconnected is set while streams are needed, and could not be opened yet.
	unconnected atomic.Bool
}

func newUpstream(s *Streams, leader model.NodeID) *upstream {
	u := &upstream{streams: s, leader: leader, logger: s.options.Logger.With("leader", leader), wanted: make(chan struct{}, 1)}
	for i := range u.ends {
		u.ends[i] = newFollowerEnd(u)
	}
	u.shards.Store(1)
	return u
}

// endFor returns the end that carries a partition.
func (u *upstream) endFor(p *partition.Partition) *followerEnd {
	return u.ends[shardOf(p.TopicID(), p.Name().Partition, int(u.shards.Load()))]
}

// run keeps the streams open as long as the node leads a partition that this node follows, until ctx ends.
func (u *upstream) run(ctx context.Context) {
	wait := redialMin
	for ctx.Err() == nil {
		needed := u.needed()
		u.unconnected.Store(needed)
		if !needed {
			select {
			case <-u.wanted:
			case <-ctx.Done():
			}
			wait = redialMin
			continue
		}
		all, err := u.dial(ctx)
		if err == nil {
			u.unconnected.Store(false)
			began := time.Now()
			err = u.follow(ctx, all)
			if time.Since(began) > redialMax {
				wait = redialMin
			}
		}
		for _, stream := range all {
			stream.Close()
		}
		if ctx.Err() != nil {
			return
		}
		u.logger.Debug("replication stream is down", "error", err)
		_ = retry.Sleep(ctx, wait/2+rand.N(wait))
		wait = min(2*wait, redialMax)
	}
}

// needed reports whether the node leads anything that this one holds.
func (u *upstream) needed() bool {
	for p := range u.streams.options.Partitions.All() {
		if p.State().Leader == u.leader {
			return true
		}
	}
	return false
}

// dial opens a stream for each shard. A leader of a release without shards answers the first as the only one. The caller closes
// the streams, also after an error.
func (u *upstream) dial(ctx context.Context) (all []Stream, err error) {
	o := &u.streams.options
	for shard := (Shard{Count: o.Shards()}); shard.Index < shard.Count; shard.Index++ {
		stream, err := o.Dial(ctx, u.leader, shard)
		if err != nil {
			return all, err
		}
		all = append(all, stream)
		if shard.Index == 0 && stream.Shard().Count == 1 {
			break
		}
		if stream.Shard() != shard {
			return all, fmt.Errorf("shard %v was answered as %v", shard, stream.Shard())
		}
	}
	return all, nil
}

// follow uses the streams until one of them ends.
func (u *upstream) follow(ctx context.Context, all []Stream) error {
	u.shards.Store(int32(len(all)))
	group, ctx := errgroup.WithContext(ctx)
	for _, end := range u.ends {
		end.out.clear()
	}
	for i, stream := range all {
		end := u.ends[i]
		end.sender.setStream(stream)
		defer end.sender.setStream(nil)
		context.AfterFunc(ctx, stream.Close) // ends the reading, and a write that waits for a leader that does not read
		group.Go(func() error { return end.write(ctx) })
	}
	for p := range u.streams.options.Partitions.All() {
		p.Streams.Reconnect(u.leader)
	}
	for i, stream := range all {
		group.Go(func() error { return u.ends[i].read(stream) })
	}
	return group.Wait()
}

// push sends what partitions have for the leader, after put was called with partition.CallerSends. After a sync of many partitions,
// the first call sends for all.
func (u *upstream) push() {
	for _, end := range u.ends[:u.shards.Load()] {
		if !end.out.empty() && !end.sender.trySend() {
			end.out.notify()
		}
	}
}
