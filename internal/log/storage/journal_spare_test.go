package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Commits to a file that has its size need not extend it. A journal that would be removed before it is full gets no zeros.
func TestOnlyABusyJournalGetsItsFilesInAdvance(t *testing.T) {
	const fileBytes = 2 << 20
	f := func(pause time.Duration, wantWhole int) {
		synctest.Test(t, func(t *testing.T) {
			mem := vfs.NewMem()
			require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
			m := newJournaledSet(t, mem, testDir, 50)
			m.disk.journal.bytesMax = fileBytes
			m.run()
			defer m.stop()
			for m.disk.CommitStats().JournalBytes < 3*fileBytes/journalBusyShare {
				m.appendAll(t)
				time.Sleep(pause)
			}
			time.Sleep(time.Second)
			files, err := mem.ReadDir(journalDir)
			require.NoError(t, err)
			whole := 0
			for _, file := range files {
				if file.Size >= fileBytes {
					whole++
				}
			}
			if whole != wantWhole || m.disk.Err() != nil {
				t.Errorf("with pauses of %v the journal has %v: %v", pause, files, m.disk.Err())
			}
			time.Sleep(4 * testInterval)
			if files, _ := mem.ReadDir(journalDir); len(files) > 0 {
				t.Errorf("an idle journal has %v", files)
			}
		})
	}
	f(time.Millisecond, 2)
	f(testInterval/100, 0)
}
