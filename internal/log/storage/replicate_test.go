package storage

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// startOverFrom has the log start over as a follower of another.
func (b *fixture) startOverFrom(leader *fixture) {
	b.t.Helper()
	state, err := leader.log.StartState()
	b.must(err)
	_, err = b.log.StartOver(state.Start, state.Producers)
	b.must(err)
}

// copyFrom appends what the log lacks of another, as replication does.
func (b *fixture) copyFrom(leader *fixture) {
	b.t.Helper()
	for end := leader.log.EndOffset(); b.log.EndOffset() < end; b.sync() {
		from := b.log.EndOffset()
		r, err := leader.log.Read(Read{From: from, To: end, MaxBytes: 200, MinOneBatch: true})
		b.must(err)
		_, err = b.log.AppendFollower(leader.log.MarkEpochs(from, r.Batches))
		b.must(err)
	}
}

// crashed opens what a power loss leaves of the log.
func (b *fixture) crashed() *fixture {
	b.t.Helper()
	after, err := openFixture(b.t, b.fs.(*vfs.Mem).Crash(), *b.log.config(), false)
	b.must(err)
	return after
}

// fillAndClean writes until the last segment is a new one, and compacts at a time after testNow.
func (b *fixture) fillAndClean(epoch model.LeaderEpoch, o CleanOptions, after time.Duration) {
	b.t.Helper()
	for n := len(b.log.segments); len(b.log.segments) == n; {
		b.mustAppend(keyed(nil, false, "filler", "x"), Append{LeaderEpoch: epoch, Now: testNow})
	}
	b.sync()
	o.Now, o.EndOffset = testNow.Time().Add(after), b.log.LastStableOffset(b.log.EndOffset())
	_, err := b.log.Compactor().Clean(o)
	b.must(err)
}

// Goal: whatever DeleteRecords and compaction have removed, a follower has its leader's start, epochs, producers
// and records, also after a power loss and with another cleanup.policy.
func TestAFollowerKnowsWhatItsLeaderKnows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		leader := newFixture(t, vfs.NewMem(), compacted())
		epoch, passed := model.LeaderEpoch(0), time.Duration(0)
		next := map[model.ProducerID]model.Sequence{}
		for step := range rapid.IntRange(1, 60).Draw(t, "steps") {
			id := model.ProducerID(rapid.IntRange(1, 3).Draw(t, "producer"))
			key := fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "key"))
			var err error
			switch rapid.IntRange(0, 9).Draw(t, "operation") {
			case 0:
				epoch++
			case 1:
				passed += 2 * time.Hour
				leader.fillAndClean(epoch, CleanOptions{}, passed)
			case 2:
				start := rapid.Int64Range(0, int64(leader.log.EndOffset())).Draw(t, "start")
				leader.must(leader.log.AdvanceStart(model.Offset(start)))
				_, err = leader.log.RemoveBelowStart()
			case 3, 4:
				kind := rapid.SampledFrom([]record.ControlType{record.ControlAbort, record.ControlCommit}).Draw(t, "end")
				_, err = leader.log.Append(markerBatch(max(id, 2), 0, kind),
					Append{LeaderEpoch: epoch, Origin: producers.FromCoordinator, Now: testNow})
			default:
				batch := keyed(&record.Producer{ID: id, BaseSequence: next[id]}, id > 1, key, fmt.Sprint(step), "other", "")
				next[id] += 2
				_, err = leader.log.Append(batch, Append{LeaderEpoch: epoch, SkipVerification: true, Now: testNow})
			}
			leader.must(err)
		}
		start, end := leader.log.StartOffset(), leader.log.EndOffset()
		lastStable := leader.log.LastStableOffset(end)
		config := compacted()
		config.Compact = rapid.Bool().Draw(t, "still compacted")
		follower := newFixture(t, vfs.NewMem(), config)
		follower.startOverFrom(leader)
		follower.copyFrom(leader)
		leaderRemoved, _ := leader.log.Compactor().RemovedTombstones()
		for _, follower := range []*fixture{follower, follower.crashed()} {
			follower.must(follower.log.FollowStart(start))
			l := follower.log
			if l.StartOffset() != start || l.EndOffset() != end || l.LastStableOffset(end) != lastStable {
				t.Fatalf("the follower has [%d, %d), stable %d; want [%d, %d), %d",
					l.StartOffset(), l.EndOffset(), l.LastStableOffset(end), start, end, lastStable)
			}
			if start < end && !slices.Equal(l.epochs, leader.log.epochs) {
				t.Fatalf("the follower has the epochs %v, want %v", l.epochs, leader.log.epochs)
			}
			if got, want := l.Producers(), leader.log.Producers(); !slices.Equal(got, want) {
				t.Fatalf("the follower has the producers %+v, want %+v", got, want)
			}
			for _, p := range l.Producers() {
				id := p.ProducerID
				if got, want := l.write.producers.Window(id), leader.log.write.producers.Window(id); !slices.Equal(got, want) {
					t.Fatalf("producer %d has the batches %v on the follower, want %v", id, got, want)
				}
			}
			if got, want := committed(follower, start, max(start, lastStable)),
				committed(leader, start, max(start, lastStable)); !isSubset(want, got) {
				t.Fatalf("the follower shows the batches %v, want %v", got, want)
			}
			if got, want := table(t, follower), table(t, leader); !maps.Equal(got, want) {
				t.Fatalf("the follower has %v, want %v", got, want)
			}
			if removed, _ := l.Compactor().RemovedTombstones(); leaderRemoved > start && removed < leaderRemoved {
				t.Fatalf("the follower may lack tombstones below %d, and its leader does below %d", removed, leaderRemoved)
			}
		}
	})
}

// isSubset allows for the empty batches that mark epochs on a follower.
func isSubset(some, all []model.Offset) bool {
	return !slices.ContainsFunc(some, func(o model.Offset) bool { return !slices.Contains(all, o) })
}

// A retry of deleted records is not appended again, after a restart and on a follower of the trimmed log. Within the window its
// timestamp proves it. Before that nothing does, and it is refused, as by Kafka.
func TestARetryOfDeletedRecordsIsRecognizedByAFollower(t *testing.T) {
	leader := newFixture(t, vfs.NewMem(), compacted())
	batch := func(sequence model.Sequence) []byte { return sentAt(sequence, testNow, "v") }
	for sequence := range model.Sequence(9) {
		leader.mustAppend(batch(sequence), Append{Now: testNow})
	}
	leader.must(leader.log.AdvanceStart(8))
	follower := newFixture(t, vfs.NewMem(), compacted())
	follower.startOverFrom(leader)
	follower.copyFrom(leader)
	follower = follower.crashed()
	for _, b := range []*fixture{follower, leader.reopen(true)} {
		b.expectRetry("before the window", batch(1), model.NoOffset)
		b.expectRetry("within it", batch(5), 5)
	}
	if got := follower.mustAppend(sentAt(5, testNow+1, "new"), Append{}); got.Duplicate {
		t.Errorf("later records with its numbers: %+v", got)
	}
}

func TestTheRemovalOfATombstoneIsRecorded(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	b.mustAppend(keyed(nil, false, "k", "v", "k", ""), Append{Now: testNow})
	removed := func(b *fixture, wantEnd model.Offset, wantCount int64) {
		t.Helper()
		if end, count := b.log.Compactor().RemovedTombstones(); end != wantEnd || count != wantCount {
			t.Fatalf("%d removals below %d, want %d below %d", count, end, wantCount, wantEnd)
		}
	}
	b.fillAndClean(0, CleanOptions{}, 0)
	removed(b, 0, 0)
	b.fillAndClean(0, CleanOptions{Copying: true, Copied: 1}, 2*time.Hour)
	removed(b, 0, 0)
	b.log.Compactor().KeepTombstones(1, testNow.Time().Add(3*time.Hour))
	b.fillAndClean(0, CleanOptions{}, 2*time.Hour)
	removed(b, 0, 0)
	b.fillAndClean(0, CleanOptions{Copying: true, Copied: 1000}, 4*time.Hour)
	removed(b, 2, 1)
	if end, _ := b.crashed().log.Compactor().RemovedTombstones(); end < 2 {
		t.Errorf("after a power loss tombstones are missing below %d", end)
	}
}

// A log that starts over has the same offsets again. They must not count as compacted after a crash.
func TestStartingOverForgetsTheCompaction(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	b.fillAndClean(0, CleanOptions{}, 0)
	b.must(b.disk.AdvanceRecoveryPoints())
	b.must(b.log.TruncateFullyAndStartAt(0))
	for range 20 {
		b.append(1)
	}
	b.sync()
	if cleaned := b.crashed().log.compactor.cleanedTo; cleaned != 0 {
		t.Errorf("the new records count as compacted up to %d", cleaned)
	}
}

// A deposed leader without records has an epoch that the next leader's records are older than.
func TestAnEpochWithoutRecordsDoesNotRefuseOlderOnes(t *testing.T) {
	leader, follower := newFixture(t, vfs.NewMem(), compacted()), newFixture(t, vfs.NewMem(), compacted())
	leader.append(1)
	follower.must(follower.log.StartEpoch(2))
	follower.copyFrom(leader)
	if epoch, _ := follower.log.LatestEpoch(); epoch != 0 {
		t.Errorf("the last epoch is %d", epoch)
	}
}

// Goal: every crash while a follower starts over inside a batch leaves a log that opens. If that has the
// leader's start, it has its producers. While it takes the batch it may lose them with its epochs: such a
// log gets them again.
func TestStartingOverSurvivesEveryCrash(t *testing.T) {
	leader, mem := newFixture(t, vfs.NewMem(), compacted()), vfs.NewMem()
	rng, watching, copying := rand.New(rand.NewPCG(1, 2)), false, false
	follower := newFixture(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		for try := 0; watching && op.Kind.Changes() && try < 8; try++ {
			after, err := openFixture(t, mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}), compacted(), false)
			if err != nil {
				return errors.Join(fmt.Errorf("after a crash before %s %s", op.Kind, op.Name), err)
			}
			_, hasEpoch := after.log.LatestEpoch()
			if after.log.StartOffset() >= 60 && len(after.log.Producers()) == 0 && (hasEpoch || !copying) {
				return fmt.Errorf("a crash before %s %s loses the producers", op.Kind, op.Name)
			}
		}
		return nil
	}), compacted())
	for i := range model.Sequence(32) {
		leader.mustAppend(keyed(&record.Producer{ID: 1, BaseSequence: 2 * i}, false, "a", "v", "b", "v"), Append{Now: testNow})
		if i == 20 {
			follower.copyFrom(leader)
			follower.must(follower.disk.AdvanceRecoveryPoints())
		}
	}
	leader.must(leader.log.AdvanceStart(61))
	watching = true
	follower.startOverFrom(leader)
	copying = true
	follower.copyFrom(leader)
	if got, want := follower.all(), leader.all(); !slices.Equal(got, want) {
		t.Errorf("the follower has %v, want %v", got, want)
	}
}
