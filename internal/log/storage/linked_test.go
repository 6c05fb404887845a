package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const kafkasDir = "kafka"

func linkedConfig() Config {
	c := compacted()
	c.Delete, c.IndexIntervalBytes = true, 50
	return c
}

// leaveLikeKafka makes a closed log with several segments, epochs and aborted transactions in kafkasDir, and returns
// what a client would see of it.
func leaveLikeKafka(t *testing.T, fs vfs.FS) (seen string) {
	b := newFixture(t, fs, linkedConfig())
	for epoch := range model.LeaderEpoch(3) {
		b.must(b.log.StartEpoch(epoch))
		for i := range 4 {
			b.mustAppend(keyed(nil, false, "a", "1", "b", fmt.Sprint(i)), Append{Now: testNow, LeaderEpoch: epoch})
			id := model.ProducerID(10*int(epoch) + i)
			b.mustAppend(keyed(&record.Producer{ID: id}, true, "c", "2"), Append{Now: testNow, LeaderEpoch: epoch, SkipVerification: true})
			b.mustAppend(markerBatch(id, 0, record.ControlAbort), Append{Now: testNow, LeaderEpoch: epoch, Origin: producers.FromCoordinator})
		}
	}
	seen = describeLog(b)
	b.must(b.log.StartEpoch(7)) // without records
	b.must(b.log.Close())
	b.must(fs.Rename(b.log.dir, kafkasDir))
	return seen
}

func describeLog(b *fixture) string {
	aborted, err := b.aborted(b.log.StartOffset(), b.log.EndOffset())
	b.must(err)
	epoch, _ := b.log.LatestEpoch()
	var producers []string
	for _, p := range b.log.Producers() {
		producers = append(producers, fmt.Sprint(p.ProducerID, p.LastSequence, p.TxnStartOffset))
	}
	slices.Sort(producers)
	return fmt.Sprint(b.log.EndOffset(), b.all(), aborted, epoch, b.log.EpochEnd(1), producers)
}

// linkKafkas adopts kafkasDir as the fixture's partition.
func linkKafkas(t *testing.T, fs vfs.FS, cleaned model.Offset) {
	t.Helper()
	k, err := InspectKafkaLog(fs, kafkasDir, 0, cleaned)
	require.NoError(t, err)
	require.NoError(t, k.Link(kafkasDir, filepath.Join(testDir, testPartition.String()), model.UUID{1}))
	require.NoError(t, WriteKafkaOffsetFiles(fs, testDir, map[model.TopicPartition]*KafkaLog{testPartition: k}))
	volume, err := fs.Volume(".")
	require.NoError(t, err)
	require.NoError(t, volume.Sync())
}

// kafkasFiles returns the checksum and the time of each of Kafka's files.
func kafkasFiles(t *testing.T, fs vfs.FS) map[string]string {
	entries, err := fs.ReadDir(kafkasDir)
	require.NoError(t, err)
	all := make(map[string]string)
	for _, e := range entries {
		data, err := readFile(fs, filepath.Join(kafkasDir, e.Name))
		require.NoError(t, err)
		all[e.Name] = fmt.Sprint(len(data), crc32.ChecksumIEEE(data), e.ModTime.UnixNano())
	}
	return all
}

// eachKafkas calls change with the path of each of Kafka's files that has a suffix.
func eachKafkas(t *testing.T, fs vfs.FS, suffix string, change func(path string) error) {
	for name := range kafkasFiles(t, fs) {
		if strings.HasSuffix(name, suffix) {
			require.NoError(t, change(filepath.Join(kafkasDir, name)))
		}
	}
}

func TestKafkasLogsOpenAsTheyWere(t *testing.T) {
	f := func(name string, reads bool, change func(fs vfs.FS)) {
		t.Run(name, func(t *testing.T) {
			mem := vfs.NewMem()
			want := leaveLikeKafka(t, mem)
			change(mem)
			before := kafkasFiles(t, mem)
			linkKafkas(t, mem, 9)
			opening := true
			b, err := openFixture(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
				slow := op.Kind == vfs.OpRead && strings.HasSuffix(op.Name, logSuffix) || strings.Contains(string(op.Kind), "sync")
				if slow && opening && !reads && strings.Contains(op.Name, testPartition.String()) {
					t.Errorf("the first start does %v", op)
				}
				return nil
			}), linkedConfig(), true)
			require.NoError(t, err)
			opening = false
			if got := describeLog(b); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			if removed, _ := b.log.Compactor().RemovedTombstones(); removed != 9 {
				t.Errorf("tombstones may be missing below %d, and Kafka has compacted up to 9", removed)
			}
			if !maps.Equal(kafkasFiles(t, mem), before) {
				t.Error("Kafka's files have changed")
			}
		})
	}
	f("plain", false, func(vfs.FS) {})
	f("preallocated indexes", false, func(fs vfs.FS) {
		for _, suffix := range []string{indexSuffix, timeSuffix} {
			eachKafkas(t, fs, suffix, func(path string) error { return setFileSize(fs, path, 2400, false) })
		}
	})
	f("no snapshots", false, func(fs vfs.FS) { eachKafkas(t, fs, snapshotSuffix, fs.Remove) })
	f("torn snapshots", false, func(fs vfs.FS) {
		eachKafkas(t, fs, snapshotSuffix, func(path string) error { return setFileSize(fs, path, 7, false) })
	})
	f("leftovers and an empty active segment", false, func(fs vfs.FS) {
		for _, name := range []string{baseName(48) + ".log", baseName(0) + ".log.deleted", baseName(0) + ".log.cleaned"} {
			require.NoError(t, vfs.WriteFile(fs, filepath.Join(kafkasDir, name), nil))
		}
	})
	f("no indexes", true, func(fs vfs.FS) { eachKafkas(t, fs, indexSuffix, fs.Remove) })
	f("no epochs", true, func(fs vfs.FS) { eachKafkas(t, fs, epochsFile, fs.Remove) })
}

// A stop can leave five batches of a producer without an answer, and Kafka's snapshot has only the last.
func TestRetriesOfKafkasLastBatchesAreRecognized(t *testing.T) {
	const batches = 3 * newestEntries
	batch := func(sequence int) record.Batch {
		return keyed(&record.Producer{ID: 7, BaseSequence: model.Sequence(sequence)}, false, "a", "1")
	}
	for _, segmentBytes := range []int64{200, 1 << 20} {
		mem, c := vfs.NewMem(), linkedConfig()
		c.SegmentBytes = segmentBytes
		b := newFixture(t, mem, c)
		for i := range batches {
			b.mustAppend(batch(i), Append{Now: testNow})
		}
		b.must(b.log.Close())
		last := producers.NewTable()
		newest := batch(batches - 1)
		newest.SetBaseOffset(batches - 1)
		last.Apply(newest, testNow)
		b.must(vfs.WriteFile(mem, b.log.snapshotPath(batches), last.Snapshot()))
		b.must(mem.Rename(b.log.dir, kafkasDir))
		k, err := InspectKafkaLog(mem, kafkasDir, 0, 0)
		require.NoError(t, err)
		original := func(sequence int) *producers.Original {
			found, _ := k.producers.Check(batch(sequence), &Append{}, batches)
			return found
		}
		if first := original(batches - windowBatches); first == nil || first.Base != batches-windowBatches {
			t.Errorf("segments of %d bytes: the window is %v", segmentBytes, k.producers.Window(7))
		}
		if original(batches-newestEntries) == nil || original(batches-2*newestEntries) != nil {
			t.Errorf("segments of %d bytes: not about the last %d batches were read", segmentBytes, newestEntries)
		}
	}
}

// Kafka's cleaner leaves a segment empty if it keeps none of its batches.
func TestKafkasEmptySegmentsAreSkipped(t *testing.T) {
	mem := vfs.NewMem()
	leaveLikeKafka(t, mem)
	var found dirListing
	require.NoError(t, found.list(mem, kafkasDir))
	for _, base := range []model.Offset{found.segments[0], found.segments[2], found.segments[len(found.segments)-1]} {
		for _, path := range newSegment(kafkasDir, base).fileNames() {
			require.NoError(t, vfs.WriteFile(mem, path, nil))
		}
	}
	require.NoError(t, vfs.WriteFile(mem, segmentPath(kafkasDir, 48)+logSuffix, nil))
	linkKafkas(t, mem, 48)
	for _, clean := range []bool{true, false} {
		b, err := openFixture(t, mem.Crash(), linkedConfig(), clean)
		require.NoError(t, err)
		b.mustAppend(keyed(nil, false, "z", "last"), Append{Now: testNow, LeaderEpoch: 9})
		all := b.all()
		if b.log.StartOffset() != 0 || !strings.HasPrefix(all[0], fmt.Sprint(found.segments[1], "=")) || all[len(all)-1] != "48=last" {
			t.Errorf("from %d: %v", b.log.StartOffset(), all)
		}
		b.clean(testNow.Time(), 0)
	}
}

func TestKafkasLogsThatCannotBeAdopted(t *testing.T) {
	f := func(name string, at int64, value byte, want func(error) bool) {
		t.Helper()
		mem := vfs.NewMem()
		leaveLikeKafka(t, mem)
		var found dirListing
		require.NoError(t, found.list(mem, kafkasDir))
		file, err := mem.OpenReadWrite(segmentPath(kafkasDir, found.segments[len(found.segments)-1]) + name)
		require.NoError(t, err)
		if size, _ := file.Size(); at < 0 {
			at += size
		}
		file.WriteAt([]byte{value}, at)
		if _, err := InspectKafkaLog(mem, kafkasDir, 0, 0); !want(err) {
			t.Errorf("%s with %d at %d: %v", name, value, at, err)
		}
	}
	f(".log", 16, 1, func(err error) bool { return errors.Is(err, ErrOldFormat) })
	f(".log.swap", 0, 0, func(err error) bool { return errors.Is(err, ErrUnfinishedSwap) })
	f(".log", -3, 0xff, isCorrupt)
}

// Everything that changes a log is done to an adopted one, in random order. At each write the power fails in a copy of
// the disk, and that is recovered and written to. Kafka's files keep their bytes and times throughout.
func TestFilesWithASecondLinkAreNeverWritten(t *testing.T) {
	require.NotShort(t)
	adopted := vfs.NewMem()
	leaveLikeKafka(t, adopted)
	linkKafkas(t, adopted, 0)
	want := kafkasFiles(t, adopted)
	next := func(b *fixture) {
		b.mustAppend(keyed(nil, false, "a", "new"), Append{Now: testNow, LeaderEpoch: 9})
		b.sync()
	}
	seeds := uint64(len(linkedOperations(nil)))
	if require.Long() {
		seeds *= 50
	}
	for seed := range seeds {
		rng, mem := rand.New(rand.NewPCG(seed, 0)), adopted.Clone()
		var crashes []*vfs.Mem
		var mu sync.Mutex
		fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
			mu.Lock()
			defer mu.Unlock()
			if op.Kind.Changes() {
				crashes = append(crashes, mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}))
			}
			return nil
		})
		require.NoError(t, vfs.MkdirAllSynced(mem, otherDir))
		b, err := openFixture(t, fs, linkedConfig(), true)
		require.NoError(t, err)
		b.disk.EnableJournal()
		operations := linkedOperations(rng)
		for _, i := range []int{int(seed) % len(operations), rng.IntN(len(operations) - 1)} {
			operations[i](b)
			next(b)
			if i == len(operations)-1 {
				break
			}
		}
		for i, after := range append(crashes, mem.Clone()) {
			recovered, err := openFixture(t, after, linkedConfig(), false)
			require.NoError(t, err)
			next(recovered)
			recovered.all()
			if got := kafkasFiles(t, after); !maps.Equal(got, want) {
				t.Fatalf("seed %d, crash %d: Kafka's files have changed\ngot  %v\nwant %v", seed, i, got, want)
			}
		}
	}
}

// linkedOperations returns the operations of that test. The last one takes the log out of the fixture's directory.
func linkedOperations(rng *rand.Rand) []func(*fixture) {
	within := func(b *fixture) model.Offset {
		return b.log.StartOffset() + model.Offset(rng.Int64N(int64(b.log.EndOffset()-b.log.StartOffset())))
	}
	truncate := func(b *fixture) { b.must(b.log.TruncateTo(within(b))) }
	reopen := func(b *fixture, clean bool) {
		next, err := openFixture(b.t, b.fs, linkedConfig(), clean)
		b.must(err)
		b.disk, b.log = next.disk, next.log
	}
	without := func(names func(*Log) []string) func(*fixture) {
		return func(b *fixture) {
			b.must(b.log.Close())
			for _, name := range append(names(b.log), filepath.Join(testDir, RecoveryPointFile)) {
				b.must(removeIfExists(b.fs, name))
				b.must(b.fs.SyncDir(filepath.Dir(name)))
			}
			reopen(b, false)
		}
	}
	return []func(*fixture){
		truncate, truncate,
		func(b *fixture) { b.must(b.log.TruncateTo(b.log.EndOffset() - 1)) },
		func(b *fixture) { b.clean(testNow.Time().Add(2*time.Hour), 0) },
		func(b *fixture) {
			b.must(b.log.AdvanceStart(within(b))) // as retention and tiering do
			_, err := b.log.RemoveBelowStart()
			b.must(err)
		},
		func(b *fixture) {
			_, err := b.log.StartOver(b.log.EndOffset()+5, nil)
			b.must(err)
		},
		without(func(l *Log) []string { return []string{l.segments[0].offsets.path, l.path(epochsFile)} }),
		without(func(*Log) []string { return nil }),
		func(b *fixture) {
			kept, err := b.disk.SoftDelete(map[model.TopicPartition]model.TopicID{testPartition: {1}})
			b.must(err)
			b.must(b.disk.Undelete(map[model.TopicPartition]SoftDeletedLog{testPartition: kept[0]}))
			reopen(b, false)
		},
		func(b *fixture) { b.must((&mover{b, newQuietDisk(b.fs, otherDir)}).move(func(*mover) {})) },
	}
}

// A copy by hard links, as "cp -al" makes it, may have a segment whose end recovery cuts off.
func TestRecoveryCutsACopyOfALinkedSegment(t *testing.T) {
	mem := vfs.NewMem()
	b := newFixture(t, mem, smallSegments())
	b.append(3)
	b.sync()
	active := b.log.active()
	b.must(setFileSize(mem, active.logPath, active.size.Load()+100, true))
	b.must(mem.MkdirAll(kafkasDir))
	b.must(mem.Link(active.logPath, filepath.Join(kafkasDir, "copy")))
	after := mem.Clone()
	want := kafkasFiles(t, after)
	b = newFixture(t, after, smallSegments())
	b.append(1)
	if got := kafkasFiles(t, after); !maps.Equal(got, want) || len(b.all()) != 4 {
		t.Errorf("the log has %v, and the other link %v in place of %v", b.all(), got, want)
	}
}
