package partition

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newMirrored returns a node that leads a following partition in epoch 1000.
func newMirrored(t *testing.T, settings ...string) (*node, *Partition) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	p := n.create(self)
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	n.apply(&meta.MirrorRecord{Name: "m"}, phase(model.MirrorFollowing), mirroredLog(model.MirroredLog{Floor: 1000}))
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		n.apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Name: name, Value: value})
	}
	return n, p
}

func phase(p model.MirrorPhase) meta.Record {
	return &meta.TopicMirrorRecord{Topic: topicID, Mirror: "m", Phase: p}
}

func mirroredLog(log model.MirroredLog) meta.Record {
	return &meta.MirroredLogRecord{Topic: topicID, Log: log}
}

// sourceBatch has records with the key k. It is in a transaction if there is a producer.
func sourceBatch(base model.Offset, records int, producer *record.Producer) []byte {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: base, Producer: producer, Transactional: producer != nil})
	for range records {
		b.Append(1, []byte("k"), make([]byte, 600<<10/records))
	}
	return b.Build()
}

func (n *node) mirror(p *Partition, batches ...[]byte) {
	n.t.Helper()
	pending, err := p.Mirror().AppendMirrored(slices.Concat(batches...), p.State().LeaderEpoch, nil)
	require.NoError(n.t, err)
	require.NoError(n.t, n.wait(&pending))
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestThePhaseSaysWhoWrites(t *testing.T) {
	n, p := newMirrored(t)
	f := func(in model.MirrorPhase, client, mirror, marker error, grows model.Offset) {
		t.Helper()
		n.apply(phase(in))
		end := p.Offsets().End
		_, err := p.Append(batch("v"), Append{Epoch: model.NoLeaderEpoch})
		wantError(t, "a client", err, client)
		_, err = p.Mirror().AppendMirrored(sourceBatch(end, 1, nil), 1000, nil)
		wantError(t, "the mirror", err, mirror)
		_, err = p.AppendMarker(Marker{Producer: 1, Epoch: model.NoLeaderEpoch}, 1)
		wantError(t, "a coordinator", err, marker)
		if got := p.Offsets().End - end; got != grows {
			t.Errorf("while %s, the log has grown by %d", in, got)
		}
	}
	f(model.MirrorFollowing, ErrMirrored, nil, nil, 1)
	_, err := p.AppendMarker(Marker{Producer: 1, Seen: 1, Epoch: model.NoLeaderEpoch}, 1)
	wantError(t, "an operator's marker", err, ErrMirrored)
	f(model.MirrorClosed, ErrHeld, ErrWrongPhase, nil, 1)
	f(model.MirrorHeld, ErrHeld, ErrWrongPhase, ErrHeld, 0)
	f(model.MirrorPromoted, nil, ErrWrongPhase, nil, 2)
}

func TestAMirrorBeginsInsideABatchAndPassesAGap(t *testing.T) {
	n, p := newMirrored(t)
	for _, start := range []model.Offset{12, 52} {
		n.apply(&meta.LogStartRecord{Topic: topicID, Start: start})
		if end, err := p.Lookup().EpochEnd(1000, 1000); err != nil || end.EndOffset != start {
			t.Errorf("the epoch ends at %+v: %v", end, err)
		}
		n.mirror(p, sourceBatch(start-2, 5, nil))
		if o := p.Offsets(); o.Start != start || o.HighWatermark != start+3 {
			t.Errorf("got %+v", o)
		}
	}
}

func TestALeaderCutsOnceAndEndsTheTransactionsThatAreOpenThen(t *testing.T) {
	n, p := newMirrored(t)
	n.mirror(p, sourceBatch(0, 1, &record.Producer{ID: 1}), sourceBatch(1, 1, &record.Producer{ID: 2}),
		record.ControlBatch(record.Marker{Type: record.ControlCommit, BaseOffset: 2, ProducerID: 2}), sourceBatch(3, 4, nil))
	cut := model.MirroredLog{Floor: 1000, Cut: model.LogCut{Offset: 2, Epoch: 1001}}
	n.apply(phase(model.MirrorHeld), mirroredLog(cut))
	if o := p.Offsets(); o.End != 2 || o.HighWatermark != 2 || o.LastStable != 0 {
		t.Fatalf("after the cut: %+v", o)
	}
	for range 2 {
		pending, err := p.Mirror().EndMirroredTransactions(1001, []model.ProducerID{1})
		require.NoError(t, err)
		require.NoError(t, n.wait(&pending))
	}
	cut.Floor = 2000
	n.apply(mirroredLog(cut))
	read, err := p.Read(Read{MaxBytes: 9 << 20, Isolation: ReadCommitted, Epoch: 2000, LastEpoch: model.NoLeaderEpoch})
	if err != nil || read.LastStable != 4 || read.End != 4 || len(read.Aborted) != 1 || read.Aborted[0].ProducerID != 2 {
		t.Errorf("got %+v with the aborted %v: %v", read.Offsets, read.Aborted, err)
	}
}

func TestAConsumerThatComesFromTheSourceKeepsItsPlace(t *testing.T) {
	n, p := newMirrored(t)
	f := func(asked, epoch model.LeaderEpoch, end model.Offset) {
		t.Helper()
		if got, err := p.Lookup().ConsumerEpochEnd(model.NoLeaderEpoch, asked); err != nil || got != (storage.EpochEnd{Epoch: epoch, EndOffset: end}) {
			t.Errorf("epoch %d: got %+v, %v", asked, got, err)
		}
	}
	f(3, 3, openEnd)
	log := model.MirroredLog{Floor: 1000, Epochs: []model.EpochStart{{Epoch: 2, Start: 0}, {Epoch: 5, Start: 4}}}
	n.apply(mirroredLog(log))
	n.mirror(p, sourceBatch(0, 4, nil), sourceBatch(4, 4, nil), sourceBatch(8, 4, nil))
	log.Floor, log.Cut = 1900, model.LogCut{Offset: 8, Epoch: 1001}
	n.apply(mirroredLog(log))
	f(3, 2, 4)
	f(5, 5, openEnd)
	f(800, 800, openEnd)
	f(1000, 1000, 8) // ours, so that its consumer learns of the cut
	ahead := Read{From: 50, MaxBytes: 1, Epoch: model.NoLeaderEpoch, LastEpoch: 6}
	if read, err := p.Read(ahead); err != nil || read.Diverging != nil || len(read.Batches) > 0 {
		t.Errorf("a consumer that is ahead gets %+v, %v", read, err)
	}
	n.apply(phase(model.MirrorHeld))
	_, err := p.Lookup().ConsumerEpochEnd(model.NoLeaderEpoch, 5)
	wantError(t, "while held", err, ErrOffsetNotAvailable)
	log.End = 8
	n.apply(phase(model.MirrorPromoted), mirroredLog(log))
	n.produce(p, AcksAll, "ours")
	f(5, 5, 8)
	f(1900, 1900, 9)
	if read, err := p.Read(ahead); err != nil || read.Diverging == nil || read.Diverging.EndOffset != 8 {
		t.Errorf("a consumer beyond the source's records gets %+v, %v", read, err)
	}
}

func TestWhatCannotBeUndoneStaysBelowTheCheckpoint(t *testing.T) {
	n, p := newMirrored(t, "cleanup.policy=compact,delete", "segment.bytes=1048576", "retention.ms=1")
	for base := range model.Offset(6) { // a segment each
		n.mirror(p, sourceBatch(base, 1, nil))
	}
	n.apply(&meta.MirrorCheckpointRecord{Mirror: "m", Checkpoint: &model.MirrorCheckpoint{
		Topics: map[model.TopicID]model.MirrorCheckpointTopic{topicID: {Starts: []model.Offset{0}, Ends: []model.Offset{3}}},
	}})
	f := func(copied, retained model.Offset) {
		t.Helper()
		if l, err := p.Source().CopyState(1000, 1); err != nil || l.Stable != copied || l.Sealed > copied {
			t.Errorf("the copier gets %+v, %v", l, err)
		}
		if start := p.retentionStart(model.TimestampOf(time.Now().Add(time.Hour)), p.State().rules); start != retained {
			t.Errorf("retention deletes up to %d", start)
		}
		n.set.Cleaner.compactRound(t.Context(), time.Now())
	}
	f(3, model.NoOffset) // the source's log start decides
	n.apply(&meta.MirrorRecord{Name: "m", Spec: model.MirrorSpec{Settings: map[string]string{"retention.ms": "1"}}})
	f(3, 3)
	require.NoError(t, p.Mirror().CheckTruncation(3))
	wantError(t, "a cut into what is compacted", p.Mirror().CheckTruncation(2), ErrUnsafeTruncation)
	n.apply(phase(model.MirrorPromoted))
	f(6, 6)
	wantError(t, "a cut after the promotion", p.Mirror().CheckTruncation(3), ErrUnsafeTruncation)
}

// The record at 2 would replace that at 1, but a failover cuts its commit marker off, and aborts it.
func TestATransactionThatIsOpenAtTheCheckpointIsNeitherCompactedNorCopied(t *testing.T) {
	n, p := newMirrored(t, "cleanup.policy=compact", "segment.bytes=1048576")
	commit := record.ControlBatch(record.Marker{Type: record.ControlCommit, BaseOffset: 4, ProducerID: 1})
	for _, b := range [][]byte{
		sourceBatch(0, 1, nil), sourceBatch(1, 1, nil), sourceBatch(2, 1, &record.Producer{ID: 1}),
		sourceBatch(3, 1, &record.Producer{ID: 1, BaseSequence: 1}), commit, sourceBatch(5, 1, nil),
	} {
		n.mirror(p, b)
	}
	f := func(checkpoint, final model.Offset, kept bool) {
		t.Helper()
		n.apply(&meta.MirrorCheckpointRecord{Mirror: "m", Checkpoint: &model.MirrorCheckpoint{
			Topics: map[model.TopicID]model.MirrorCheckpointTopic{topicID: {Starts: []model.Offset{0}, Ends: []model.Offset{checkpoint}}},
		}})
		if l, err := p.Source().CopyState(1000, 1); err != nil || l.Stable != final {
			t.Errorf("the copier gets %+v, %v", l, err)
		}
		n.set.Cleaner.compactRound(t.Context(), time.Now())
		read, err := p.Read(Read{From: 1, MinOneBatch: true, Epoch: 1000, LastEpoch: model.NoLeaderEpoch})
		require.NoError(t, err)
		if b := record.Batch(read.Batches); (b.BaseOffset() == 1 && b.Count() == 1) != kept {
			t.Errorf("the batch at %d has %d records", b.BaseOffset(), b.Count())
		}
		require.NoError(t, p.Mirror().CheckTruncation(checkpoint))
	}
	f(3, 2, true)
	f(4, 2, true)
	f(5, 5, false)
	wantError(t, "a cut inside the transaction", p.Mirror().CheckTruncation(4), ErrUnsafeTruncation)
}
