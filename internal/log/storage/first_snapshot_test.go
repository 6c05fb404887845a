package storage

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Only the snapshot at the first segment knows of a transaction whose records were deleted.
func TestAnOpenTransactionBelowTheStartSurvivesALostSnapshot(t *testing.T) {
	const start = model.Offset(1)
	trim := func(b *fixture) {
		b.must(b.log.FollowStart(start))
		_, err := b.log.RemoveBelowStart()
		b.must(err)
	}
	startOver := func(b *fixture) {
		_, err := b.log.StartOver(start, b.log.write.producers.Snapshot())
		b.must(err)
	}
	const snapshotHeaderSize = 10
	flip := func(b *fixture) { b.flipBits(b.log.snapshotPath(start), snapshotHeaderSize, 1) }
	remove := func(b *fixture) { b.must(b.fs.Remove(b.log.snapshotPath(start))) }
	removeCopy := func(b *fixture) { b.must(b.fs.Remove(b.log.path(firstSnapshotFile))) }
	kill := func(b *fixture) { *b = *newFixture(t, b.fs, txnConfig()) }
	truncate := func(b *fixture) {
		b.append(1)
		b.must(b.log.TruncateTo(start))
	}
	for name, steps := range map[string][]func(*fixture){
		"flipped":                 {trim, flip, kill},
		"missing":                 {trim, remove, kill},
		"flipped before the trim": {flip, trim, kill},
		"after starting over":     {startOver, flip, kill},
		"flipped while in use":    {trim, flip, truncate},
		"missing while in use":    {trim, remove, truncate},
		"one after the other":     {trim, removeCopy, kill, remove, kill, removeCopy, kill},
	} {
		b := newFixture(t, vfs.NewMem(), txnConfig())
		b.mustAppend(keyed(&record.Producer{ID: 1}, true, "k", "v"), Append{Now: testNow, SkipVerification: true})
		b.must(b.log.Seal())
		b.sync()
		for _, step := range steps {
			step(b)
		}
		if open := b.log.OpenTransactions(nil); len(open) != 1 || open[0].First != 0 || b.log.segments[0].base != start {
			t.Errorf("%s: open transactions %v, first segment %d", name, open, b.log.segments[0].base)
		}
	}
}
