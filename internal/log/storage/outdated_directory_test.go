package storage

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A partition's directory was copied shortly before a recovery point. It has all records, but its derived files lag behind them.
func TestAnOldDirectoryWithAllRecordsGetsItsDerivedFilesRebuilt(t *testing.T) {
	for transactions := 1; transactions < 12; transactions++ {
		mem := vfs.NewMem()
		b := newFixture(t, mem, txnConfig())
		b.append(1)
		b.must(b.disk.AdvanceRecoveryPoints())
		for i := range transactions {
			id, epoch := model.ProducerID(i), model.LeaderEpoch(i+1)
			b.mustAppend(keyed(&record.Producer{ID: id}, true, "k", "v"), Append{Now: testNow, LeaderEpoch: epoch, SkipVerification: true})
			b.mustAppend(markerBatch(id, 0, record.ControlAbort), Append{Now: testNow, LeaderEpoch: epoch, Origin: producers.FromCoordinator})
		}
		b.sync()
		old, dir, epochs := mem.Crash(), b.log.dir, b.log.Epochs()
		b.must(b.disk.AdvanceRecoveryPoints())

		disk := mem.Crash()
		b.must(disk.RemoveAll(dir))
		b.must(vfs.MkdirAllSynced(disk, dir))
		files, err := old.ReadDir(dir)
		b.must(err)
		for _, file := range files {
			path := filepath.Join(dir, file.Name)
			data, err := readFile(old, path)
			b.must(err)
			b.must(vfs.WriteFileAtomically(disk, path, data))
		}
		opened, err := openFixture(t, disk, txnConfig(), false)
		b.must(err)
		for start := range 2 {
			if got := opened.log.Epochs(); !slices.Equal(got, epochs) {
				t.Errorf("%d transactions, start %d: epochs %v, want %v", transactions, start, got, epochs)
			}
			if got := committed(opened, 0, b.log.EndOffset()); !slices.Equal(got, []model.Offset{0}) {
				t.Errorf("%d transactions, start %d: committed offsets %v", transactions, start, got)
			}
			opened = opened.reopen(false)
		}
	}
}
