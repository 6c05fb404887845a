package partition

import (
	"log/slog"
	"testing"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// discardPeers is a Peers that keeps the first message and discards the others.
type discardPeers struct {
	singleNode
	first chan replica.Message // capacity 1
}

func (m discardPeers) Send(_ model.NodeID, _ *Partition, message replica.Message, _ Sender) {
	select {
	case m.first <- message:
	default:
	}
}

// benchmarkPartition opens a partition on the real file system, so that allocations of in-memory files are not counted.
// Nothing waits for an fsync: package storage measures those.
func benchmarkPartition(b *testing.B, replicas ...model.NodeID) (*node, *Partition, discardPeers) {
	b.Helper()
	b.Chdir(b.TempDir())
	n, peers := newNode(b, vfs.OS()), discardPeers{first: make(chan replica.Message, 1)}
	n.set.options.Peers = peers
	n.set.options.Static = map[string]string{"log.flush.interval.messages": "1000000000"}
	n.set.options.Logger, n.set.logger = slog.New(slog.DiscardHandler), slog.New(slog.DiscardHandler)
	n.startDisk()
	for id := range model.NodeID(3) {
		n.apply(&meta.RegisterBrokerRecord{ID: id, Epoch: 1})
	}
	p := n.create(replicas...)
	b.Cleanup(func() { _ = n.set.Close() })
	b.ReportAllocs()
	return n, p, peers
}

func benchmarkBatch() record.Batch { return record.Batch(batch(string(make([]byte, 4<<10)))) }

// follower is node 2 as its leader sees it.
type follower struct {
	p   *Partition
	ack replica.Message
}

// follow begins a session at the log's start.
func follow(p *Partition, number uint32) *follower {
	stream := replica.Stream{BrokerEpoch: 1, Number: number}
	p.Streams.Receive(2, replica.Message{Kind: replica.Position, Stream: stream, LastEpoch: model.NoLeaderEpoch}, nil)
	f := &follower{p: p, ack: replica.Message{Kind: replica.Ack, Stream: stream}}
	p.Streams.Receive(2, f.ack, nil)
	return f
}

func (f *follower) has(end model.Offset) {
	f.ack.End, f.ack.Normal = end, true
	f.p.Streams.Receive(2, f.ack, nil)
}

// BenchmarkNext is a leader's read for a follower: 64 KiB of batches of 4 KiB.
func BenchmarkNext(b *testing.B) {
	n, p, _ := benchmarkPartition(b, self, 2)
	for range 2048 {
		n.append(p, AcksNone, string(make([]byte, 4<<10)))
	}
	const bytes = 64 << 10
	buffer, streams := make([]byte, 0, bytes), uint32(0)
	b.SetBytes(bytes)
	end := model.Offset(0)
	for b.Loop() {
		if end+bytes/(4<<10) > p.log().EndOffset() || streams == 0 {
			streams++
			follow(p, streams)
		}
		next, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: bytes, Buffer: buffer})
		if !ok || len(next.Batches) == 0 {
			b.Fatalf("%+v, %v", next.Message, ok)
		}
		end = next.End
	}
}

// BenchmarkReceive is a follower that appends what its leader has sent, and acknowledges it.
func BenchmarkReceive(b *testing.B) {
	_, p, peers := benchmarkPartition(b, 2, self)
	position := <-peers.first
	m := replica.Message{Kind: replica.Agreed, Stream: position.Stream, Epoch: position.Epoch}
	p.Streams.Receive(2, m, nil)
	m.Kind = replica.Data
	sent := benchmarkBatch()
	b.SetBytes(int64(len(sent)))
	for b.Loop() {
		sent.SetBaseOffset(m.End)
		p.Streams.Receive(2, m, sent)
		m.HighWatermark, m.End = m.End, m.End+1
	}
	if end := p.log().EndOffset(); end != m.End {
		b.Fatalf("the log ends at %d, and %d records were sent", end, m.End)
	}
}

// BenchmarkCommit measures a batch on its leader: it is appended, read for the follower and acknowledged, which moves
// the high watermark and wakes the producer.
func BenchmarkCommit(b *testing.B) {
	n, p, _ := benchmarkPartition(b, self, 2)
	f := follow(p, 1)
	sent, buffer := benchmarkBatch(), make([]byte, 0, 64<<10)
	b.SetBytes(int64(len(sent)))
	for b.Loop() {
		sent.SetBaseOffset(0) // as a client sends it
		pending, err := p.Append(sent, Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch})
		require.NoError(b, err)
		next, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: cap(buffer), Buffer: buffer})
		if !ok || next.End != pending.EndOffset {
			b.Fatalf("%+v, %v", next.Message, ok)
		}
		f.has(next.End)
		require.NoError(b, pending.Wait(b.Context()))
	}
	if o := p.Offsets(); o.HighWatermark != o.End {
		n.t.Errorf("committed up to %d of %d", o.HighWatermark, o.End)
	}
}
