package replication

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
)

// smallFrameBytes is how many bytes of small messages go into one frame.
const smallFrameBytes = 256 << 10

// followerEnd is the follower's end of one stream to a leader node: it sends positions and acknowledgements, and receives batches.
type followerEnd struct {
	upstream *upstream
	out      *outbox
	sender   sender
}

func newFollowerEnd(u *upstream) *followerEnd {
	in := &followerEnd{upstream: u, out: newOutbox()}
	in.sender.gather = func(f *frame, bytesMax int) { f.bytes = in.out.appendTo(f.bytes, min(smallFrameBytes, bytesMax)) }
	return in
}

// read applies the frames of a stream until it ends.
func (in *followerEnd) read(stream Stream) error {
	var buffer []byte
	for {
		frame, err := stream.Read(buffer)
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if err := in.receive(frame); err != nil {
			in.upstream.logger.Warn("Replication stream failed; reconnecting", "error", err)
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
		if p := in.upstream.streams.options.Partitions.Find(e.topic, e.partition); p != nil {
			p.Streams.Receive(in.upstream.leader, e.message, e.batches)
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
	in.upstream.streams.options.Received(len(e.batches))
	if len(e.batches) > 0 && p.Streams.ThrottledHere() {
		in.upstream.streams.options.ReceivedThrottled(len(e.batches))
	}
}

// write sends what is queued until ctx ends or sending fails.
func (in *followerEnd) write(ctx context.Context) error {
	for {
		select {
		case <-in.out.signal:
		case <-ctx.Done():
			return ctx.Err()
		}
		// A frame that trySend has left goes first, and alone. What was queued since shares its signal, and needs another frame.
		for more := true; more; more = !in.out.empty() {
			if _, err := in.sender.send(); err != nil {
				return fmt.Errorf("write: %w", err)
			}
		}
	}
}
