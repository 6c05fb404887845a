package replication

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/model"
)

// frameBytes is how much data goes into one frame, unless a single batch is larger. Buffers up to
// bufferBytesMax are kept.
const (
	frameBytes     = 1 << 20
	bufferBytesMax = 4 << 20
)

// highWatermarkDelay is how long a new high watermark waits for a frame with any partition's batches, so that under load it
// needs no frame of its own. The delay affects only consumers that fetch from followers, and the next leader.
const highWatermarkDelay = 5 * time.Millisecond

// leaderEnd is the leader's end of one stream to a follower node: it sends batches, and receives positions and
// acknowledgements.
type leaderEnd struct {
	streams            *Streams
	follower           model.NodeID
	stream             Stream
	shard              Shard
	files              bool    // the stream can use sendfile
	out                *outbox // Diverged, Agreed
	sender             sender
	highWatermarkTimer *time.Timer
	ended              chan struct{} // closed when run has returned
	unpushed           atomic.Bool   // a partition was queued by a caller that will push

	mu struct {
		sync.Mutex
		window
		// awaitedSince is when SilentFollower has first seen batches in flight since the follower's last frame, or zero.
		awaitedSince time.Time
		// busy is set if the last push found unacknowledged bytes in flight.
		busy bool
		// delayed has the partitions that only have a high watermark to send, and wait for a frame or highWatermarkTimer.
		delayed []*partitionState
		// timerSet is set until highWatermarkTimer has fired. Frames postpone it, which is cheaper than to stop and
		// set it: that may have to wake the runtime's network poller.
		timerSet bool
		early    map[earlyKey]replica.Message // newest positions of partitions that are not open yet
	}
}

func newLeaderEnd(s *Streams, follower model.NodeID, stream Stream) *leaderEnd {
	f := &leaderEnd{streams: s, follower: follower, stream: stream, shard: stream.Shard(), out: newOutbox(), ended: make(chan struct{})}
	f.mu.window = newWindow()
	f.mu.early = make(map[earlyKey]replica.Message)
	if s, ok := stream.(FileStream); ok {
		f.files = s.SendsFiles()
	}
	f.sender.gather = func(to *frame, bytesMax int) {
		if to.bytes == nil {
			to.bytes = make([]byte, 0, frameBytes+frameBytes/8)
		}
		to.bytes = f.out.appendTo(to.bytes, min(smallFrameBytes, bytesMax))
		f.gather(to, bytesMax)
	}
	f.highWatermarkTimer = time.AfterFunc(time.Hour, f.sendHighWatermarks)
	f.highWatermarkTimer.Stop()
	return f
}

// run serves the stream until it ends, or ctx does.
func (f *leaderEnd) run(ctx context.Context) {
	defer close(f.ended)
	ctx, cancel := context.WithCancel(ctx)
	f.sender.setStream(f.stream)
	written := make(chan struct{})
	go func() {
		defer close(written)
		defer f.stream.Close() // ends the reading too
		if err := f.write(ctx); err != nil {
			f.streams.options.Logger.Debug("replication stream ended", "follower", f.follower, "error", err)
		}
	}()
	err := f.read()
	f.streams.options.Logger.Debug("replication stream ended", "follower", f.follower, "error", err)
	cancel()
	f.stream.Close() // or the writer might wait for a follower that does not read
	<-written
	f.sender.setStream(nil)
	for p := range f.streams.options.Partitions.All() { // before ended is closed, and so before a newer stream's positions
		if p.State().Leading && f.shard.has(p.TopicID(), p.Name().Partition) {
			p.Streams.Disconnected(f.follower)
		}
	}
	f.highWatermarkTimer.Stop()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range f.mu.partitions {
		f.streams.throttler.leave(throttleKey{f, d})
	}
}

// read handles positions and acknowledgements.
func (f *leaderEnd) read() error {
	var buffer []byte
	for {
		frame, err := f.stream.Read(buffer)
		if err != nil {
			return err
		}
		for rest := frame; len(rest) > 0; {
			var e entry
			if e, rest, err = nextEntry(rest); err != nil {
				return err
			}
			f.receive(e)
		}
		f.mu.Lock()
		unblocked := f.mu.waiting()
		f.mu.awaitedSince = time.Time{}
		f.mu.Unlock()
		if unblocked {
			f.out.notify()
		}
		buffer = frame[:0]
	}
}

func (f *leaderEnd) receive(e entry) {
	if !f.shard.has(e.topic, e.partition) {
		return // it was queued before the number of streams changed, and a new position follows
	}
	p := f.streams.options.Partitions.Find(e.topic, e.partition)
	if p == nil {
		f.holdEarly(e)
		return
	}
	p.Streams.Receive(f.follower, e.message, nil)
	f.mu.Lock()
	defer f.mu.Unlock()
	switch e.message.Kind {
	case replica.Position:
		f.mu.restarted(p)
	case replica.Ack:
		f.mu.acked(p, e.message.End)
	case replica.Diverged, replica.Agreed, replica.Data:
	}
}

// wake queues a partition.
func (f *leaderEnd) wake(p *partition.Partition, due partition.Due, by partition.Sender) {
	f.mu.Lock()
	d := f.mu.stateOf(p)
	d.outside = due.Outside
	if d.throttled && !d.outside { // the follower has joined, or is about to: commits wait for it
		d.throttled = false
		f.streams.throttler.leave(throttleKey{f, d})
	}
	switch {
	case due.Batches:
		f.mu.push(d)
	case !d.queued && !d.delayed:
		d.delayed = true
		f.mu.delayed = append(f.mu.delayed, d)
		if !f.mu.timerSet {
			f.mu.timerSet = true
			f.highWatermarkTimer.Reset(highWatermarkDelay)
		}
	}
	f.mu.Unlock()
	switch {
	case !due.Batches:
	case by == partition.StreamSends:
		f.out.notify()
	default:
		f.unpushed.Store(true)
	}
}

// push sends what partitions have for the follower, after wake was called with
// partition.CallerSends.
//
// Single records go out at once. If another one comes before the follower has acknowledged the
// last, it is left to the stream's goroutine. Until that runs more records gather, which go in
// one frame and are synced together.
func (f *leaderEnd) push() {
	if !f.unpushed.Load() || !f.unpushed.Swap(false) {
		return
	}
	f.mu.Lock()
	alone := f.mu.bytes == 0 && !f.mu.busy
	f.mu.busy = f.mu.bytes > 0
	f.mu.Unlock()
	if !alone || !f.sender.trySend() {
		f.out.notify()
	}
}

// forget removes a partition that this node does not send any more.
func (f *leaderEnd) forget(p *partition.Partition) {
	f.out.forget(p)
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.mu.forget(p); d != nil {
		f.streams.throttler.leave(throttleKey{f, d})
	}
}

// unthrottle queues a partition again when a throttle lets it send.
func (f *leaderEnd) unthrottle(d *partitionState) {
	f.mu.Lock()
	d.throttled = false
	f.mu.push(d)
	f.mu.Unlock()
	f.out.notify()
}

// next returns the next partition that may send, its session number, and how many of bytesMax bytes it may send; nil
// if there is none. It skips throttled partitions. If a frame is begun, the delayed high watermarks come last.
func (f *leaderEnd) next(bytesMax int, begun bool) (d *partitionState, session, bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		d, session = f.mu.pop()
		if d == nil && begun && len(f.mu.delayed) > 0 {
			f.highWatermarkTimer.Reset(highWatermarkDelay)
			f.queueDelayedLocked()
			continue
		}
		if d == nil || !d.outside {
			return d, session, bytesMax
		}
		piece, ok := f.streams.throttler.admit(throttleKey{f, d}, f.flow(d))
		if ok {
			return d, session, min(bytesMax, piece)
		}
		d.throttled = true
	}
}

func (f *leaderEnd) flow(d *partitionState) throttle.Flow {
	return f.streams.throttler.flow(d.partition, f.follower)
}

// sendHighWatermarks queues the partitions that only have a high watermark to send.
func (f *leaderEnd) sendHighWatermarks() {
	f.mu.Lock()
	f.mu.timerSet = false
	some := len(f.mu.delayed) > 0
	f.queueDelayedLocked()
	f.mu.Unlock()
	if some {
		f.out.notify()
	}
}

func (f *leaderEnd) queueDelayedLocked() {
	for _, d := range f.mu.delayed {
		d.delayed = false
		f.mu.push(d)
	}
	f.mu.delayed = f.mu.delayed[:0]
}

// write sends frames until ctx ends or a write fails.
func (f *leaderEnd) write(ctx context.Context) error {
	for {
		sent, err := f.sender.send()
		if err != nil {
			return err
		}
		if sent {
			continue
		}
		select {
		case <-f.out.signal:
			runtime.Gosched() // others that are ready add to this frame (docs/adr/0025)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// gather adds data to a frame, of each partition in turn, until there are bytesMax or no
// partition may send.
func (f *leaderEnd) gather(to *frame, bytesMax int) {
	for to.len() < bytesMax {
		at := len(to.bytes)
		d, session, most := f.next(bytesMax-to.len(), at > 0)
		if d == nil {
			break
		}
		to.bytes = append(to.bytes, make([]byte, entryHeaderBytes)...)
		next, ok := d.partition.Streams.Next(partition.NextFor{
			Follower: f.follower, BytesMax: most, Buffer: to.bytes[len(to.bytes):len(to.bytes):cap(to.bytes)],
			Files: f.files && bytesMax > pushBytesMax,
		})
		if !ok {
			to.bytes = to.bytes[:at]
			continue
		}
		size := next.Bytes()
		putHeader(to.bytes[at:], d.partition.TopicID(), d.partition.Name().Partition, &next.Message, size)
		switch {
		case size == 0:
			continue
		case next.File != nil:
			to.addFile(next.File)
		default:
			to.add(&next)
		}
		f.streams.options.Sent(f.follower, size)
		f.mu.Lock()
		outside := d.outside
		f.mu.sent(d, session, next.End, size)
		if next.More {
			f.mu.push(d)
		}
		f.mu.Unlock()
		if outside {
			f.streams.throttler.sent(f.flow(d), size)
		}
	}
}
