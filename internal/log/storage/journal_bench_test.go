package storage

import (
	"math"
	"testing"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// BenchmarkSerialJournal is the time that an append of 2 KiB spends under the lock of a disk's journal, in commits of 1 MiB.
func BenchmarkSerialJournal(b *testing.B) {
	j := &newQuietDisk(vfs.NewMem(), testDir).journal
	j.bytesMax = math.MaxInt64 / 2
	b.RunParallel(func(pb *testing.PB) {
		l, w := new(Log), journal.Write{Log: "orders-17", Batches: make([]byte, 2<<10)}
		for i := 1; pb.Next(); i++ {
			if !j.add(l, w, 1) {
				b.Error("the journal has no room")
			}
			if i%512 == 0 {
				j.mu.Lock()
				j.takeLocked()
				j.mu.Unlock()
			}
		}
	})
}
