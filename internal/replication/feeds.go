package replication

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/replica"
	"github.com/chronik/chronik/internal/throttle"
)

// frameBytes is how much data goes into one frame, unless a single batch is larger. Buffers up to
// bufferBytesMax are kept.
const (
	frameBytes     = 1 << 20
	bufferBytesMax = 4 << 20
)

// markDelay is how long a high watermark waits for batches to go along with. Under load it then
// takes no message of its own. Only followers' readers, and the next leader, learn of it later.
const markDelay = 5 * time.Millisecond

// feeds is the leader's end of a follower's stream: data goes out, acknowledgements come in.
type feeds struct {
	streams  *Streams
	follower model.NodeID
	stream   Stream
	files    bool    // the stream can send them
	out      *outlet // Diverged, Agreed
	sender   sender
	marks    *time.Timer
	ended    chan struct{} // closed when run has returned

	mu struct {
		sync.Mutex
		window
		// crowded is set if something came before the follower had acknowledged everything.
		// marked has the feeds that wait for the timer of marks to send a high watermark.
		crowded bool
		// marked are feeds that have a high watermark to send, and wait for marks.
		marked []*feed
		early  map[earlyKey]replica.Message // newest positions of partitions that are not open yet
	}
}

func newFeeds(s *Streams, follower model.NodeID, stream Stream) *feeds {
	f := &feeds{streams: s, follower: follower, stream: stream, out: newOutlet(), ended: make(chan struct{})}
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
	f.marks = time.AfterFunc(time.Hour, f.sendMarks)
	f.marks.Stop()
	return f
}

// run serves the stream until it ends, or ctx does.
func (f *feeds) run(ctx context.Context) {
	defer close(f.ended)
	ctx, cancel := context.WithCancel(ctx)
	f.sender.begin(f.stream)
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
	f.sender.begin(nil)
	f.marks.Stop()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range f.mu.feeds {
		f.streams.throttling.leave(turn{f, d})
	}
}

// read handles positions and acknowledgements.
func (f *feeds) read() error {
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
		buffer = frame[:0]
	}
}

func (f *feeds) receive(e entry) {
	p := f.streams.options.Partitions.Find(e.topic, e.partition)
	if p == nil {
		f.keepEarly(e)
		return
	}
	p.Receive(f.follower, e.message, nil)
	f.mu.Lock()
	switch e.message.Kind {
	case replica.Position:
		f.mu.restarted(p)
	case replica.Ack:
		f.mu.acked(p, e.message.End)
	case replica.Diverged, replica.Agreed, replica.Data:
	}
	unblocked := f.mu.waiting()
	f.mu.Unlock()
	if unblocked {
		f.out.notify()
	}
}

// wake queues a partition.
func (f *feeds) wake(p *partition.Partition, due partition.Due, by partition.Sender) {
	f.mu.Lock()
	d := f.mu.feed(p)
	d.outside = due.Outside
	if d.waits && !d.outside { // the follower has joined, or is about to: commits wait for it
		d.waits = false
		f.streams.throttling.leave(turn{f, d})
	}
	switch {
	case due.Batches:
		f.mu.push(d)
	case !d.queued && !d.marked:
		d.marked = true
		if f.mu.marked = append(f.mu.marked, d); len(f.mu.marked) == 1 {
			f.marks.Reset(markDelay)
		}
	}
	f.mu.Unlock()
	if due.Batches && by == partition.StreamSends {
		f.out.notify()
	}
}

// push sends what partitions have for the follower, after wake was called with
// partition.CallerSends.
//
// Single records go out at once. If another one comes before the follower has acknowledged the
// last, it is left to the stream's goroutine. Until that runs more records gather, which go in
// one frame and are synced together.
func (f *feeds) push() {
	f.mu.Lock()
	alone := f.mu.bytes == 0 && !f.mu.crowded
	f.mu.crowded = f.mu.bytes > 0
	f.mu.Unlock()
	if !alone || !f.sender.trySend() {
		f.out.notify()
	}
}

// forget removes a partition that this node does not send any more.
func (f *feeds) forget(p *partition.Partition) {
	f.out.forget(p)
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.mu.forget(p); d != nil {
		f.streams.throttling.leave(turn{f, d})
	}
}

// called queues a feed again for which a throttle has room.
func (f *feeds) called(d *feed) {
	f.mu.Lock()
	d.waits = false
	f.mu.push(d)
	f.mu.Unlock()
	f.out.notify()
}

// next returns the feed whose turn it is, its conversation, and how many of bytesMax bytes it may
// send; nil if none may send. It passes over those that are throttled.
func (f *feeds) next(bytesMax int) (d *feed, talk, bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		d, talk = f.mu.pop()
		if d == nil || !d.outside {
			return d, talk, bytesMax
		}
		piece, ok := f.streams.throttling.admit(turn{f, d}, f.flow(d))
		if ok {
			return d, talk, min(bytesMax, piece)
		}
		d.waits = true
	}
}

func (f *feeds) flow(d *feed) throttle.Flow {
	return f.streams.throttling.flow(d.partition, f.follower)
}

// sendMarks queues the feeds that only have a high watermark to send.
func (f *feeds) sendMarks() {
	f.mu.Lock()
	for _, d := range f.mu.marked {
		d.marked = false
		f.mu.push(d)
	}
	f.mu.marked = f.mu.marked[:0]
	f.mu.Unlock()
	f.out.notify()
}

// write sends frames until ctx ends or it cannot.
func (f *feeds) write(ctx context.Context) error {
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
func (f *feeds) gather(to *frame, bytesMax int) {
	for to.len() < bytesMax {
		at := len(to.bytes)
		d, talk, most := f.next(bytesMax - to.len())
		if d == nil {
			break
		}
		to.bytes = append(to.bytes, make([]byte, entryHeaderBytes)...)
		next, ok, err := d.partition.Next(partition.NextFor{
			Follower: f.follower, BytesMax: most, Buffer: to.bytes[len(to.bytes):len(to.bytes):cap(to.bytes)], Files: f.files && bytesMax > pushBytesMax,
		})
		if err != nil {
			f.streams.options.Logger.Warn("A partition cannot be sent to its follower", "partition", d.partition.Name(), "follower", f.follower, "error", err)
		}
		if !ok {
			to.bytes = to.bytes[:at]
			continue
		}
		size := next.Bytes()
		putHeader(to.bytes[at:], d.partition.TopicID(), d.partition.Name().Partition, &next.Message, size)
		switch {
		case size == 0:
			continue
		case next.Lent != nil:
			to.lend(next.Lent)
		default:
			to.add(&next)
		}
		f.streams.options.Sent(size)
		f.mu.Lock()
		outside := d.outside
		f.mu.sent(d, talk, next.End, size)
		f.mu.push(d) // it may have more to send
		f.mu.Unlock()
		if outside {
			f.streams.throttling.sent(f.flow(d), size)
		}
	}
}
