package storage

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// scrubbedFixture has several segments, in three leader epochs.
func scrubbedFixture(t *testing.T, fs vfs.FS) *fixture {
	c := smallSegments()
	c.Compact = true
	b := newFixture(t, fs, c)
	for i := range model.LeaderEpoch(30) {
		b.mustAppend(values(3, "v"), Append{Now: testNow, LeaderEpoch: i / 10})
	}
	b.sync()
	return b
}

func unpaced(ScrubStep) error { return nil }

func (b *fixture) flipBits(path string, position int64, mask byte) {
	f, err := b.fs.OpenReadWrite(path)
	b.must(err)
	defer f.Close()
	var one [1]byte
	f.ReadAt(one[:], position)
	_, err = f.WriteAt([]byte{one[0] ^ mask}, position)
	b.must(err)
}

// That includes base offsets and leader epochs, which no CRC covers, and the active segment.
func TestScrubFindsAFlippedBitInEveryByte(t *testing.T) {
	b, c := scrubbedFixture(t, vfs.NewMem()), new(Scrubber)
	b.must(c.Check(b.log, 0, unpaced))
	for _, s := range b.log.segments {
		for at := range s.size.Load() {
			mask := byte(1) << (at % 8)
			b.flipBits(s.logPath, at, mask)
			if found, ok := errors.AsType[*CorruptError](c.Check(b.log, 0, unpaced)); !ok || found.Path != s.logPath {
				t.Fatalf("byte %d of %s: %v", at, s.logPath, found)
			}
			b.flipBits(s.logPath, at, mask)
		}
	}
}

func TestScrubTellsDamageFromOtherFailures(t *testing.T) {
	f := func(want string, harm func(b *fixture, s *logSegment, failReads func(err error, times int))) {
		t.Helper()
		var failure error
		left := 0
		b := scrubbedFixture(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if op.Kind != vfs.OpRead || left == 0 {
				return nil
			}
			left--
			return failure
		}))
		b.all() // leaves open handles, which outlive the files
		harm(b, b.log.segments[1], func(err error, times int) { failure, left = err, times })
		err := new(Scrubber).Check(b.log, 0, unpaced)
		if got := fmt.Sprint("damage ", isCorrupt(err), ": ", err); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	type failReads = func(error, int)
	f("the file is missing", func(b *fixture, s *logSegment, _ failReads) { b.must(b.fs.Remove(s.logPath)) })
	f("the file is missing", func(b *fixture, _ *logSegment, _ failReads) { b.must(b.fs.Remove(b.log.active().logPath)) })
	f("it had", func(b *fixture, s *logSegment, _ failReads) { b.must(setFileSize(b.fs, s.logPath, 0, false)) })
	f("it had", func(b *fixture, s *logSegment, _ failReads) { b.must(setFileSize(b.fs, s.offsets.path, 0, false)) })
	f("damage true", func(_ *fixture, _ *logSegment, fail failReads) { fail(syscall.EIO, 100) })
	f("damage false: <nil>", func(_ *fixture, _ *logSegment, fail failReads) { fail(syscall.EIO, 1) })
	f("damage false: check", func(_ *fixture, _ *logSegment, fail failReads) { fail(syscall.ENOMEM, 100) })
	f("damage false: "+testPartition.String(), func(b *fixture, _ *logSegment, _ failReads) { b.must(b.log.Close()) })
}

// The log changes at each step of the check in turn, and at the following ones too.
func TestScrubTakesNoChangeOfTheLogForDamage(t *testing.T) {
	for name, change := range map[string]func(b *fixture){
		"truncate": func(b *fixture) {
			b.must(b.log.TruncateTo(b.log.EndOffset() / 5))
			b.mustAppend(values(40, "other"), Append{Now: testNow, LeaderEpoch: 7})
		},
		"compact": func(b *fixture) { b.clean(testNow.Time().Add(time.Hour), 0) },
		"delete records": func(b *fixture) {
			b.must(b.log.FollowStart(b.log.EndOffset() - 4))
			_, err := b.log.RemoveBelowStart()
			b.must(err)
		},
		"start over": func(b *fixture) { // the new segment has the name of the first
			b.must(b.log.TruncateFullyAndStartAt(0))
			b.mustAppend(values(40, "other"), Append{Now: testNow, LeaderEpoch: 7})
		},
		"append": func(b *fixture) { b.mustAppend(values(30, "more"), Append{Now: testNow, LeaderEpoch: 7}) },
	} {
		for first := range 8 {
			b, step := scrubbedFixture(t, vfs.NewMem()), 0
			err := new(Scrubber).Check(b.log, 0, func(ScrubStep) error {
				step++
				if step > first && step <= first+4 {
					change(b)
					b.sync()
				}
				return nil
			})
			if err != nil {
				t.Errorf("%s from step %d: %v", name, first, err)
			}
		}
	}
}

func TestScrubResumesWithinASegment(t *testing.T) {
	b := scrubbedFixture(t, vfs.NewMem())
	s := b.log.segments[1]
	from := b.log.segments[2].base - 1
	b.flipBits(s.logPath, 70, 1)
	b.must(new(Scrubber).Check(b.log, from, unpaced))
	b.flipBits(s.logPath, s.size.Load()-1, 1)
	if err := new(Scrubber).Check(b.log, from, unpaced); !isCorrupt(err) {
		t.Errorf("got %v", err)
	}
}

func TestScrubRebuildsTheIndexesOfASealedSegment(t *testing.T) {
	b := scrubbedFixture(t, vfs.NewMem())
	b.must(b.disk.AdvanceRecoveryPoints())
	s := b.log.segments[1]
	want, err := readFile(b.fs, s.offsets.path)
	b.must(err)
	b.flipBits(s.offsets.path, 3, 1)
	b.must(new(Scrubber).Check(b.log, 0, unpaced))
	if got, err := readFile(b.fs, s.offsets.path); err != nil || string(got) != string(want) {
		t.Errorf("the index is %x, want %x (%v)", got, want, err)
	}
}
