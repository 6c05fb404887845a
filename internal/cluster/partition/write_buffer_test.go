package partition

import (
	"bytes"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Sizes that a log's write buffer does not serve: of an append, and in appends.
const uncopiedBytes, manyAppends = 32 << 10, 32

// drain returns all batches that Next has for node 2, asking for bytesMax at a time.
func drain(t *testing.T, p *Partition, bytesMax int) (sent []byte) {
	t.Helper()
	for more := true; more; {
		next, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: bytesMax})
		if !ok {
			t.Fatalf("next: %t", ok)
		}
		sent, more = append(sent, next.Batches...), next.More
	}
	return sent
}

func wantSentAsLogged(t *testing.T, p *Partition, bytesMax int) {
	t.Helper()
	logged, err := p.log().Read(storage.Read{To: p.log().EndOffset(), MaxBytes: 1 << 20})
	require.NoError(t, err)
	if sent := drain(t, p, bytesMax); !bytes.Equal(sent, logged.Batches) {
		t.Errorf("the follower is sent %d bytes that are not the log's %d", len(sent), len(logged.Batches))
	}
}

// Whether batches come from memory or from the file, a follower gets the log's bytes.
func TestFollowersGetTheBytesOfTheLog(t *testing.T) {
	f := func(compression string, bytesMax int, sizes ...int) {
		t.Helper()
		n, _ := withFakePeers(t)
		p := n.create(self, 2)
		n.apply(topicSetting("compression.type", compression))
		follow(p, 1)
		p.log().ReadBuffered(storage.Read{}, nil)
		for _, size := range sizes {
			n.append(p, AcksNone, strings.Repeat("a", size), "b")
		}
		wantSentAsLogged(t, p, bytesMax)
	}
	f("producer", 1<<20, 1, 2, 3)
	f("producer", 1, 1, 2, 3)
	f("producer", 1, 1, uncopiedBytes, 3)
	f("producer", 200, make([]int, manyAppends+3)...)
	f("gzip", 1<<20, 1000, 2000)
}

// A recent batch is sent without reading the file.
func TestRecentBatchesAreSentFromMemory(t *testing.T) {
	mem := vfs.NewMem()
	n := newNode(t, mem)
	n.apply(&meta.RegisterBrokerRecord{ID: 2, Epoch: 1})
	p := n.create(self, 2)
	follow(p, 1)
	n.append(p, AcksNone, "first")
	sent := drain(t, p, 1000)
	n.append(p, AcksNone, "a")
	file, err := mem.OpenReadWrite("data/t-0/00000000000000000000.log")
	require.NoError(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte{0xff}, int64(len(sent))+62) // in the second record
	require.NoError(t, err)
	require.NoError(t, record.Batch(drain(t, p, 1000)).CheckCRC())
}

// A leader that has had to truncate in between does not send what it appended in its earlier epoch, even if the
// follower's Position for the new epoch came before that append.
func TestRecentBatchesEndWithTheLeaderEpoch(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(self, 2, 3)
	stream := replica.Stream{BrokerEpoch: 1, Number: 1}
	p.Streams.Receive(2, replica.Message{Kind: replica.Position, Stream: stream, Epoch: 2, LastEpoch: model.NoLeaderEpoch}, nil)
	n.append(p, AcksNone, "truncated")
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: 3})
	m := replica.Message{Kind: replica.Agreed, Stream: peers.await(t, replica.Position).Stream, Epoch: 1}
	p.Streams.Receive(3, m, nil)
	m.Kind = replica.Data
	p.Streams.Receive(3, m, stamped(0, 1, "kept"))
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self})
	p.Streams.Receive(2, replica.Message{Kind: replica.Ack, Stream: stream, Epoch: 2}, nil)
	wantSentAsLogged(t, p, 1000)
}

// ReadBuffered returns exactly what Read does, or declines.
func TestConsumersAtTheTailGetTheBytesOfTheLog(t *testing.T) {
	f := func(want bool, from model.Offset, bytesMax int, sizes ...int) {
		t.Helper()
		n := newNode(t, vfs.NewMem())
		n.startDisk()
		p := n.create(self)
		p.log().ReadBuffered(storage.Read{}, nil) // a write buffer without readers keeps nothing
		for _, size := range sizes {
			n.produce(p, AcksAll, strings.Repeat("a", size), "b")
		}
		r := Read{From: from, MaxBytes: bytesMax, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch}
		logged, err := p.Read(r)
		require.NoError(t, err)
		got, found := p.ReadBuffered(r, newBuffer)
		if found != want || found && (!bytes.Equal(got.Batches, logged.Batches) || got.Offsets != logged.Offsets) {
			t.Errorf("found is %t, with %d bytes; the log has %d", found, len(got.Batches), len(logged.Batches))
		}
	}
	f(true, 0, 1<<20, 1, 2, 3)
	f(true, 2, 1<<20, uncopiedBytes, 2, 3)
	f(false, 1, 1<<20, 1, 2, 3)
	f(false, 0, 100, 1, 2, 3)
	f(false, 0, 1<<20, 1, uncopiedBytes, 3)
	f(false, 0, 1<<20, make([]int, manyAppends+1)...)
}

func newBuffer(size int) []byte { return make([]byte, 0, size) }

func TestConsumersAtTheTailGetNothingUncommitted(t *testing.T) {
	n, _ := withFakePeers(t)
	p := n.create(self, 2)
	other := follow(p, 1)
	p.log().ReadBuffered(storage.Read{}, nil)
	committed := n.append(p, AcksAll, "committed")
	n.append(p, AcksNone, "not yet")
	other.has(1)
	require.NoError(t, n.wait(&committed))
	got, found := p.ReadBuffered(Read{MaxBytes: 1 << 20, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch}, newBuffer)
	if !found || len(got.Batches) != len(batch("committed")) {
		t.Errorf("found is %t, with %q", found, got.Batches)
	}
}
