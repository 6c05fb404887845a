package storage

import (
	"bytes"
	"hash/crc32"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func sampleManifest() *manifest {
	return &manifest{
		manifestHead{Revision: 1, Cut: 2, savedPoints: savedPoints{3, 4, 5}, TombstonesRemoved: 6, Snapshot: fileSum{7, 8}},
		[]segmentRecord{{
			Base: 1, Bytes: 2, State: segmentSealed, Last: batchID{9, 10, 11, 12}, Newest: segment.TimeEntry{Timestamp: 3, Offset: 4},
			Offsets: fileSum{5, 6}, Times: fileSum{7, 8}, Aborted: unknownSum(), Gaps: []gapSum{{1, 13, 14}},
		}},
		epochCache{{2, 3}},
	}
}

func manifestFrom(t *testing.T, data []byte) (*manifest, error) {
	fs := vfs.NewMem()
	require.NoError(t, vfs.WriteFile(fs, ManifestFile, data))
	return readManifest(fs, ManifestFile)
}

// The layout follows the structs' fields, so a new or moved field would change it.
func TestTheManifestFormatStays(t *testing.T) {
	const pad32, pad64 = "\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00"
	want := appendChecksum([]byte("CMAN" + pad32 + "\x02" +
		pad64 + "\x01" + pad64 + "\x02" + pad64 + "\x03" + pad64 + "\x04" + pad64 + "\x05" + pad64 + "\x06" + pad64 + "\x07" + pad32 + "\x08" +
		pad32 + "\x01" + pad64 + "\x01" + pad64 + "\x02" + "\x01" + // one segment
		pad64 + "\x09" + pad64 + "\x0a" + pad32 + "\x0b" + pad32 + "\x0c" + pad64 + "\x03" + pad64 + "\x04" + // its last batch and time entry
		pad64 + "\x05" + pad32 + "\x06" + pad64 + "\x07" + pad32 + "\x08" + "\xff\xff\xff\xff\xff\xff\xff\xff" + pad32 + "\x00" + // its indexes
		pad32 + "\x01" + pad64 + "\x01" + pad64 + "\x0d" + pad64 + "\x0e" + // one gap sum
		"0\n1\n2 3\n"))
	if got := sampleManifest().encode(); !bytes.Equal(got, want) {
		t.Errorf("wrote %x, want %x", got, want)
	}
	if got, err := manifestFrom(t, want); err != nil || !reflect.DeepEqual(got, sampleManifest()) {
		t.Errorf("read %+v, %v", got, err)
	}
}

func TestAShortenedOrFlippedManifestIsCorrupt(t *testing.T) {
	whole := sampleManifest().encode()
	for at := range whole {
		flipped := slices.Clone(whole)
		flipped[at] ^= 1 << (at % 8)
		for _, data := range [][]byte{whole[:at], flipped} {
			if _, err := manifestFrom(t, data); !isCorrupt(err) {
				t.Fatalf("%x: %v", data, err)
			}
		}
	}
}

// The checksum is added, so that the input reaches the parser.
func FuzzManifest(f *testing.F) {
	whole := sampleManifest().encode()
	for _, end := range []int{20, 100, len(whole) - 10, len(whole) - crc32.Size} {
		f.Add(whole[len(manifestMagic):end])
	}
	f.Add(bytes.Repeat([]byte{0xff}, 100))
	f.Fuzz(func(t *testing.T, body []byte) {
		m, err := manifestFrom(t, appendChecksum(append([]byte(manifestMagic), body...)))
		if isCorrupt(err) {
			return
		}
		require.NoError(t, err)
		if again, err := manifestFrom(t, m.encode()); err != nil || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}

func TestAManifestIsComparedWithTheLedger(t *testing.T) {
	f := func(m *manifest, revision, replayedAt int64, current bool, points savedPoints, durable model.Offset) {
		t.Helper()
		var entry ledgerEntry
		if revision > 0 {
			entry = ledgerEntry{Revision: revision, savedPoints: savedPoints{6, 60, 16}, Synced: 70, Replayed: 80, ReplayedAt: replayedAt}
		}
		e := decideExpectation(m, entry, savedPoints{4, 40, 14})
		if (e.manifest != nil) != current || e.savedPoints != points || e.durable != durable {
			t.Errorf("got %+v", e)
		}
	}
	m := &manifest{Revision: 20, Cut: 10, savedPoints: savedPoints{5, 50, 15}}
	f(m, 0, 0, true, savedPoints{5, 50, 15}, 0)     // no ledger
	f(m, 20, 0, true, savedPoints{6, 50, 16}, 70)   // the ledger knows more
	f(m, 10, 10, true, savedPoints{6, 50, 16}, 80)  // and so did the journal
	f(m, 9, 9, true, savedPoints{5, 50, 15}, 0)     // a truncation has voided both
	f(m, 21, 21, false, savedPoints{6, 60, 15}, 80) // the manifest is an old copy
	f(nil, 9, 9, false, savedPoints{6, 60, 16}, 80) // it is damaged
	f(nil, 0, 0, false, savedPoints{4, 40, 14}, 0)  // and there is no ledger
}

func TestAManifestIsComparedWithTheSegments(t *testing.T) {
	m := emptyManifest(20, 55)
	for i, state := range []segmentState{segmentSealed, segmentSealed, segmentSwapping, segmentGrowing} {
		m.segments = append(m.segments, segmentRecord{Base: model.Offset(10 + 10*i), Bytes: 100, State: state})
	}
	const missing = -1
	f := func(base model.Offset, size int64, superseded bool, faulty ...FaultySegment) {
		t.Helper()
		fs, sizes := vfs.NewMem(), map[model.Offset]int64{10: 100, 20: 100, 30: 100, 40: 100}
		sizes[base] = size
		for base, size := range sizes {
			if size != missing {
				require.NoError(t, vfs.WriteFile(fs, baseName(base)+logSuffix, make([]byte, size)))
			}
		}
		var found dirListing
		require.NoError(t, found.list(fs, "."))
		e := decideExpectation(&m, ledgerEntry{}, savedPoints{})
		if got := e.compare(&found); !slices.Equal(got.Faulty, faulty) || (len(got.Superseded) > 0) != superseded {
			t.Errorf("got %+v", got)
		}
	}
	f(0, 100, true)       // retention has removed it
	f(10, missing, false) // it is below the start
	f(20, missing, false, FaultySegment{Base: 20, End: 30, Bytes: 100, FoundBytes: missing})
	f(20, 99, false, FaultySegment{Base: 20, End: 30, Bytes: 100, FoundBytes: 99})
	f(20, 101, false, FaultySegment{Base: 20, End: 30, Bytes: 100, FoundBytes: 101})
	f(25, 100, true)  // compaction has replaced it
	f(35, 100, false) // compaction was about to
	f(40, missing, false, FaultySegment{Base: 40, End: 55, Bytes: 100, FoundBytes: missing})
	f(40, 99, false, FaultySegment{Base: 40, End: 55, Bytes: 100, FoundBytes: 99})
	f(40, 101, false) // appended since
	f(55, 100, false) // rolled since
}

// Release 0.4 removes the manifest of a log that it opens, and leaves the ledger as it was. The manifest stays if it only replays
// its journal into the log.
func TestALogOpensAfterARollback(t *testing.T) {
	if filepath.Ext(ManifestFile) != ".tmp" {
		t.Fatal("release 0.4 would leave a stale manifest")
	}
	f := func(manifestStays bool, change func(*fixture)) {
		t.Helper()
		mem := vfs.NewMem()
		b := scrubbedFixture(t, mem).reopen(true)
		old, config := mem.Clone(), *b.log.config()
		change(b)
		want := b.all()
		b.must(b.log.Close())
		b.must(b.disk.AdvanceRecoveryPoints())
		for _, path := range []string{filepath.Join(testDir, LedgerFile), b.log.path(ManifestFile)} {
			data, err := readFile(old, path)
			b.must(err)
			b.must(vfs.WriteFileAtomically(mem, path, data))
		}
		if !manifestStays {
			b.must(mem.Remove(b.log.path(ManifestFile)))
		}
		for _, clean := range []bool{true, false} {
			fs := mem.Clone()
			after, err := openFixture(t, fs, config, clean)
			b.must(err)
			same(t, after.all(), want)
			same(t, newFixture(t, fs.Crash(), config).all(), want) // the new manifest meets the old ledger
			b.must(after.log.Close())
			b.must(fs.Remove(after.log.segments[0].logPath))
			if _, err := openFixture(t, fs, config, clean); !isCorrupt(err) {
				t.Errorf("a segment that is lost later: %v", err)
			}
		}
	}
	grow := func(b *fixture) { b.mustAppend(values(40, "more"), Append{Now: testNow, LeaderEpoch: 7}) }
	f(true, func(*fixture) {})
	f(true, grow)
	f(false, grow)
	f(false, func(b *fixture) { b.must(b.log.TruncateTo(12)) })
	f(false, func(b *fixture) { b.must(b.log.TruncateFullyAndStartAt(5)); grow(b) })
	f(false, func(b *fixture) { b.clean(testNow.Time().Add(time.Hour), 0) })
	f(false, func(b *fixture) {
		b.must(b.log.FollowStart(70))
		_, err := b.log.RemoveBelowStart()
		b.must(err)
	})
}
