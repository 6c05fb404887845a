package replication

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// mirror is the stream of a follower that acknowledges at once what it is sent, and keeps
// nothing.
type mirror struct {
	acks   chan []byte // capacity 1
	closed chan struct{}
	close  func()
	// answers are used in turn: one is read, one waits in acks, and one is written.
	answers [3][]byte
	frames  int
}

func newMirror() *mirror {
	m := &mirror{acks: make(chan []byte, 1), closed: make(chan struct{})}
	m.close = sync.OnceFunc(func() { close(m.closed) })
	return m
}

// Read implements Stream.
func (m *mirror) Read([]byte) ([]byte, error) {
	select {
	case frame := <-m.acks:
		return frame, nil
	case <-m.closed:
		return nil, io.EOF
	}
}

// Write implements Stream: it answers each entry of the frame.
func (m *mirror) Write(frame []byte) error {
	m.frames++
	answer := m.answers[m.frames%len(m.answers)][:0]
	for len(frame) > 0 {
		e, rest, err := nextEntry(frame)
		if err != nil {
			return err
		}
		ack := replica.Message{Kind: replica.Ack, Stream: e.message.Stream, Epoch: e.message.Epoch}
		ack.End, ack.Normal = e.message.End, e.message.Kind == replica.Data
		for batches := e.batches; len(batches) > 0; {
			b, after, err := record.Split(batches)
			if err != nil {
				return err
			}
			ack.End, batches = b.NextOffset(), after
		}
		answer, frame = appendEntry(answer, e.topic, e.partition, &ack), rest
	}
	m.answers[m.frames%len(m.answers)] = answer
	select {
	case m.acks <- answer:
		return nil
	case <-m.closed:
		return io.ErrClosedPipe
	}
}

// TryWrite implements Stream.
func (m *mirror) TryWrite(frame []byte) bool { return m.Write(frame) == nil }

// Shard implements Stream.
func (m *mirror) Shard() Shard { return Shard{Count: 1} }

func (m *mirror) Close() { m.close() }

// BenchmarkFeed measures sending a batch from the leader's log to a follower and handling the acknowledgement, without
// the network. The log is a real file, and nothing waits for an fsync.
func BenchmarkFeed(b *testing.B) {
	for _, partitions := range []int{1, 12} {
		b.Run(fmt.Sprintf("%d", partitions), func(b *testing.B) { benchmarkAppends(b, feed(b, partitions), 4<<10, nil) })
	}
	// A node's share of 288 partitions, with a record for each in one Produce request.
	b.Run("96", func(b *testing.B) { benchmarkAppends(b, feed(b, 96), 1<<10, new(partition.Push)) })
}

func feed(b *testing.B, partitions int) []*partition.Partition {
	follower := newMirror()
	return lead(b, partitions, follower, follower)
}

// BenchmarkReplicate is BenchmarkFeed/96 with a real follower, which appends the batches and acknowledges them.
func BenchmarkReplicate(b *testing.B) {
	const partitions = 96
	c := &cluster{nodes: make(map[model.NodeID]*node), pipes: make(map[link]*pipe), cut: make(map[link]bool)}
	leader := openOnDisk(b, c, 1, partitions)
	c.nodes[1] = leader
	openOnDisk(b, c, 2, partitions)
	b.Cleanup(func() { c.disconnect(2) })
	benchmarkAppends(b, slices.Collect(leader.set.All()), 1<<10, new(partition.Push))
}

// benchmarkAppends appends a record to each partition, waits until all are committed, and repeats that.
func benchmarkAppends(b *testing.B, led []*partition.Partition, bytes int, push *partition.Push) {
	partitions := len(led)
	builder := record.NewBuilder(record.BuildOptions{})
	builder.Append(model.TimestampOf(time.Now()), nil, make([]byte, bytes))
	batch := builder.Build()
	pending := make([]partition.Pending, partitions)
	how := partition.Append{Acks: partition.AcksAll, Epoch: model.NoLeaderEpoch, Push: push}
	send := func(count int) {
		for i := range count {
			batch.SetBaseOffset(0) // as a client sends it
			var err error
			if pending[i], err = led[i].Append(batch, how); err != nil {
				b.Fatal(err)
			}
		}
		if push != nil {
			push.Send()
		}
		for i := range count {
			require.NoError(b, pending[i].Wait(b.Context()))
		}
	}
	send(partitions) // starts all streams and allocates the buffers
	b.ReportAllocs()
	b.SetBytes(int64(len(batch)))
	b.ResetTimer()
	for i := 0; i < b.N; i += partitions {
		send(min(partitions, b.N-i))
	}
}

// lead opens partitions that node 1 leads and that a mirror follows. follower is the mirror, or a stream that wraps it.
func lead(tb testing.TB, count int, follower Stream, acks *mirror) []*partition.Partition {
	tb.Helper()
	n := openOnDisk(tb, nil, 1, count)
	var serving sync.WaitGroup
	serving.Go(func() { n.streams.Serve(context.Background(), 2, follower) })
	tb.Cleanup(func() {
		follower.Close()
		serving.Wait()
	})
	return n.followed(tb, acks, count)
}

// openOnDisk starts a node on the real file system, with partitions that node 1 leads and node 2 follows.
func openOnDisk(tb testing.TB, c *cluster, id model.NodeID, count int) *node {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "data")
	require.NoError(tb, vfs.MkdirAllSynced(vfs.OS(), dir))
	logger := slog.New(slog.DiscardHandler)
	n := &node{c: c, id: id}
	n.disk = storage.NewDisk(storage.DiskOptions{FS: vfs.OS(), Dir: dir, Logger: logger, Failed: func(err error) { n.set.Fail(err) }})
	n.streams = New(Options{Node: id, Dial: n.dial, Shards: func() int { return 1 }, Partitions: n, Logger: logger})
	n.set = partition.NewSet(partition.Options{
		Node: id, FS: vfs.OS(), Dir: dir, Disk: n.disk, Directories: []partition.Directory{{Path: dir, Disk: n.disk}},
		Logger: logger, LagMax: time.Hour, Peers: n.streams,
		Static:      map[string]string{"log.flush.interval.messages": "1000000000"},
		Maintenance: partition.Maintenance{RetentionInterval: time.Hour},
	})
	require.NoError(tb, n.set.Load())
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.disk.Run(ctx) })
	running.Go(func() { _ = n.set.Run(ctx) })
	running.Go(func() { _ = n.streams.Run(ctx) })
	tb.Cleanup(func() {
		if err := n.set.Close(); err != nil {
			tb.Error(err)
		}
		stop()
		running.Wait()
	})
	records := []meta.Record{&meta.TopicRecord{ID: topicID, Name: "t"}}
	for id := range model.NodeID(3) {
		records = append(records, &meta.RegisterBrokerRecord{ID: id, Epoch: 1})
	}
	for i := range count {
		records = append(records, &meta.PartitionRecord{Topic: topicID, Index: model.Partition(i),
			Replicas: []model.NodeID{1, 2}, ISR: []model.NodeID{1, 2}, Leader: 1})
	}
	image, delta, err := new(meta.Image).Apply(records, 1)
	require.NoError(tb, err)
	n.set.Apply(delta, image)
	return n
}

// followed has the mirror begin to follow all partitions.
func (n *node) followed(tb testing.TB, follower *mirror, count int) []*partition.Partition {
	var frame []byte
	var led []*partition.Partition
	position := replica.Message{Kind: replica.Position, Stream: replica.Stream{BrokerEpoch: 1, Number: 1}, LastEpoch: model.NoLeaderEpoch}
	for i := range count {
		p := n.set.Find(topicID, model.Partition(i))
		if p == nil {
			tb.Fatalf("partition %d is not open", i)
		}
		led, frame = append(led, p), appendEntry(frame, topicID, model.Partition(i), &position)
	}
	follower.acks <- frame
	return led
}
