package relay

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// Each record's timestamp is 100 more than its offset.
func TestOnlyWhatAConsumerGetsIsUnread(t *testing.T) {
	data := func(offsets ...model.Offset) record.Batch {
		b := record.NewBuilder(record.BuildOptions{BaseOffset: offsets[0], Transactional: true, Producer: &record.Producer{ID: 7}})
		for _, o := range offsets {
			b.AppendAt(o, 100+model.Timestamp(o), nil, nil)
		}
		return b.Build()
	}
	marker := func(at model.Offset, kind record.ControlType) record.Batch {
		return record.ControlBatch(record.Marker{Type: kind, BaseOffset: at, ProducerID: 7})
	}
	log := []record.Batch{
		data(0, 1, 4), marker(5, record.ControlCommit), data(6, 7), marker(8, record.ControlAbort), data(9),
		marker(10, record.ControlCommit),
	}
	f := func(from model.Offset, batchesARead int, want int64, wantSince model.Timestamp) {
		t.Helper()
		got, since := new(scanner).unread(func(r partition.Read) (result partition.ReadResult, _ error) {
			if batchesARead == 0 {
				return result, partition.ErrOffline
			}
			rest := log[slices.IndexFunc(log, func(b record.Batch) bool { return b.NextOffset() > r.From }):]
			result.Batches = slices.Concat(rest[:min(len(rest), batchesARead)]...)
			if r.From <= 8 && r.Isolation == partition.ReadCommitted {
				result.Aborted = []storage.Aborted{{ProducerID: 7, FirstOffset: 6}}
			}
			return result, nil
		}, scanStart{offset: from}, partition.Offsets{LastStable: 11, HighWatermark: 11})
		if got != want || since != wantSince {
			t.Errorf("%d since %d, want %d since %d", got, since, want, wantSince)
		}
	}
	f(0, 9, 4, 100)
	f(2, 9, 2, 104)
	f(5, 9, 1, 109)
	f(5, 1, 2, 109) // the last marker is not looked at
	f(10, 9, 0, -1)
	f(11, 9, 0, -1)
	f(4, 0, 7, -1)
}

func TestAPositionInTheStoreIsReadOnce(t *testing.T) {
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(100, nil, make([]byte, scanBytes))
	s, reads := scanner{remote: new(remoteScans)}, 0
	for _, end := range []model.Offset{5, 9} {
		got, since := s.unread(func(partition.Read) (partition.ReadResult, error) {
			reads++
			return partition.ReadResult{Batches: b.Build(), Remote: true}, nil
		}, scanStart{}, partition.Offsets{LocalStart: 3, LastStable: end, HighWatermark: end})
		if got != int64(end) || since != 100 || reads != 1 {
			t.Errorf("%d since %d, after %d reads", got, since, reads)
		}
	}
}
