package storage

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A repair of the closed log must not find the wrong epoch confirmed by the manifest.
func TestAnEpochBeyondThePartitionsIsDamageAndIsNotRecorded(t *testing.T) {
	f := func(reached, want model.LeaderEpoch, epochs ...model.LeaderEpoch) {
		t.Helper()
		b := newFixture(t, vfs.NewMem(), compacted())
		for i, epoch := range epochs {
			batch := values(1, "v")
			assignOffsets(batch, model.Offset(i), epoch, model.NoTimestamp)
			_, err := b.log.AppendFollower(batch)
			b.must(err)
		}
		last := len(epochs) - 1
		if err := b.log.CheckLatestEpoch(reached); isCorrupt(err) != (epochs[last] > reached) {
			t.Errorf("epochs %v in a partition of epoch %d: %v", epochs, reached, err)
		}
		b.must(b.log.Close())
		evidence, err := b.disk.Evidence(testPartition)
		b.must(err)
		if got, ok := evidence.EpochMax(model.Offset(last)); !ok || got != want {
			t.Errorf("epochs %v in a partition of epoch %d: the last batch is recorded in %d (%t), want %d", epochs, reached, got, ok, want)
		}
	}
	f(4, 4, 2, 4)
	f(4, 2, 2, 5)
	f(4, 4, 4, 1<<23)
	f(4, 4, 1<<23)
}
