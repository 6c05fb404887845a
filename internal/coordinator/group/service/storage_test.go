package service

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// stored is a coordinator over a real log of the offsets topic, with one partition.
type stored struct {
	*Coordinator
	t     *testing.T
	epoch model.LeaderEpoch
}

func newStored(t *testing.T) *stored {
	t.Helper()
	logger, fs := slog.New(slog.NewTextHandler(t.Output(), nil)), vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(fs, "data"))
	disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger, Failed: func(err error) { t.Error(err) }})
	set := partition.NewSet(partition.Options{
		Node: 1, FS: fs, Dir: "data",
		Disk: disk, Directories: []partition.Directory{{Path: "data", Name: "/data", Disk: disk}}, Logger: logger,
		Maintenance: partition.Maintenance{RetentionInterval: time.Hour},
	})
	require.NoError(t, set.Load())
	id, alone := model.UUID{1}, []model.NodeID{1}
	image, delta, err := new(meta.Image).Apply([]meta.Record{
		&meta.TopicRecord{ID: id, Name: group.OffsetsTopic},
		&meta.PartitionRecord{Topic: id, Replicas: alone, ISR: alone, Leader: 1},
	}, 1)
	require.NoError(t, err)
	set.Apply(delta, image)
	c := New(Options{Node: 1, Partitions: set, Image: func() *meta.Image { return image }, Config: group.DefaultConfig(), Logger: logger})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 3)
	go func() { ended <- disk.Run(ctx) }()
	go func() { ended <- set.Run(ctx) }()
	go func() { ended <- c.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		for range cap(ended) {
			<-ended
		}
	})
	s := &stored{Coordinator: c, t: t, epoch: set.Get(model.TopicPartition{Topic: group.OffsetsTopic}).State().LeaderEpoch}
	s.load()
	return s
}

// load has the coordinator read its log.
func (s *stored) load() {
	s.t.Helper()
	s.Resigned(0)
	s.Elected(0, s.epoch)
	synctest.Wait()
}

// fetch returns the group's committed offset and the error code.
func (s *stored) fetch(stable bool) (offset int64, code int16) {
	s.t.Helper()
	r := offsetFetchOf(7, "g")
	r.RequireStable = stable
	got := s.OffsetFetch(s.t.Context(), r).Topics[0].Partitions[0]
	return got.Offset, got.ErrorCode
}

func (s *stored) commit(epoch int16, at int64) int16 { return s.commitTo("t", epoch, at) }

func (s *stored) commitTo(topic string, epoch int16, at int64) int16 {
	s.t.Helper()
	r := txnRequest(3, at)
	r.ProducerEpoch, r.Topics[0].Topic = epoch, topic
	return s.TxnOffsetCommit(s.t.Context(), r, verified).Topics[0].Partitions[0].ErrorCode
}

func (s *stored) end(epoch model.ProducerEpoch, commit bool) {
	s.t.Helper()
	m := partition.Marker{Producer: 7, ProducerEpoch: epoch, Commit: commit, Raised: true, Epoch: model.NoLeaderEpoch}
	require.NoError(s.t, s.EndTransaction(s.t.Context(), 0, m))
}

// The real log treats transactional batches and markers as the coordinator expects.
func TestTransactionsInARealLog(t *testing.T) { synctest.Test(t, testTransactionsInARealLog) }

func testTransactionsInARealLog(t *testing.T) {
	s := newStored(t)
	want := func(offset int64, unstable bool) {
		t.Helper()
		if got, _ := s.fetch(false); got != offset {
			t.Errorf("offset %d, want %d", got, offset)
		}
		if _, got := s.fetch(true); (got == kerr.UnstableOffsetCommit.Code) != unstable {
			t.Errorf("code %d, unstable %t", got, unstable)
		}
	}
	refused := func(context.Context) (producers.TxnID, error) { return producers.TxnID{}, kerr.InvalidTxnState }
	resp := s.TxnOffsetCommit(t.Context(), txnRequest(3, 1), refused)
	wantCode(t, resp.Topics[0].Partitions[0].ErrorCode, kerr.InvalidTxnState)
	want(-1, false)
	wantCode(t, s.commit(0, 1), nil)
	wantCode(t, s.commit(0, 2), nil)
	want(-1, true)
	s.load()
	want(-1, true)
	s.end(1, true)
	want(2, false)
	wantCode(t, s.commit(0, 3), kerr.InvalidProducerEpoch) // delayed until after its transaction
	wantCode(t, s.commit(1, 4), nil)
	s.end(1, true) // a duplicate of the previous marker must not end this transaction
	want(2, true)
	s.end(2, false)
	want(2, false)
	s.load()
	want(2, false)
}

// Goal: a transaction whose marker was lost, as by an unclean election, is not committed with the next.
func TestTransactionThatLostItsMarkerIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStored(t)
		wantCode(t, s.commit(0, 1), nil)
		wantCode(t, s.commitTo("other", 1, 2), nil) // its coordinator has seen the marker of epoch 1
		s.end(2, true)
		for range 2 {
			if got, code := s.fetch(true); got != -1 || code != 0 {
				t.Errorf("offset %d, code %d", got, code)
			}
			s.load()
		}
	})
}
