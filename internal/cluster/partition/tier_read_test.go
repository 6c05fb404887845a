package partition

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func withBucket(t *testing.T) (*node, *fakePeers) {
	n, peers, _ := withController(t)
	n.set.options.Bucket = tier.New(tier.Options{Store: memstore.New()})
	n.apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Name: "min.insync.replicas", Value: "1"})
	return n, peers
}

// uploadBatches uploads batches, and returns the record that commits them as all of [0, end), none of it local.
func (n *node) uploadBatches(end model.Offset, batches ...[]byte) *meta.RemoteLogRecord {
	n.t.Helper()
	ctx := n.t.Context()
	edit, err := n.set.options.Bucket.Edit(ctx, new(model.RemoteLog), tier.Name{Bucket: "b", Topic: topicID, Generation: 1})
	require.NoError(n.t, err)
	source := func(from, _ model.Offset, _ int, buf []byte) ([]byte, []segment.Aborted, model.Offset, error) {
		if from > 0 {
			return nil, nil, from, nil
		}
		return append(buf[:0], slices.Concat(batches...)...), nil, record.Batch(batches[len(batches)-1]).NextOffset(), nil
	}
	_, _, err = edit.Append(ctx, source, 0, end)
	require.NoError(n.t, err)
	remote, err := edit.Finish(ctx, 1)
	require.NoError(n.t, err)
	remote.Generation, remote.LocalStart = 1, end
	for _, b := range batches {
		remote.Epochs = append(remote.Epochs, model.EpochStart{Epoch: record.Batch(b).LeaderEpoch(), Start: record.Batch(b).BaseOffset()})
	}
	return &meta.RemoteLogRecord{Topic: topicID, Log: remote}
}

// replicate has a new follower get batches from its leader, whose log begins at start.
func replicate(t *testing.T, p *Partition, peers *fakePeers, start, end model.Offset, batches []byte) {
	position := peers.await(t, replica.Position)
	m := replica.Message{Kind: replica.Agreed, Stream: position.Stream, Epoch: position.Epoch, End: start, StartOver: start > 0}
	p.Streams.Receive(2, m, nil)
	m.Kind, m.Start, m.HighWatermark = replica.Data, start, end
	p.Streams.Receive(2, m, batches)
}

func anyReplicaFrom(from model.Offset) Read {
	return Read{From: from, MaxBytes: 1 << 20, MinOneBatch: true, AnyReplica: true, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch}
}

func (n *node) expectBatchAt(p *Partition, from, want model.Offset) {
	n.t.Helper()
	got, err := p.ReadWait(n.t.Context(), anyReplicaFrom(from))
	require.NoError(n.t, err)
	if b, rest, err := record.Split(got.Batches); err != nil || b.BaseOffset() != want || len(rest) > 0 {
		n.t.Fatalf("read at %d: %d bytes, %v; want only the batch at %d", from, len(got.Batches), err, want)
	}
}

func TestAFollowerThatHearsOfTheLocalStartFirstSaysNotAvailable(t *testing.T) {
	n, peers := withBucket(t)
	p := n.create(2, self)
	replicate(t, p, peers, 2, 3, stamped(2, 0, "c"))
	if got, err := p.Read(anyReplicaFrom(0)); !errors.Is(err, ErrOffsetNotAvailable) || got.Start != 0 {
		t.Fatalf("start %d, %v", got.Start, err)
	}
	n.apply(n.uploadBatches(2, stamped(0, 0, "a", "b")))
	n.expectBatchAt(p, 0, 0)
	n.expectBatchAt(p, 2, 2)
}

// The follower's records of epoch 0 from offset 1 on were never committed. The store has others there, after a gap.
func TestADivergedFollowerStartsOverWhenItIsElected(t *testing.T) {
	n, peers := withBucket(t)
	p := n.create(2, self)
	replicate(t, p, peers, 0, 0, stamped(0, 0, "a", "x", "x", "x", "x", "x", "x", "x"))
	leaderless := &meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: model.NoNode}
	n.apply(leaderless, leaderless, leaderless, n.uploadBatches(6, stamped(0, 0, "a"), stamped(3, 2, "b", "b", "b")))
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self, ISR: []model.NodeID{self}})
	n.commit("c")
	if o := p.Offsets(); o != (Offsets{Start: 0, LocalStart: 6, LastStable: 7, HighWatermark: 7, End: 7}) {
		t.Fatalf("offsets %+v", o)
	}
	for from, want := range []model.Offset{0, 3, 3, 3, 3, 3, 6} {
		n.expectBatchAt(p, model.Offset(from), want)
	}
	for asked, want := range []storage.EpochEnd{{EndOffset: 3}, {EndOffset: 3}, {Epoch: 2, EndOffset: 6}, {Epoch: 2, EndOffset: 6},
		{Epoch: 4, EndOffset: 7}, {Epoch: -1, EndOffset: -1}} {
		if got, err := p.Lookup().EpochEnd(model.NoLeaderEpoch, model.LeaderEpoch(asked)); got != want || err != nil {
			t.Errorf("epoch %d: %+v, %v; want %+v", asked, got, err, want)
		}
	}
	n.set.options.Bucket = nil
	if _, err := p.Read(anyReplicaFrom(0)); !errors.Is(err, ErrRemoteFailed) {
		t.Errorf("without a store: %v", err)
	}
}

func TestTheCleanerRefusesALogWithRecordsThatAreOnlyRemote(t *testing.T) {
	n, _ := withBucket(t)
	p := n.create(self)
	n.commit("a", "b")
	n.apply(n.uploadBatches(2, stamped(0, 0, "a", "b")), topicSetting("cleanup.policy", "compact"))
	n.set.Cleaner.compactRound(t.Context(), time.Now())
	if err := n.set.Cleaner.Uncleanable(p); err == nil || !strings.Contains(err.Error(), errRemoteOnly.Error()) {
		t.Fatal(err)
	}
}

func TestTheCleanerAcceptsAFollowerThatHearsOfTheLogStartFirst(t *testing.T) {
	n, peers := withBucket(t)
	p := n.create(2, self)
	n.apply(topicSetting("cleanup.policy", "compact,delete"))
	replicate(t, p, peers, 2, 3, stamped(2, 0, "c"))
	n.set.Cleaner.compactRound(t.Context(), time.Now())
	require.NoError(t, n.set.Cleaner.Uncleanable(p))
}

// Between the steps of a change of role, deleted records must not seem to be only in the store.
func TestDeletedRecordsNeverCountAsRemote(t *testing.T) {
	n, _ := withBucket(t)
	p := n.create(self)
	n.commit("a", "b")
	copied := n.uploadBatches(2, stamped(0, 0, "a", "b"))
	copied.Log.LocalStart = 0
	n.apply(copied)
	to := &transition{start: 1}
	to.Remote = p.State().Remote
	err := followStart(p, to)
	if o := p.Offsets(); err != nil || o.Start != 1 || o.LocalStart != 1 {
		t.Fatalf("%+v, %v", o, err)
	}
}

func TestAFollowerKeepsItsLogUntilTheMetadataHasTheLeadersStart(t *testing.T) {
	n, peers := withBucket(t)
	p := n.create(2, self)
	replicate(t, p, peers, 0, 1, stamped(0, 0, "a"))
	p.Streams.Reconnect(2)
	replicate(t, p, peers, 5, 6, stamped(5, 0, "f"))
	n.expectBatchAt(p, 0, 0)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.State().rules.delaysStartOverLocked(5, p.Eviction.unknownSince.Add(unknownStartWait)) {
		t.Error("the follower waits without end")
	}
}

// A node that was started without its object store can confirm no copy, so it must not go by the ordinary rules.
func TestANodeWithoutAStoreKeepsTheSegmentsBelowALocalStart(t *testing.T) {
	n, _ := withBucket(t)
	p := n.create(self)
	n.commit("a", "b")
	require.NoError(t, p.log().Seal())
	copied := n.uploadBatches(2, stamped(0, 0, "a", "b"))
	n.set.options.Bucket = nil
	n.apply(copied)
	p.RemoveBelowStart()
	if first := p.Eviction.FirstSegment(); first != 0 {
		t.Fatalf("the segments below %d are gone", first)
	}
	p.Eviction.ReleaseBelow(2)
	p.RemoveBelowStart()
	if first := p.Eviction.FirstSegment(); first != 2 {
		t.Errorf("after the release the first segment begins at %d", first)
	}
}

// interruptedRules runs a function once it has answered limits.
type interruptedRules struct {
	rules
	then func()
}

func (r interruptedRules) limits(image *meta.Image, start model.Offset) limits {
	defer r.then()
	return r.rules.limits(image, start)
}

// Goal: a removal that was allowed for one start takes no segments below a later one, whose copies are not confirmed. Method: the
// log's start is raised just after the rules have answered, as it may be while the removal waits for the cleaner.
func TestARemovalKeepsToTheStartThatWasChecked(t *testing.T) {
	n, _ := withBucket(t)
	p := n.create(self)
	n.commit("a", "b")
	require.NoError(t, p.log().Seal())
	state := *p.State()
	state.rules = interruptedRules{state.rules, func() { require.NoError(t, p.log().AdvanceStart(2)) }}
	p.state.Store(&state)
	p.RemoveBelowStart()
	if first := p.Eviction.FirstSegment(); first != 0 {
		t.Errorf("the segments below %d are gone", first)
	}
}
