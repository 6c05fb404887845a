package replication

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// The bounds of the backoff before a follower dials a leader again.
const (
	redialMin = 10 * time.Millisecond
	redialMax = 500 * time.Millisecond
)

// smallFrameBytes is how many bytes of small messages go into one frame.
const smallFrameBytes = 256 << 10

// followerEnd is the follower's end of the stream to one leader node: it sends positions and acknowledgements, and receives
// batches.
type followerEnd struct {
	streams *Streams
	leader  model.NodeID
	out     *outbox
	sender  sender
	logger  *slog.Logger
	// unconnected is set while a stream is needed, and could not be opened yet.
	unconnected atomic.Bool
}

func newFollowerEnd(s *Streams, leader model.NodeID) *followerEnd {
	in := &followerEnd{streams: s, leader: leader, out: newOutbox(), logger: s.options.Logger.With("leader", leader)}
	in.sender.gather = func(f *frame, bytesMax int) { f.bytes = in.out.appendTo(f.bytes, min(smallFrameBytes, bytesMax)) }
	return in
}

// run keeps a stream open as long as the node leads a partition that this node follows, until ctx ends.
func (in *followerEnd) run(ctx context.Context) {
	wait := redialMin
	for ctx.Err() == nil {
		needed := in.needed()
		in.unconnected.Store(needed)
		if !needed {
			select {
			case <-in.out.signal: // a position
			case <-ctx.Done():
			}
			wait = redialMin
			continue
		}
		stream, err := in.streams.options.Dial(ctx, in.leader)
		if err == nil {
			in.unconnected.Store(false)
			began := time.Now()
			err = in.follow(ctx, stream)
			if time.Since(began) > redialMax {
				wait = redialMin
			}
		}
		if ctx.Err() != nil {
			return
		}
		in.logger.Debug("replication stream is down", "error", err)
		_ = retry.Sleep(ctx, wait/2+rand.N(wait))
		wait = min(2*wait, redialMax)
	}
}

// needed reports whether the node leads anything that this one holds.
func (in *followerEnd) needed() bool {
	for p := range in.streams.options.Partitions.All() {
		if p.State().Leader == in.leader {
			return true
		}
	}
	return false
}

// follow reads a stream until it ends.
func (in *followerEnd) follow(ctx context.Context, stream Stream) error {
	in.out.clear()
	in.sender.setStream(stream)
	ctx, cancel := context.WithCancel(ctx)
	written := make(chan struct{})
	go func() {
		defer close(written)
		defer stream.Close() // ends the reading too
		in.write(ctx)
	}()
	defer func() {
		cancel()
		stream.Close() // or the writer might wait for a leader that does not read
		<-written
		in.sender.setStream(nil)
	}()
	for p := range in.streams.options.Partitions.All() {
		p.Streams.Reconnect(in.leader)
	}
	var buffer []byte
	for {
		frame, err := stream.Read(buffer)
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if err := in.receive(frame); err != nil {
			in.logger.Warn("Replication stream failed; reconnecting", "error", err)
			return err
		}
		buffer = frame[:0]
		if cap(buffer) > bufferBytesMax {
			buffer = nil
		}
	}
}

func (in *followerEnd) receive(frame []byte) error {
	for len(frame) > 0 {
		e, rest, err := nextEntry(frame)
		if err != nil {
			return err
		}
		if p := in.streams.options.Partitions.Find(e.topic, e.partition); p != nil {
			p.Streams.Receive(in.leader, e.message, e.batches)
			in.count(p, &e)
		}
		frame = rest
	}
	return nil
}

// count reports the bytes of batches that a partition has received.
func (in *followerEnd) count(p *partition.Partition, e *entry) {
	if e.message.Kind != replica.Data {
		return
	}
	in.streams.options.Received(len(e.batches))
	if len(e.batches) > 0 && p.Streams.ThrottledHere() {
		in.streams.options.ReceivedThrottled(len(e.batches))
	}
}

// write sends what is queued until ctx ends or sending fails.
func (in *followerEnd) write(ctx context.Context) {
	for {
		select {
		case <-in.out.signal:
		case <-ctx.Done():
			return
		}
		if _, err := in.sender.send(); err != nil {
			return
		}
	}
}

// push sends what partitions have for the leader, after put was called with
// partition.CallerSends. After a sync of many partitions, the first call sends for all.
func (in *followerEnd) push() {
	if !in.out.empty() && !in.sender.trySend() {
		in.out.notify()
	}
}
