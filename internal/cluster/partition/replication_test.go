package partition

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// fakePeers keeps what a partition sends to the other replicas.
type fakePeers struct {
	sent  chan replica.Message
	woken chan model.NodeID
}

func newFakePeers() *fakePeers {
	return &fakePeers{sent: make(chan replica.Message, 100), woken: make(chan model.NodeID, 100)}
}

func (p *fakePeers) Send(_ model.NodeID, _ *Partition, m replica.Message, _ Sender) { p.sent <- m }
func (p *fakePeers) SendStartOver(_ model.NodeID, _ *Partition, m replica.Message, _ []byte) {
	p.sent <- m
}
func (p *fakePeers) Opened(*Partition)                                   {}
func (p *fakePeers) Resigned(*Partition)                                 {}
func (p *fakePeers) Forget(*Partition)                                   {}
func (p *fakePeers) Wake(to model.NodeID, _ *Partition, _ Due, _ Sender) { p.woken <- to }
func (p *fakePeers) PushToFollower(model.NodeID)                         {}
func (p *fakePeers) PushToLeader(model.NodeID)                           {}

// await is the next message of a kind.
func (p *fakePeers) await(t *testing.T, kind replica.Kind) replica.Message {
	t.Helper()
	for {
		select {
		case m := <-p.sent:
			if m.Kind == kind {
				return m
			}
		case <-t.Context().Done():
			t.Fatalf("no message of kind %d", kind)
		}
	}
}

func withFakePeers(t *testing.T) (*node, *fakePeers) {
	t.Helper()
	n, p := newNode(t, vfs.NewMem()), newFakePeers()
	n.set.options.Peers = p
	n.startDisk()
	for id := range model.NodeID(4) { // those that are not there would be taken out of sync
		n.apply(&meta.RegisterBrokerRecord{ID: id, Epoch: 1})
	}
	return n, p
}

func stamped(base model.Offset, epoch model.LeaderEpoch, values ...string) []byte {
	b := record.Batch(batch(values...))
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(epoch)
	return b
}

func TestFollowerAppendsWhatItsLeaderSends(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(2, self)
	position := peers.await(t, replica.Position)
	to := func(m replica.Message, batches []byte) {
		t.Helper()
		m.Stream, m.Epoch = position.Stream, position.Epoch
		p.Streams.Receive(2, m, batches)
	}
	to(replica.Message{Kind: replica.Agreed}, nil)
	if ack := peers.await(t, replica.Ack); ack.End != 0 {
		t.Fatalf("the first acknowledgement is of %d", ack.End)
	}
	sent := stamped(0, 0, "a", "b")
	to(replica.Message{Kind: replica.Data, HighWatermark: 0}, sent)
	for ack := peers.await(t, replica.Ack); ack.End != 2 || !ack.Normal; ack = peers.await(t, replica.Ack) {
	}
	to(replica.Message{Kind: replica.Data, End: 2, HighWatermark: 2}, nil)
	read, err := p.Read(Read{Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch, MaxBytes: 1000, AnyReplica: true})
	if err != nil || string(read.Batches) != string(sent) {
		t.Errorf("a reader of the follower gets %d bytes, %v; %d were sent", len(read.Batches), err, len(sent))
	}
	if _, err := p.Append(batch("c"), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch}); err == nil {
		t.Error("the follower took a client's batch")
	}
}

// A batch with a wrong checksum is a broken stream: the follower's log stays as it is.
func TestFollowerRefusesADamagedBatch(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(2, self)
	position := peers.await(t, replica.Position)
	agreed := replica.Message{Kind: replica.Agreed, Stream: position.Stream, Epoch: position.Epoch}
	p.Streams.Receive(2, agreed, nil)
	damaged := stamped(0, 0, "a")
	damaged[len(damaged)-1] ^= 1
	data := replica.Message{Kind: replica.Data, Stream: position.Stream, Epoch: position.Epoch}
	p.Streams.Receive(2, data, damaged)
	if end := p.Offsets().End; end != 0 {
		t.Errorf("the log ends at %d", end)
	}
	p.Streams.Reconnect(2)
	if again := peers.await(t, replica.Position); again.Stream == position.Stream {
		t.Error("no new stream was started")
	}
}

// A record is acknowledged when a quorum of the ISR holds it, and not before.
func TestLeaderWaitsForAQuorum(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(self, 2, 3)
	pending := n.append(p, AcksAll, "a")
	n.produce(p, AcksLeader, "b")
	if done, err := pending.TryWait(); done {
		t.Fatalf("acknowledged by the leader alone: %v", err)
	}
	position := replica.Message{Kind: replica.Position, Stream: replica.Stream{BrokerEpoch: 1, Number: 1}, LastEpoch: model.NoLeaderEpoch}
	p.Streams.Receive(2, position, nil)
	if agreed := peers.await(t, replica.Agreed); agreed.End != 0 {
		t.Fatalf("agreed at %d", agreed.End)
	}
	if _, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: 1000}); ok {
		t.Fatal("data for a follower that has not said that it has cut its log")
	}
	ack := replica.Message{Kind: replica.Ack, Stream: position.Stream}
	p.Streams.Receive(2, ack, nil)
	if follower := <-peers.woken; follower != 2 {
		t.Fatalf("woke node %d", follower)
	}
	next, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: 1000})
	if !ok || next.Message.End != 0 || next.End != 2 {
		t.Fatalf("next: %+v, %v", next, ok)
	}
	ack.End, ack.Normal = 2, true
	p.Streams.Receive(2, ack, nil)
	require.NoError(t, n.wait(&pending))
}

// Producers that wait for the quorum of an epoch that has ended get an error.
func TestDeposedLeaderFailsWaiters(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(self, 2, 3)
	pending := n.append(p, AcksAll, "a")
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: 2})
	if err := n.wait(&pending); err == nil {
		t.Error("acknowledged by nobody")
	}
	if position := peers.await(t, replica.Position); position.End != 1 || position.Epoch != 1 {
		t.Errorf("the deposed leader follows from %+v", position)
	}
}

func TestNormalEpochsAreFoundAgain(t *testing.T) {
	mem := vfs.NewMem()
	n := newNode(t, mem)
	n.startDisk()
	p := n.create(self)
	n.produce(p, AcksAll, "a") // needs a leader that has saved its normal epoch
	n.stop()
	crashed := mem.Crash()
	again := newNode(t, crashed)
	require.NoError(t, again.set.Load())
	if epoch := again.set.normalEpochs.of(p.id()); epoch != 0 {
		t.Errorf("normal in epoch %d after a crash", epoch)
	}
	// A directory that is gone takes with it what its epoch stood for.
	require.NoError(t, again.set.normalEpochs.forget(p.id()))
	third := newNode(t, crashed.Crash())
	require.NoError(t, third.set.Load())
	if epoch := third.set.normalEpochs.of(p.id()); epoch != model.NoLeaderEpoch {
		t.Errorf("normal in epoch %d after it was forgotten", epoch)
	}
}

// A replica can leave this node while its normal epoch waits to be written. If that epoch were kept, the replica would count as
// damaged when it is moved back.
func TestAReplicaThatHasLeftGetsNoNormalEpoch(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	n.apply(&meta.RemoveTopicRecord{ID: topicID})
	_, err := n.set.normalEpochs.saveWaiting([]normalWaiter{{p, 0}})
	require.NoError(t, err)
	n.create(self)
	if found := n.set.table.entry(p.name).loss; found.kind != lifecycle.NoLoss {
		t.Errorf("the new replica counts as damaged: %v", found.cause)
	}
}

func FuzzParseNormals(f *testing.F) {
	f.Add(formatPoints(nil, true))
	f.Add(formatPoints(map[partitionID]replicaPoint{{topicID, 3}: {7, 12, 5, true}, {topicID, 1}: {}}, true))
	f.Add([]byte("0\n1\nx 1 1\n00000000\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		epochs, err := parsePoints(data, true)
		if err != nil {
			return
		}
		again, err := parsePoints(formatPoints(epochs, true), true)
		if err != nil || len(again) != len(epochs) {
			t.Fatalf("written and read again: %v, %v", again, err)
		}
	})
}

// A topic may be deleted while it is read for a follower. That is no damage, and must not take
// the partition offline.
func TestNextOfAClosedLogIsNothing(t *testing.T) {
	n, peers := withFakePeers(t)
	p := n.create(self, 2)
	n.append(p, AcksNone, "a")
	position := replica.Message{Kind: replica.Position, Stream: replica.Stream{BrokerEpoch: 1, Number: 1}, LastEpoch: model.NoLeaderEpoch}
	p.Streams.Receive(2, position, nil)
	p.Streams.Receive(2, replica.Message{Kind: replica.Ack, Stream: position.Stream}, nil)
	<-peers.woken
	require.NoError(t, p.log().Close())
	if next, ok := p.Streams.Next(NextFor{Follower: 2, BytesMax: 1000}); ok {
		t.Errorf("next: %+v, %v", next, ok)
	}
	if err := p.failure(); err != nil {
		t.Errorf("the partition has failed: %v", err)
	}
}

// expiredLease is the lease of a node that may not serve.
type expiredLease struct{ permanentLease }

func (expiredLease) Serving() bool                                { return false }
func (expiredLease) Alone() bool                                  { return false }
func (expiredLease) Await(context.Context, func() time.Time) bool { return false }

// A group coordinator that is cut off must not answer for committed offsets: another one may
// have taken over and committed more.
func TestCommittedIsNoAnswerWithoutALease(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	p := n.create(self)
	n.produce(p, AcksAll, "a")
	require.NoError(t, p.WaitCommitted(t.Context(), 1))
	n.set.options.Lease = expiredLease{}
	if err := p.WaitCommitted(t.Context(), 1); !errors.Is(err, ErrNotLeader) {
		t.Errorf("without a lease: %v", err)
	}
	n.set.options.Lease = outdatedLease{}
	if err := p.WaitCommitted(t.Context(), 1); !errors.Is(err, ErrNotLeader) {
		t.Errorf("with outdated metadata: %v", err)
	}
}

// Goal: a leader whose lease has ended acknowledges nothing, also if the fsync was faster than the producer's wait. Method: a retry
// of a batch that is durable already has nothing to wait for.
func TestAnAppendWithNothingToWaitForNeedsTheLeaseToo(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	p := n.create(self)
	b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 1}})
	b.Append(model.TimestampOf(time.Now()), nil, []byte("a"))
	first := b.Build()
	send := func(acks Acks) *Pending {
		t.Helper()
		pending, err := p.Append(slices.Clone(first), Append{Acks: acks, Epoch: model.NoLeaderEpoch})
		require.NoError(t, err)
		return &pending
	}
	require.NoError(t, n.wait(send(AcksAll)))
	require.NoError(t, send(AcksLeader).Wait(t.Context()))
	n.set.options.Lease = expiredLease{}
	if err := send(AcksLeader).Wait(t.Context()); !errors.Is(err, ErrNotLeader) {
		t.Errorf("acks=1: %v", err)
	}
	if _, err := send(AcksAll).TryWait(); !errors.Is(err, ErrNotLeader) {
		t.Errorf("acks=all: %v", err)
	}
	require.NoError(t, send(AcksNone).Wait(t.Context()))
}

// outdatedLease is held by a node that has yet to apply the loss of its partitions.
type outdatedLease struct{ expiredLease }

func (outdatedLease) Await(context.Context, func() time.Time) bool { return true }

// A consumer is not sent a corrupt batch if other replicas have it intact: the segment is noted as damaged instead.
func TestCorruptBatchesAreNotRead(t *testing.T) {
	mem := vfs.NewMem()
	n := newNode(t, mem)
	n.startDisk()
	for _, id := range []model.NodeID{self, 2} { // acks=1 would wait for a follower that is down to leave the ISR
		n.apply(&meta.RegisterBrokerRecord{ID: id, Epoch: 1})
	}
	p := n.create(self, 2)
	n.produce(p, AcksLeader, "a")
	f, err := mem.OpenReadWrite("data/t-0/00000000000000000000.log")
	require.NoError(t, err)
	defer f.Close()
	if _, err := f.WriteAt([]byte{0xff}, 62); err != nil { // in the first record
		t.Fatal(err)
	}
	_, err = p.Read(Read{Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch, MaxBytes: 1000, Isolation: ReadLogEnd})
	if !errors.Is(err, ErrOffline) {
		t.Errorf("read: %v", err)
	}
	if damage := p.log().Damage(); len(damage) != 1 {
		t.Errorf("damage: %+v", damage)
	}
}
