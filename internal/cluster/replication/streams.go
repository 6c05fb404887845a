package replication

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/sendfile"
)

// Stream is a connection that carries frames both ways. One goroutine at a time calls Read, and
// one Write or TryWrite.
type Stream interface {
	// Read returns the next frame, in buffer if its capacity suffices.
	Read(buffer []byte) ([]byte, error)
	// Write sends a frame; it does not keep it.
	Write(frame []byte) error
	// TryWrite sends a frame if that needs no waiting; it does not keep the frame. If it returns
	// false, it has sent nothing.
	TryWrite(frame []byte) bool
	// Shard is the part of the partitions that both ends have agreed on.
	Shard() Shard
	// Close ends reading and writing.
	Close()
}

// FileStream is a Stream that may be able to send files.
type FileStream interface {
	Stream
	// SendsFiles reports whether the stream can send files.
	SendsFiles() bool
	// WriteWithFiles sends a frame with parts of files between its bytes.
	WriteWithFiles(frame []byte, files []sendfile.Insert) error
}

// Options has what Streams need.
type Options struct {
	Node model.NodeID
	// Dial opens a stream to a node.
	Dial func(ctx context.Context, to model.NodeID, shard Shard) (Stream, error)
	// Shards returns how many streams to open to a leader: see ShardsFor.
	Shards func() int
	// Partitions finds the partitions on this node.
	Partitions Partitions
	// Received and Sent, if not nil, get the number of bytes of batches that came from leaders
	// and went to followers.
	Received func(bytes int)
	Sent     func(follower model.NodeID, bytes int)
	// ReceivedThrottled and SentThrottled, if not nil, get how many of those bytes a throttle
	// counts. Waiting gets how many partitions wait for a throttle, counted for each follower.
	// They must not block.
	ReceivedThrottled, SentThrottled func(bytes int)
	Waiting                          func(partitions int)
	Logger                           *slog.Logger
}

// Partitions has the partitions on this node.
type Partitions interface {
	// Find returns nil if there is no such partition.
	Find(topic model.TopicID, number model.Partition) *partition.Partition
	All() func(yield func(*partition.Partition) bool)
}

// Streams has a node's replication streams, both to its leaders and from its followers. It implements
// partition.Peers.
type Streams struct {
	options   Options
	throttler *throttler
	wake      chan struct{} // capacity 1: an upstream has to be started

	// ends is read for every batch, and so without a lock. It is replaced under mu.
	ends atomic.Pointer[ends]
	mu   struct {
		sync.Mutex
		idle    []*upstream  // not started yet
		serving []*leaderEnd // all that have not ended, replaced ones too
	}
}

// ends has a node's ends of all its streams. It is never changed.
type ends struct {
	upstreams map[model.NodeID]*upstream    // by leader
	leading   map[model.NodeID][]*leaderEnd // by follower, and by shard; nil where a shard has no stream
}

// allLeading returns the ends of the streams from all followers.
func (e *ends) allLeading() []*leaderEnd {
	return slices.DeleteFunc(slices.Concat(slices.Collect(maps.Values(e.leading))...), func(f *leaderEnd) bool { return f == nil })
}

// New returns Streams. They carry nothing before Run.
func New(o Options) *Streams {
	if o.Sent == nil {
		o.Sent = func(model.NodeID, int) {}
	}
	ignore := func(int) {}
	for _, callback := range []*func(int){&o.Received, &o.ReceivedThrottled, &o.SentThrottled, &o.Waiting} {
		if *callback == nil {
			*callback = ignore
		}
	}
	s := &Streams{options: o, wake: make(chan struct{}, 1)}
	s.throttler = newThrottler(&s.options)
	s.ends.Store(&ends{upstreams: make(map[model.NodeID]*upstream), leading: make(map[model.NodeID][]*leaderEnd)})
	return s
}

// Apply sets the throttles' rates from new metadata, after the partitions have applied it. One
// goroutine calls it.
func (s *Streams) Apply(delta meta.Delta, image *meta.Image) { s.throttler.apply(delta, image) }

// Pace sets which reassignments are the balancer's, and the rate for them.
func (s *Streams) Pace(p *throttle.Paced) { s.throttler.pace(p) }

// Run follows leaders until ctx ends.
func (s *Streams) Run(ctx context.Context) error {
	defer s.throttler.stop()
	var g errgroup.Group
	for ctx.Err() == nil {
		s.mu.Lock()
		idle := s.mu.idle
		s.mu.idle = nil
		s.mu.Unlock()
		for _, in := range idle {
			g.Go(func() error { in.run(ctx); return nil })
		}
		select {
		case <-s.wake:
		case <-ctx.Done():
		}
	}
	return g.Wait()
}

// Serve serves a follower's stream until it ends, or ctx does. A newer stream replaces the older ones that may carry the same
// partitions, and is served when they have ended: otherwise batches that they still take would count as sent on the newer.
func (s *Streams) Serve(ctx context.Context, follower model.NodeID, stream Stream) {
	f := newLeaderEnd(s, follower, stream)
	for _, before := range s.addLeaderEnd(f) {
		before.stream.Close()
		<-before.ended
	}
	f.run(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.serving = slices.DeleteFunc(s.mu.serving, func(other *leaderEnd) bool { return other == f })
	shards := slices.Clone(s.ends.Load().leading[follower])
	if i := slices.Index(shards, f); i >= 0 {
		shards[i] = nil
		s.setLeadingLocked(follower, shards)
	}
}

// addLeaderEnd makes an end the one for its shard, and returns those that it replaces.
func (s *Streams) addLeaderEnd(f *leaderEnd) (replaced []*leaderEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, before := range s.mu.serving {
		if before.follower == f.follower && (before.shard == f.shard || before.shard.Count != f.shard.Count) {
			replaced = append(replaced, before)
		}
	}
	s.mu.serving = append(s.mu.serving, f)
	shards := make([]*leaderEnd, f.shard.Count)
	if before := s.ends.Load().leading[f.follower]; len(before) == len(shards) {
		copy(shards, before)
	}
	shards[f.shard.Index] = f
	s.setLeadingLocked(f.follower, shards)
	return replaced
}

func (s *Streams) setLeadingLocked(follower model.NodeID, shards []*leaderEnd) {
	next := *s.ends.Load()
	next.leading = maps.Clone(next.leading)
	next.leading[follower] = shards
	s.ends.Store(&next)
}

// Send implements partition.Peers.
func (s *Streams) Send(to model.NodeID, p *partition.Partition, m replica.Message, by partition.Sender) {
	switch m.Kind {
	case replica.Position, replica.Ack:
		u := s.upstream(to)
		u.endFor(p).out.put(p, m, by)
		if m.Kind == replica.Position {
			signal(u.wanted)
		}
	case replica.Diverged, replica.Agreed:
		if f := s.leaderEndFor(to, p); f != nil {
			f.out.put(p, m, by)
		}
	case replica.Data: // sent by Next
	}
}

// SendStartOver implements partition.Peers.
func (s *Streams) SendStartOver(to model.NodeID, p *partition.Partition, m replica.Message, producers []byte) {
	if f := s.leaderEndFor(to, p); f != nil {
		f.out.putStartOver(p, m, producers)
	}
}

// Wake implements partition.Peers.
func (s *Streams) Wake(follower model.NodeID, p *partition.Partition, due partition.Due, by partition.Sender) {
	if f := s.leaderEndFor(follower, p); f != nil {
		f.wake(p, due, by)
	}
}

// PushToFollower implements partition.Peers.
func (s *Streams) PushToFollower(follower model.NodeID) {
	for _, f := range s.ends.Load().leading[follower] {
		if f != nil {
			f.push()
		}
	}
}

// PushToLeader implements partition.Peers.
func (s *Streams) PushToLeader(leader model.NodeID) { s.upstream(leader).push() }

// Opened implements partition.Peers.
func (s *Streams) Opened(p *partition.Partition) {
	if leader := p.State().Leader; leader != model.NoNode && leader != s.options.Node {
		signal(s.upstream(leader).wanted) // it may have checked too early whether it is needed
	}
	for _, f := range s.ends.Load().allLeading() {
		f.deliverEarly(p)
	}
}

// Resigned implements partition.Peers.
func (s *Streams) Resigned(p *partition.Partition) {
	for follower := range s.ends.Load().leading {
		if f := s.leaderEndFor(follower, p); f != nil {
			f.forget(p)
		}
	}
}

// Forget implements partition.Peers.
func (s *Streams) Forget(p *partition.Partition) {
	s.Resigned(p)
	for _, u := range s.ends.Load().upstreams {
		for _, in := range u.ends {
			in.out.forget(p)
		}
	}
}

// leaderEndFor returns the end of the stream that carries a partition to a follower, or nil.
func (s *Streams) leaderEndFor(follower model.NodeID, p *partition.Partition) *leaderEnd {
	shards := s.ends.Load().leading[follower]
	if len(shards) == 0 {
		return nil
	}
	return shards[shardOf(p.TopicID(), p.Name().Partition, len(shards))]
}

// upstream returns the streams to a leader, which Run starts after the first call.
func (s *Streams) upstream(leader model.NodeID) *upstream {
	if u := s.ends.Load().upstreams[leader]; u != nil {
		return u
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.ends.Load()
	if next.upstreams[leader] == nil {
		next.upstreams = maps.Clone(next.upstreams)
		next.upstreams[leader] = newUpstream(s, leader)
		s.ends.Store(&next)
		s.mu.idle = append(s.mu.idle, next.upstreams[leader])
		signal(s.wake)
	}
	return next.upstreams[leader]
}
