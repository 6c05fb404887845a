package storage

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A batch that is sent again after it has left the window of five is a duplicate, not out of
// order: the Java producer would retry that for two minutes and then fail.
func TestABatchFromBeforeTheWindowGetsItsOffset(t *testing.T) {
	const batches, records = 10, 3
	for name, first := range map[string]model.Sequence{"from zero": 0, "from its midst": 500, "around zero": math.MaxInt32 - 10} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, vfs.NewMem(), smallSegments())
			at := func(i int) model.Sequence {
				return model.Sequence((int64(first) + int64(i)*records) & math.MaxInt32)
			}
			send := func(sequence model.Sequence) (Appended, error) {
				return b.log.Append(produced(1, 0, sequence, records), Append{Now: testNow})
			}
			for i := range batches {
				if _, err := send(at(i)); err != nil {
					t.Fatal(err)
				}
			}
			for i := range batches {
				a, err := send(at(i))
				base, end := model.Offset(i*records), model.Offset((i+1)*records)
				if err != nil || !a.Duplicate || a.BaseOffset != base || a.EndOffset != end {
					t.Errorf("batch %d again: %+v, %v; want offsets from %d below %d", i, a, err, base, end)
				}
			}
			for _, never := range []int{-1, batches + 1} { // before what is known, and one left out
				if a, err := send(at(never)); !errors.Is(err, producers.ErrOutOfOrderSequence) {
					t.Errorf("batch %d: %+v, %v", never, a, err)
				}
			}
		})
	}
}

func TestSequencesOfAnEndedTransactionAreNoDuplicates(t *testing.T) {
	for name, first := range map[string]model.Sequence{"from zero": 0, "around zero": math.MaxInt32 - 1} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, vfs.NewMem(), txnConfig())
			send := func(sequence, records int) (Appended, error) {
				p := &record.Producer{ID: 1, BaseSequence: model.Sequence((int64(first) + int64(sequence)) & math.MaxInt32)}
				return b.log.Append(keyed(p, true, slices.Repeat([]string{"k", "v"}, records)...), Append{Now: testNow, SkipVerification: true})
			}
			wantRefused := func(when string) {
				for records := 1; records <= 3; records++ {
					if a, err := send(0, records); !errors.Is(err, producers.ErrOutOfOrderSequence) {
						t.Errorf("%d records %s: %+v, %v", records, when, a, err)
					}
				}
			}
			_, err := send(0, 2)
			b.must(err)
			_, err = b.log.Append(markerBatch(1, 0, record.ControlAbort), Append{Now: testNow, Origin: producers.FromCoordinator})
			b.must(err)
			wantRefused("after the abort")

			for i := range 2 * windowBatches {
				_, err = send(2+i, 1)
				b.must(err)
				if i < windowBatches {
					wantRefused("behind later batches")
				}
				if a, err := send(2, 1); err != nil || !a.Duplicate {
					t.Errorf("a retry within the open transaction, after %d batches: %+v, %v", i, a, err)
				}
			}
		})
	}
}
