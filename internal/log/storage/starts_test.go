package storage

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A log's start stays in the log-start file until the first segment's name is durable, also while
// the directory is being synced: a crash could make the log an empty one that begins at 0.
func TestAStartIsKeptUntilTheSegmentsNameIsDurable(t *testing.T) {
	make500 := func(m *vfs.Mem) { // as a log that was started over, and lost its names in a crash
		require.NoError(t, m.MkdirAll(testDir))
		if err := vfs.WriteFileAtomically(m, filepath.Join(testDir, LogStartFile),
			formatOffsetFile(map[model.TopicPartition]model.Offset{testPartition: 500})); err != nil {
			t.Fatal(err)
		}
	}
	const end = 600 // where starting over begins again
	operations := map[string]func(b *fixture){
		"commit":         func(b *fixture) { b.append(1); b.sync() },
		"recovery point": func(b *fixture) { b.append(1); b.must(b.log.saved.advanceRecoveryPoint()) },
		"start over":     func(b *fixture) { b.must(b.log.TruncateFullyAndStartAt(end)) },
	}
	for name, do := range operations {
		t.Run(name, func(t *testing.T) {
			m := vfs.NewMem()
			make500(m)
			var b *fixture
			checked := 0
			fs := vfs.NewFaulty(m, func(op vfs.Op) error {
				if b == nil || op.Kind != vfs.OpSyncDir || !strings.HasSuffix(op.Name, testPartition.String()) {
					return nil
				}
				checked++
				b.must(b.disk.writeStarts()) // as another log's AdvanceStart does at this moment
				for seed := range uint64(50) {
					clone := m.CrashClone(rand.New(rand.NewPCG(seed, 0)), vfs.CrashOptions{NameLoss: 0.5, DataLoss: 1})
					after := newFixture(t, clone, smallSegments())
					if got := after.log.StartOffset(); got != 500 && got != end {
						t.Fatalf("a crash before the name was durable: the log starts at %d, want 500 or %d", got, end)
					}
				}
				return nil
			})
			b = newFixture(t, fs, smallSegments())
			do(b)
			if checked == 0 {
				t.Fatal("the directory was not synced")
			}
			b.must(b.disk.writeStarts())
			after := newFixture(t, m.Crash(), smallSegments())
			if got, want := after.log.StartOffset(), b.log.StartOffset(); got != want {
				t.Errorf("afterwards the log starts at %d, want %d", got, want)
			}
		})
	}
}
