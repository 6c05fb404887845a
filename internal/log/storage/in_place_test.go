package storage

import (
	"errors"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: nothing is appended to a file that the next start would not find, and only that log stops.
func TestAnAppendFailsIfItsFileIsNotInPlace(t *testing.T) {
	for name, disturb := range map[string]func(fs vfs.FS, segment string) error{
		"removed":           vfs.FS.Remove,
		"renamed":           func(fs vfs.FS, segment string) error { return fs.Rename(segment, segment+".old") },
		"truncated":         func(fs vfs.FS, segment string) error { return vfs.WriteFile(fs, segment, nil) },
		"directory removed": func(fs vfs.FS, segment string) error { return fs.RemoveAll(filepath.Dir(segment)) },
		"directory renamed": func(fs vfs.FS, segment string) error { return fs.Rename(filepath.Dir(segment), "away") },
		"replaced by a copy": func(fs vfs.FS, segment string) error {
			content, err := vfs.ReadFile(fs, segment, math.MaxInt32)
			return errors.Join(err, vfs.WriteFileAtomically(fs, segment, content))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newJournaled(t, vfs.NewMem())
			b.must(disturb(b.fs, b.log.active().logPath))
			for range 2 * placeChecksPerMillisecond {
				if _, err := b.log.Append(values(1, "v"), Append{Now: testNow}); !isCorrupt(err) || b.log.EndOffset() != 1 {
					t.Fatalf("the append returns %v, and the log ends at %d", err, b.log.EndOffset())
				}
			}
			b.must(b.disk.AdvanceRecoveryPoints())
			if err := b.log.Close(); !isCorrupt(err) || b.disk.Err() != nil {
				t.Errorf("closing returns %v, and the disk has the error %v", err, b.disk.Err())
			}
		})
	}
}

func TestABusyLogIsCheckedAfterAWhile(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), bigSegments())
	for range placeChecksPerMillisecond {
		b.append(1)
	}
	b.must(b.fs.Remove(b.log.active().logPath))
	later := testNow + placeCheckMillisecondsMax
	for b.disk.placeChecks.take(later) { // as other logs do
	}
	if _, err := b.log.Append(values(1, "v"), Append{Now: later}); !isCorrupt(err) {
		t.Errorf("the append returns %v", err)
	}
}

// Goal: what the process knew of the log's end outlasts a kill.
func TestAnOldCopyThatWasPutUnderARunningLogDoesNotOpen(t *testing.T) {
	mem := vfs.NewMem()
	b := newFixture(t, mem, bigSegments())
	b.append(1)
	path := b.log.active().logPath
	old, err := vfs.ReadFile(mem, path, math.MaxInt32)
	require.NoError(t, err)
	b.append(1)
	b.sync()
	b.must(vfs.WriteFileAtomically(mem, path, old))
	if _, err := b.log.Append(values(1, "v"), Append{Now: testNow}); !isCorrupt(err) {
		t.Fatalf("the append returns %v", err)
	}
	if _, err := openFixture(t, mem.Clone(), bigSegments(), false); !isCorrupt(err) {
		t.Errorf("the next start returns %v", err)
	}
}

func TestNothingBecomesDurableInAJournalThatWasRemoved(t *testing.T) {
	b := newJournaled(t, vfs.NewMem())
	b.append(1)
	b.sync()
	b.must(b.fs.RemoveAll(journalDir))
	b.append(1)
	b.sync()
	if err := b.disk.Err(); b.log.DurableEnd() != 2 || err == nil || !strings.Contains(err.Error(), "was removed") {
		t.Errorf("the log is durable up to %d, and the disk has the error %v", b.log.DurableEnd(), err)
	}
}

// Goal: damage that looks like a torn write does not cost the records that are acknowledged after it was found.
func TestRecordsBehindSealedDamageSurviveACrash(t *testing.T) {
	mem := vfs.NewMem()
	b := newFixture(t, mem, bigSegments())
	b.append(1)
	s := b.log.active()
	position := s.size.Load()
	b.append(1)
	b.sync()
	_, err := s.file.WriteAt(make([]byte, s.size.Load()-position), position)
	b.must(errors.Join(err, s.file.Sync()))
	for range 2 {
		b.must(b.log.SealDamage(1))
	}
	b.append(3)
	b.sync()
	after := newFixture(t, mem.Crash(), bigSegments())
	if end := after.log.EndOffset(); end != model.Offset(5) || len(after.log.segments) != 2 || after.found.BytesCut > 0 {
		t.Errorf("the log ends at %d in %d segments, after %d bytes were cut", end, len(after.log.segments), after.found.BytesCut)
	}
}

func TestNothingIsAppendedWithoutTheDataDirectory(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), bigSegments())
	b.disk.placeChecks.dataDir = func() error { _, err := b.fs.Stat("metadata"); return err }
	b.must(b.fs.MkdirAll("metadata"))
	b.append(1)
	b.must(b.fs.Remove("metadata"))
	if _, err := b.log.Append(values(1, "v"), Append{Now: testNow + 1}); !errors.Is(err, ErrFenced) {
		t.Errorf("the append returns %v", err)
	}
}
