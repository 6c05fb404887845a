package producers

import (
	"errors"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/testkit/require"
)

const testNow = model.Timestamp(1_700_000_000_000)

// testLog takes a leader's steps with batches in memory.
type testLog struct {
	*Table
	batches []record.Batch
	aborted []segment.TxnEntry
}

func newTestLog() *testLog { return &testLog{Table: NewTable()} }

func (l *testLog) end() model.Offset {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

func (l *testLog) append(b record.Batch, a Append) (*Original, error) {
	a.Now = testNow
	if original, err := l.Check(b, &a, l.end()); original != nil || err != nil {
		return original, err
	}
	b.SetBaseOffset(l.end())
	l.batches = append(l.batches, b)
	if aborted, ok := l.Apply(b, testNow); ok {
		l.aborted = append(l.aborted, aborted)
	}
	l.NoteAppended(b, &a)
	return nil, nil
}

func batchOf(p record.Producer, records int, transactional bool) record.Batch {
	b := record.NewBuilder(record.BuildOptions{Producer: &p, Transactional: transactional})
	for range records {
		b.Append(testNow, nil, nil)
	}
	return b.Build()
}

func markerOf(id model.ProducerID, kind record.ControlType) record.Batch {
	return record.ControlBatch(record.Marker{Type: kind, Timestamp: testNow, ProducerID: id})
}

// The first example of the package's comment. A table from a snapshot has to give the same answers.
func TestABatchIsNewARetryOrRefused(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		l := newTestLog()
		send := func(epoch model.ProducerEpoch, sequence model.Sequence, records int, want *Original, wantErr error) {
			t.Helper()
			got, err := l.append(batchOf(record.Producer{ID: 7, Epoch: epoch, BaseSequence: sequence}, records, false), Append{})
			if !errors.Is(err, wantErr) || (got == nil) != (want == nil) || got != nil && *got != *want {
				t.Fatalf("epoch %d, sequence %d: %+v, %v; want %+v, %v", epoch, sequence, got, err, want, wantErr)
			}
			if restarts {
				l.Table, err = DecodeSnapshot(l.Snapshot(), testNow)
				require.NoError(t, err)
			}
		}
		send(0, 0, 3, nil, nil)
		send(0, 3, 2, nil, nil)
		send(0, 3, 2, &Original{Base: 3, End: 5, Timestamp: testNow}, nil)
		send(0, 7, 1, nil, ErrOutOfOrderSequence)
		send(1, 0, 1, nil, nil)
		send(0, 5, 1, nil, ErrProducerFenced)
	}
}

// The second example of the package's comment.
func TestTheOldestUndecidedTransactionHoldsBackTheLastStableOffset(t *testing.T) {
	l := newTestLog()
	step := func(b record.Batch, a Append, want model.Offset) {
		t.Helper()
		_, err := l.append(b, a)
		if got := l.Unstable().LastStable(l.end()); err != nil || got != want {
			t.Fatalf("at %d the last stable offset is %d, want %d; %v", l.end(), got, want, err)
		}
	}
	step(batchOf(record.Producer{ID: 1}, 10, false), Append{}, 10)
	step(batchOf(record.Producer{ID: 7}, 1, true), Append{SkipVerification: true}, 10)
	step(batchOf(record.Producer{ID: 8}, 1, true), Append{SkipVerification: true}, 10)
	step(markerOf(7, record.ControlAbort), Append{Origin: FromCoordinator}, 11)
	if got := l.Unstable().LastStable(12); got != 10 {
		t.Errorf("before the marker is committed, the last stable offset is %d", got)
	}
	step(markerOf(8, record.ControlCommit), Append{Origin: FromCoordinator}, 14)
	if want := []segment.TxnEntry{{Producer: 7, First: 10, Last: 12, LastStable: 11}}; !slices.Equal(l.aborted, want) {
		t.Errorf("aborted: %+v", l.aborted)
	}
}
