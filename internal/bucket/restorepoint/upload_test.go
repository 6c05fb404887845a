package restorepoint

import (
	"fmt"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

func TestPieceEndsAtTheCutAndShowsCompaction(t *testing.T) {
	// batch returns a batch for [base, end) that has some of its records.
	batch := func(base, end model.Offset, records int) []byte {
		b := record.NewBuilder(record.BuildOptions{})
		for range records {
			b.Append(1, nil, nil)
		}
		b.SetLastOffset(end - base - 1)
		built := b.Build()
		built.SetBaseOffset(base)
		return built
	}
	f := func(want string, batches ...[]byte) {
		t.Helper()
		var all []byte
		for _, b := range batches {
			all = append(all, b...)
		}
		piece, _, whole, err := pieceOf(&task{from: 10, to: 20}, all)
		count := 0
		for rest := piece.Batches; len(rest) > 0; count++ {
			_, rest, _ = record.Split(rest)
		}
		if got := fmt.Sprintf("%d batches to %d, whole %t, error %t", count, piece.End, whole, err != nil); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f("2 batches to 20, whole true, error false", batch(10, 15, 5), batch(15, 20, 5), batch(20, 21, 1))
	f("1 batches to 15, whole true, error false", batch(8, 15, 7)) // the log starts within it
	f("1 batches to 20, whole false, error false", batch(10, 20, 9))
	f("2 batches to 20, whole false, error false", batch(10, 12, 2), batch(15, 20, 5))
	f("1 batches to 20, whole false, error false", batch(10, 15, 5), batch(22, 23, 1))
	f("0 batches to 20, whole false, error false")
	f("0 batches to 10, whole false, error true", batch(10, 21, 11))
}
