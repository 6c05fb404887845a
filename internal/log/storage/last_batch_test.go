package storage

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func (b *fixture) firstSegmentBytes() []byte {
	s := b.log.segments[0]
	data, err := readFile(b.fs, s.logPath)
	b.must(err)
	return data[:s.size.Load()]
}

// updateOneKey fills the active segment with values of one size.
func (b *fixture) updateOneKey() {
	for s := b.log.active(); s == b.log.active(); {
		b.mustAppend(keyed(nil, false, "k", fmt.Sprintf("%0200d", b.log.EndOffset())), Append{Now: testNow})
	}
}

// compactedAgain returns a log, and what its first segment was before the last compaction.
func compactedAgain(t *testing.T) (b *fixture, old []byte) {
	c := compacted()
	c.SegmentBytes = 1 << 10
	b = newFixture(t, vfs.NewMem(), c)
	for range 3 {
		old = b.firstSegmentBytes()
		b.updateOneKey()
		b.clean(testNow.Time(), 0)
	}
	return b, old
}

// truncatedAndRefilled returns a log of so many batches, and what its first segment was before another leader's replaced them.
func truncatedAndRefilled(batches int) func(*testing.T) (*fixture, []byte) {
	return func(t *testing.T) (b *fixture, old []byte) {
		b = newFixture(t, vfs.NewMem(), smallSegments())
		b.append(1)
		for epoch := range model.LeaderEpoch(2) {
			old = b.firstSegmentBytes()
			b.must(b.log.TruncateTo(1))
			for range batches {
				b.mustAppend(values(3, "v"), Append{Now: testNow, LeaderEpoch: epoch + 1})
			}
		}
		return b, old
	}
}

func TestAnOldSegmentOfTheSameSizeIsDamage(t *testing.T) {
	histories := map[string]func(*testing.T) (*fixture, []byte){
		"compacted": compactedAgain, "truncated and active": truncatedAndRefilled(2), "truncated and sealed": truncatedAndRefilled(30),
	}
	reopenWithout := func(b *fixture, path string) *fixture {
		b.must(b.log.Close())
		b.must(b.fs.Remove(path))
		return b.reopen(true)
	}
	meanwhile := map[string]func(*fixture) *fixture{
		"running":       func(b *fixture) *fixture { return b },
		"restarted":     func(b *fixture) *fixture { return b.reopen(true).reopen(false) },
		"index rebuilt": func(b *fixture) *fixture { return reopenWithout(b, b.log.segments[0].times.path) },
		"upgraded":      func(b *fixture) *fixture { return reopenWithout(b, b.log.path(ManifestFile)) },
	}
	for name, history := range histories {
		for then, change := range meanwhile {
			t.Run(name+"/"+then, func(t *testing.T) {
				b, old := history(t)
				b = change(b)
				b.must(b.disk.AdvanceRecoveryPoints())
				b.must(new(Scrubber).Check(b.log, 0, unpaced))
				if current := b.firstSegmentBytes(); len(current) != len(old) || bytes.Equal(current, old) {
					t.Fatalf("the segment has %d bytes, and had %d: want other content of the same size", len(current), len(old))
				}
				b.must(vfs.WriteFileAtomically(b.fs, b.log.segments[0].logPath, old))
				if err := new(Scrubber).Check(b.log, 0, unpaced); !isCorrupt(err) {
					t.Errorf("the background check: %v", err)
				}
				crashed := b.fs.(*vfs.Mem).Crash()
				if err := b.log.Close(); !isCorrupt(err) { // which it is if the active segment was replaced
					b.must(err)
				}
				for clean, fs := range map[bool]vfs.FS{true: b.fs, false: crashed} {
					if _, err := openFixture(t, fs, *b.log.config(), clean); !isCorrupt(err) {
						t.Errorf("the start, clean=%t: %v", clean, err)
					}
				}
			})
		}
	}
}

// The cleaned segment would get a valid entry in the manifest, and hide the loss for ever.
func TestAnOldSegmentIsNotCompacted(t *testing.T) {
	b, old := compactedAgain(t)
	b.must(vfs.WriteFileAtomically(b.fs, b.log.segments[0].logPath, old))
	b.updateOneKey()
	b.sync()
	if _, err := b.log.Compactor().Clean(CleanOptions{Now: testNow.Time(), EndOffset: b.log.EndOffset()}); !isCorrupt(err) {
		t.Errorf("got %v", err)
	}
}
