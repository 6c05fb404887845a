package replication

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
)

// noPartitions is a node without partitions.
type noPartitions struct{}

func (noPartitions) Find(model.TopicID, model.Partition) *partition.Partition { return nil }
func (noPartitions) All() func(yield func(*partition.Partition) bool) {
	return func(func(*partition.Partition) bool) {}
}

// slowStream is a stream that takes a while to notice that it is closed.
type slowStream struct {
	read    atomic.Bool // somebody has read
	closed  chan struct{}
	close   func()
	release chan struct{}
	shard   Shard
}

func newSlowStream() *slowStream {
	s := &slowStream{closed: make(chan struct{}), release: make(chan struct{}), shard: Shard{Count: 1}}
	s.close = sync.OnceFunc(func() { close(s.closed) })
	return s
}

func (s *slowStream) Read([]byte) ([]byte, error) {
	s.read.Store(true)
	<-s.closed
	<-s.release
	return nil, io.EOF
}

func (s *slowStream) Write([]byte) error   { return nil }
func (s *slowStream) TryWrite([]byte) bool { return false }
func (s *slowStream) Shard() Shard         { return s.shard }

func (s *slowStream) Close() { s.close() }

// A follower's newer stream begins only when the older one has ended: the older one's writer
// could still take batches, which would count as sent and reach nobody.
func TestNewerStreamBeginsWhenTheOlderHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Node: 1, Partitions: noPartitions{}, Logger: slog.New(slog.DiscardHandler)})
		streams := []*slowStream{newSlowStream(), newSlowStream(), newSlowStream()}
		var serving sync.WaitGroup
		for _, stream := range streams {
			serving.Go(func() { s.Serve(context.Background(), 2, stream) })
			synctest.Wait()
		}
		for i, stream := range streams {
			if !stream.read.Load() {
				t.Errorf("stream %d is not served", i)
			}
			for j := i + 1; j < len(streams); j++ {
				if streams[j].read.Load() {
					t.Errorf("stream %d is served while stream %d has not ended", j, i)
				}
			}
			if closed := isClosed(stream.closed); closed != (i < len(streams)-1) {
				t.Errorf("stream %d is closed: %t", i, closed)
			}
			close(stream.release)
			synctest.Wait()
		}
		streams[2].Close()
		serving.Wait()
		if len(s.ends.Load().allLeading()) > 0 {
			t.Error("the follower is still served")
		}
	})
}

func TestEveryNewShardWaitsForStreamsOfAnotherCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Node: 1, Partitions: noPartitions{}, Logger: slog.New(slog.DiscardHandler)})
		older, first, second := newSlowStream(), newSlowStream(), newSlowStream()
		first.shard, second.shard = Shard{0, 2}, Shard{1, 2}
		var serving sync.WaitGroup
		for _, stream := range []*slowStream{older, first, second} {
			serving.Go(func() { s.Serve(context.Background(), 2, stream) })
			synctest.Wait()
		}
		if first.read.Load() || second.read.Load() {
			t.Error("a shard is served before the older stream has ended")
		}
		close(older.release)
		synctest.Wait()
		for _, stream := range []*slowStream{first, second} {
			if !stream.read.Load() || isClosed(stream.closed) {
				t.Errorf("shard %v is not served", stream.shard)
			}
			stream.Close()
			close(stream.release)
		}
		serving.Wait()
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Serve ends with its context, even if the other side does not read.
func TestServeEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{Node: 1, Partitions: noPartitions{}, Logger: slog.New(slog.DiscardHandler)})
		stream := newSlowStream()
		close(stream.release)
		ctx, cancel := context.WithCancel(context.Background())
		var serving sync.WaitGroup
		serving.Go(func() { s.Serve(ctx, 2, stream) })
		synctest.Wait()
		cancel()
		serving.Wait()
	})
}
