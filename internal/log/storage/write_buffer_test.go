package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// deferring is a log whose newest records are durable in the journal, and not in its segment's file.
type deferring struct {
	*fixture
	mem   *vfs.Mem
	fault func(vfs.Op) error // may be nil
	want  []string
}

func newDeferring(t *testing.T) *deferring {
	b := &deferring{mem: vfs.NewMem()}
	b.fixture = newJournaled(t, vfs.NewFaulty(b.mem, func(op vfs.Op) error {
		if b.fault == nil {
			return nil
		}
		return b.fault(op)
	}))
	b.acknowledge(3)
	if !b.isDeferring() {
		t.Fatal("nothing is deferred")
	}
	return b
}

func (b *deferring) acknowledge(records int) {
	b.append(records)
	report(b.disk.commitJournal(nil))
	b.want = b.all()
}

func (b *deferring) isDeferring() bool {
	info, err := b.mem.Stat(b.log.active().logPath)
	b.must(err)
	return info.Size < b.log.active().size.Load()
}

// wantRecords checks what a start finds.
func (b *deferring) wantRecords(fs *vfs.Mem, when string) {
	b.t.Helper()
	after, err := openFixture(b.t, fs, *b.log.config(), false)
	b.must(err)
	if got := after.all(); !slices.Equal(got, b.want) {
		b.t.Fatalf("%s the log has %q, want %q", when, got, b.want)
	}
}

func onSegment(kind vfs.OpKind, err error) func(vfs.Op) error {
	return func(op vfs.Op) error {
		if op.Kind == kind && strings.HasSuffix(op.Name, logSuffix) {
			return err
		}
		return nil
	}
}

func TestSmallAppendsAreWrittenInPieces(t *testing.T) {
	b, writes := newDeferring(t), 0
	b.fault = func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, logSuffix) {
			writes++
			if op.Offset+op.Size > b.log.activeEnd.reservedTo {
				t.Errorf("%d bytes are written at %d", op.Size, op.Offset)
			}
		}
		return nil
	}
	for b.log.Size() < 2*bufferPieceBytes-1000 {
		b.append(10)
	}
	b.acknowledge(1)
	if writes != 1 {
		t.Errorf("%d bytes took %d writes", b.log.Size(), writes)
	}
	inFile, err := readFile(b.mem, b.log.active().logPath)
	require.NoError(t, err)
	splitBatches(t, inFile) // tools that read the file of a running node find whole batches
	b.wantRecords(b.mem.Clone(), "after a kill")
	b.wantRecords(b.mem.Crash(), "after a power loss")
}

func TestWhatIsDeferredIsWrittenBeforeTheFileIsUsed(t *testing.T) {
	f := func(name string, do func(*deferring) error) {
		t.Run(name, func(t *testing.T) {
			b := newDeferring(t)
			path, size := b.log.active().logPath, b.log.Size()
			require.NoError(t, do(b))
			if info, err := b.mem.Stat(path); err != nil || info.Size < size {
				t.Errorf("the file has %d of %d bytes: %v", info.Size, size, err)
			}
		})
	}
	f("a sync", func(b *deferring) error { return b.log.syncUnlessClosed() })
	f("a sync of the file system", func(b *deferring) error { b.disk.openVolumes(); return syncedVolume(b.disk) })
	f("a recovery point", func(b *deferring) error { return b.log.saved.advanceRecoveryPoint() })
	f("the retirement of the journal", func(b *deferring) error { return b.disk.rotateJournal(true, nil) })
	f("a roll", func(b *deferring) error { return b.log.activeEnd.roll(b.log.end) })
	f("closing", func(b *deferring) error { return b.log.Close() })
	f("closing the file", func(b *deferring) error { b.log.activeEnd.closeFile(); return nil })
	f("a large append", func(b *deferring) error { b.append(journalAppendBytesMax / 10); return nil })
	f("the background check", func(b *deferring) error { return new(Scrubber).Check(b.log, 0, func(ScrubStep) error { return nil }) })
	f("a sweep", func(b *deferring) error { return b.disk.writeBuffers.sweep(t.Context(), 0) })
	f("relaxed settings", func(b *deferring) error {
		c := *b.log.config()
		c.FlushMessages = 1000
		b.log.SetConfig(c)
		b.append(1)
		if b.isDeferring() {
			return errors.New("an append that counts as durable when it is written was deferred")
		}
		return nil
	})
}

func TestAFailedFlushFencesTheDiskAndKeepsTheJournal(t *testing.T) {
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		b := newDeferring(t)
		b.fault = onSegment(vfs.OpWrite, cause)
		if _, err := b.log.Append(values(journalAppendBytesMax/10, "v"), Append{Now: testNow}); !errors.Is(err, ErrFenced) {
			t.Errorf("after %v an append returns %v", cause, err)
		}
		b.fault = nil
		if b.disk.rotateJournal(true, nil) == nil || b.log.Close() == nil || b.disk.AdvanceRecoveryPoints() == nil {
			t.Errorf("the disk goes on after %v", cause)
		}
		b.wantRecords(b.mem.Crash(), fmt.Sprint("after ", cause))
	}
}

// Somebody removes the journal under a running node. The node stops, and must not take the only other copy with it.
func TestTailsAreWrittenWhenTheJournalIsLost(t *testing.T) {
	b := newDeferring(t)
	b.must(b.mem.RemoveAll(journalDir))
	b.append(1)
	b.want = b.all()
	b.disk.commitJournal(nil)
	if b.log.Close() == nil {
		t.Fatal("the loss of the journal is not noticed")
	}
	inFile, err := readFile(b.mem, b.log.active().logPath)
	require.NoError(t, err)
	if got := recordsFrom(t, inFile, 0); !slices.Equal(got, b.want) {
		t.Errorf("the segment has %q, want %q", got, b.want)
	}
}

// An append that is acknowledged from memory must not find the disk full later.
func TestNothingIsDeferredWithoutReservedSpace(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, errors.ErrUnsupported, syscall.EPERM, syscall.EINVAL, syscall.EIO} {
		b := newDeferring(t)
		b.fault = onSegment(vfs.OpPreallocate, cause)
		for reserved := b.log.activeEnd.reservedTo; b.log.Size() <= reserved; {
			b.append(100)
		}
		b.acknowledge(1)
		if b.isDeferring() {
			t.Errorf("an append is deferred after %v", cause)
		}
		b.fault = onSegment(vfs.OpWrite, syscall.ENOSPC)
		b.log.activeEnd.recentBytes = recentCount{}
		if _, err := b.log.Append(values(1, "v"), Append{Now: testNow}); !errors.Is(err, ErrNoSpace) || b.disk.Err() != nil {
			t.Errorf("a full disk answers %v", err)
		}
		b.wantRecords(b.mem.Crash(), "on a full disk")
	}
}

func TestAFileThatWasShortenedBelowItsTailIsNoticed(t *testing.T) {
	b := newDeferring(t)
	require.NoError(t, b.log.activeEnd.checkPlace())
	require.NoError(t, b.log.active().file.writeBuffer.File.Truncate(0))
	if err := b.log.activeEnd.checkPlace(); !isCorrupt(err) {
		t.Errorf("the check returns %v", err)
	}
}

func TestTailsStayWithinTheirMemoryAndGiveItBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 16 * ringBytesMin
		mem := vfs.NewMem()
		require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
		m := newJournaledSet(t, mem, testDir, 30)
		m.disk.writeBuffers.init(m.disk, limit)
		m.run()
		defer m.stop()
		for range 200 {
			m.appendAll(t)
			if used := m.disk.CommitStats().WriteBufferBytes; used > limit || used == 0 {
				t.Fatalf("the tails have %d bytes", used)
			}
		}
		time.Sleep(2*bufferSweepInterval + time.Millisecond)
		if used := m.disk.CommitStats().WriteBufferBytes; used > 0 || len(m.disk.writeBuffers.list()) > 0 {
			t.Errorf("idle tails have %d bytes", used)
		}
		for _, l := range m.logs {
			if info, _ := mem.Stat(l.active().logPath); info.Size < l.Size() || len((&fixture{t: t, log: l}).all()) != 2*201 {
				t.Errorf("the file of %s has %d of %d bytes, or records are missing", l.tp, info.Size, l.Size())
			}
		}
	})
}

func exactBuffer(bytes int, _ model.Offset) []byte { return make([]byte, 0, bytes) }

// Goal: whatever has happened to a log, ReadBuffered returns the beginning of what Read does, or declines, and Read returns what was appended.
func TestReadsFromTheTailHaveTheBytesOfTheLog(t *testing.T) {
	served := 0
	for seed := range uint64(20) {
		rng, b := rand.New(rand.NewPCG(seed, 1)), newJournaled(t, vfs.NewMem())
		b.disk.writeBuffers.init(b.disk, ringBytesMin<<rng.IntN(9))
		b.must(b.log.TruncateTo(0))
		var batches [][]byte // one for each offset
		for step := range 400 {
			switch n := rng.IntN(40); {
			case n == 0 && len(batches) > 0:
				batches = batches[:len(batches)-1-rng.IntN(min(len(batches), 5))]
				b.must(b.log.TruncateTo(model.Offset(len(batches))))
			case n == 1:
				b.must(b.disk.writeBuffers.sweep(t.Context(), 0))
			case n < 8:
				b.sync()
			default:
				batch := values(1, fmt.Sprint(step, strings.Repeat("x", rng.IntN(1<<rng.IntN(17)))))
				b.mustAppend(batch, Append{Now: testNow + model.Timestamp(step*20)})
				batches = append(batches, batch)
			}
			from := max(len(batches)-rng.IntN(ringMarks+5), 0)
			r := Read{From: model.Offset(from), To: model.Offset(from + rng.IntN(ringMarks)), MaxBytes: 1 << rng.IntN(19), MinOneBatch: true}
			logged, err := b.log.Read(r)
			b.must(err)
			got, found := b.log.ReadBuffered(r, exactBuffer)
			if !bytes.Equal(logged.Batches, slices.Concat(batches[from:logged.NextOffset]...)) ||
				found && (got.NextOffset > logged.NextOffset || !bytes.Equal(got.Batches, slices.Concat(batches[from:got.NextOffset]...))) {
				t.Fatalf("seed %d, step %d: %+v gives %d bytes, and %d from the tail", seed, step, r, len(logged.Batches), len(got.Batches))
			}
			if found {
				served++
			}
		}
	}
	if served < 100 {
		t.Errorf("only %d reads came from the tail", served)
	}
}

func TestBytesThatHaveChangedInMemoryAreNotSentToFollowers(t *testing.T) {
	b := newDeferring(t)
	r := Read{From: 1, To: b.log.EndOffset(), MaxBytes: 1 << 20, Verify: true}
	if _, found := b.log.ReadBuffered(r, exactBuffer); !found {
		t.Fatal("the tail is not read")
	}
	b.log.active().file.writeBuffer.ring.bytes[b.log.Size()-1] ^= 1
	if _, found := b.log.ReadBuffered(r, exactBuffer); found {
		t.Error("a damaged batch is returned")
	}
}
