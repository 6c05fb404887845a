package journal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const logDir = "data"

func write(log string, segment model.Offset, text string) []byte {
	return AppendWrite(nil, Write{Log: log, Segment: segment, Position: 7, Batches: []byte(text)})
}

// replayed returns the texts of the writes that a replay would make.
func replayed(fs vfs.FS, dir string) (texts []string, err error) {
	c, err := Read(fs, dir)
	if err != nil {
		return nil, err
	}
	if err := c.CheckComplete(); err != nil {
		return nil, err
	}
	err = c.Writes(func(w Write) error { texts = append(texts, string(w.Batches)); return nil })
	return texts, err
}

func wantReplayed(t *testing.T, fs vfs.FS, dir string, want ...string) {
	t.Helper()
	got, err := replayed(fs, dir)
	require.NoError(t, err)
	if !slices.Equal(got, want) {
		t.Fatalf("replayed %q, want %q", got, want)
	}
}

func TestACancellationVoidsEarlierWritesBelowItsBound(t *testing.T) {
	fs := vfs.NewMem()
	w := NewWriter(fs, logDir)
	require.NoError(t, w.Commit(slices.Concat(write("a-0", 0, "below"), write("a-0", 10, "at"), write("b-0", 0, "other"))))
	w.Rotate()
	require.NoError(t, w.Commit(slices.Concat(write("a-0", 5, "same frame"), AppendCancel(nil, "a-0", 10), write("a-0", 0, "later"))))
	wantReplayed(t, fs.Crash(), logDir, "at", "other", "later")
}

// The operating system's files are written past the page cache where that is possible, which fails unless all is aligned.
func TestARecycledFileShowsNothingOfWhatItHeld(t *testing.T) {
	fs, dir := vfs.OS(), t.TempDir()
	w := NewWriter(fs, dir)
	defer w.Close()
	for generation := range 5 {
		var want []string
		for i := range 40 - 8*generation {
			want = append(want, fmt.Sprintf("%d %03d %s", generation, i, strings.Repeat("x", i*i*10)))
			require.NoError(t, w.Commit(write("a-0", 0, want[i])))
		}
		wantReplayed(t, fs, dir, want...)
		require.NoError(t, w.Rotate().Recycle())
		wantReplayed(t, fs, dir)
	}
}

// Goal: whatever a power loss leaves of a commit, a rotation or a retirement is no damage, and has all that was committed.
func TestACrashAtAnyOperationLeavesWhatWasCommitted(t *testing.T) {
	for seed := range uint64(30) {
		rng, mem := rand.New(rand.NewPCG(seed, 0)), vfs.NewMem()
		var all []string
		retired, retiring, committed := 0, 0, 0 // counts of all
		w := NewWriter(vfs.NewFaulty(mem, func(op vfs.Op) error {
			got, err := replayed(mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: rng.Float64()}), logDir)
			require.NoError(t, err)
			for _, from := range []int{retired, retiring} {
				if slices.Equal(got, all[from:committed]) || slices.Equal(got, all[from:]) {
					return nil
				}
			}
			t.Fatalf("seed %d, before %s: %d writes, want those from %d or %d to %d", seed, op.Kind, len(got), retired, retiring, committed)
			return nil
		}), logDir)
		commitSome := func() {
			for range rng.IntN(4) {
				all = append(all, fmt.Sprint(len(all), strings.Repeat("x", rng.IntN(3000))))
				require.NoError(t, w.Commit(write("a-0", 0, all[committed])))
				committed++
			}
		}
		for range 6 {
			commitSome()
			old, end := w.Rotate(), committed
			commitSome()
			retiring = end
			require.NoError(t, []func() error{old.Recycle, old.Remove}[rng.IntN(2)]())
			retired = end
		}
	}
}

// twoGenerations returns a journal with two frames in each file, and where they end.
func twoGenerations(t *testing.T) (fs *vfs.Mem, ends [2]int64) {
	t.Helper()
	fs = vfs.NewMem()
	w := NewWriter(fs, logDir)
	for i := range 2 {
		require.NoError(t, w.Commit(write("a-0", 0, fmt.Sprint("first ", i))))
		require.NoError(t, w.Commit(write("a-0", 0, fmt.Sprint("second ", i))))
		ends[i] = w.end
		w.Rotate()
	}
	return fs, ends
}

func TestAFlippedBitIsDamage(t *testing.T) {
	whole, ends := twoGenerations(t)
	for slot, end := range ends {
		for at := range end {
			fs := whole.Clone()
			f, err := fs.OpenReadWrite(filePath(logDir+"/"+Dir, uint64(slot)))
			require.NoError(t, err)
			var b [1]byte
			_, err = f.ReadAt(b[:], at)
			require.NoError(t, err)
			_, err = f.WriteAt([]byte{b[0] ^ 0x10}, at)
			require.NoError(t, err)
			if got, err := replayed(fs, logDir); !errors.Is(err, ErrDamaged) {
				t.Fatalf("byte %d of file %d: %q, %v", at, slot, got, err)
			}
		}
	}
}

func FuzzEntries(f *testing.F) {
	f.Add(AppendCancel(write("a-0", 3, "batches"), "b-1", 9))
	f.Fuzz(func(t *testing.T, entries []byte) {
		e, rest, err := cutEntry(entries)
		if err != nil {
			return
		}
		again := AppendCancel(nil, string(e.log), e.offset)
		if e.kind == kindWrite {
			again = AppendWrite(nil, Write{Log: string(e.log), Segment: e.offset, Position: e.position, Batches: e.batches})
		}
		if !slices.Equal(append(again, rest...), entries) {
			t.Errorf("%x is written as %x", entries, again)
		}
	})
}

func TestTheFormatStays(t *testing.T) {
	entries := AppendCancel(write("a-0", 3, "hi"), "b-1", 9)
	got := fmt.Sprintf("%x", appendFrame(header{generation: 2, salt: 0xabcd, previousEnd: 77}.appendTo(nil), 0xabcd, nil, entries))
	const want = "434a4e4c" + "00000001" + "0000000000000002" + "000000000000abcd" + "000000000000004d" + "efe7e472" + // header
		"000000000000abcd" + "00000028" + "f6a17170" + // frame
		"01" + "03612d30" + "0000000000000003" + "0000000000000007" + "00000002" + "6869" + // write
		"02" + "03622d31" + "0000000000000009" // cancellation
	if got != want {
		t.Errorf("a file begins with\n%s, want\n%s", got, want)
	}
}
