package repair

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// outdatedHistory runs before and after on a log, and then puts back the first segment as it was in between.
func outdatedHistory(t *testing.T, before, after func(*storage.Log)) *history {
	h := &history{fs: vfs.NewMem()}
	require.NoError(t, vfs.MkdirAllSynced(h.fs, testLogDir))
	require.NoError(t, vfs.WriteFileAtomically(h.fs, "data/"+datadir.MetaFile, []byte("software=chronik\n")))
	path := testDir + "/" + segmentName(0, ".log")
	run := func(step func(*storage.Log)) []byte {
		disk, l, err := openLog(h.fs, false)
		require.NoError(t, err)
		step(l)
		h.visible, h.end = consume(t, l)
		require.NoError(t, errors.Join(l.Close(), disk.AdvanceRecoveryPoints()))
		return read(t, h.fs, path)
	}
	old := run(before)
	run(after)
	require.NoError(t, errors.Join(vfs.WriteFileAtomically(h.fs, path, old), vfs.WriteFileAtomically(h.fs, "data/"+datadir.CleanFile, nil)))
	return h
}

// appendUpTo appends batches of one record, whose key is its offset.
func appendUpTo(t *testing.T, l *storage.Log, end model.Offset, o record.BuildOptions) {
	for o.BaseOffset = l.EndOffset(); o.BaseOffset < end; o.BaseOffset++ {
		b, offset := record.NewBuilder(o), int64(o.BaseOffset)
		b.Append(1000+model.Timestamp(o.LeaderEpoch), fmt.Append(nil, offset), fmt.Append(nil, "value ", offset))
		_, err := l.AppendFollower(b.Build())
		require.NoError(t, err)
	}
}

func TestTruncatedRecordsOfAnOldSegmentDoNotReturn(t *testing.T) {
	for end, lost := range map[model.Offset]Range{5: {2, 4}, 20: {2, 8}} { // the segment is active, or sealed
		h := outdatedHistory(t, func(l *storage.Log) { appendUpTo(t, l, end, record.BuildOptions{}) }, func(l *storage.Log) {
			require.NoError(t, l.TruncateTo(2))
			appendUpTo(t, l, end, record.BuildOptions{LeaderEpoch: 1})
		})
		h.repair(t, "truncated", h.fs, lost)
	}
}

// Compaction removes an aborted transaction from the index too, so the index does not prove that the old copy's was committed.
func TestAbortedRecordsOfAnOldSegmentDoNotReturn(t *testing.T) {
	h := outdatedHistory(t, func(l *storage.Log) {
		appendUpTo(t, l, 1, record.BuildOptions{Transactional: true, Producer: &record.Producer{ID: 1}})
	}, func(l *storage.Log) {
		abort := record.ControlBatch(record.Marker{Type: record.ControlAbort, ProducerID: 1, Timestamp: 1000})
		abort.SetBaseOffset(1)
		abort.SetLeaderEpoch(0)
		_, err := l.AppendFollower(abort)
		require.NoError(t, err)
		l.SetConfig(storage.Config{SegmentBytes: 700, IndexIntervalBytes: 200, Compact: true, ProducerIDExpiration: time.Second})
		for pass := range 3 {
			appendUpTo(t, l, l.EndOffset()+20, record.BuildOptions{})
			now := time.Now().Add(time.Duration(pass+1) * 48 * time.Hour)
			l.ExpireProducers(model.TimestampOf(now))
			_, err = l.Compactor().Clean(storage.CleanOptions{Now: now, EndOffset: l.EndOffset()})
			require.NoError(t, err)
		}
	})
	h.repair(t, "compacted", h.fs, Range{1, 8})
}
