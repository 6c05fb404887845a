package storage

import (
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const minute = model.Timestamp(60_000)

// reclaiming returns settings under which producers never expire, but give way after ten minutes.
func reclaiming(c Config) Config {
	c.ProducerIDExpiration, c.ProducerIdleMin = 1<<62, 10*time.Minute
	return c
}

func (b *fixture) knows(id model.ProducerID) bool {
	return slices.ContainsFunc(b.log.Producers(), func(s producers.State) bool { return s.ProducerID == id })
}

func TestOnlyIdleProducersGiveWay(t *testing.T) {
	const backlog, retrying, inTransaction, future = 1001, 1002, 1003, 1004
	budget := budgetOf(64)
	logs := openLogs(t, DiskOptions{FS: vfs.NewMem(), Producers: budget}, 2, reclaiming(Config{}))
	busy, quiet := logs[0], logs[1]
	reclaim := func(after model.Timestamp) bool {
		return ReclaimProducers(budget, []*Log{quiet.log, busy.log}, testNow+after)
	}

	quiet.mustAppend(produced(1, 0, 0, 1), Append{Now: testNow})
	if reclaim(600*minute) || !quiet.knows(1) {
		t.Fatal("a producer was forgotten although there is room")
	}
	busy.mustAppend(produced(retrying, 0, 0, 1), Append{Now: testNow})
	busy.mustAppend(keyed(&record.Producer{ID: inTransaction}, true, "k", "v"), Append{Now: testNow, SkipVerification: true})
	ahead := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: future}})
	ahead.Append(testNow+30*minute, nil, nil)
	busy.mustAppend(ahead.Build(), Append{Now: testNow})
	admitted := busy.addProducers("ann", 0)
	if !reclaim(9*minute) || busy.addProducers("ann", 100) != 0 {
		t.Fatal("producers were forgotten after nine minutes")
	}

	busy.mustAppend(produced(backlog, 0, 0, 1), Append{Now: testNow + 9*minute})
	busy.mustAppend(produced(retrying, 0, 0, 1), Append{Now: testNow + 9*minute})
	if reclaim(10*minute) || !quiet.knows(1) {
		t.Error("the room was not made in the log with the most producers alone")
	}
	for _, id := range []model.ProducerID{backlog, retrying, inTransaction, future} {
		if !busy.knows(id) {
			t.Errorf("producer %d was forgotten", id)
		}
	}
	busy.mustAppend(produced(0, 0, 1, 1), Append{Now: testNow + 10*minute}) // a forgotten one goes on
	if again := busy.addProducers("ann", 100); again < admitted-4 {
		t.Errorf("%d producers at first, and %d after those have become idle", admitted, again)
	}
}

// copyTo appends the fixture's batches to a follower, one at a time, and calls then after each.
func (b *fixture) copyTo(follower *fixture, then func()) {
	for follower.log.EndOffset() < b.log.EndOffset() {
		r, err := b.log.Read(Read{From: follower.log.EndOffset(), To: b.log.EndOffset(), MaxBytes: 1 << 20, MinOneBatch: true})
		b.must(err)
		for _, batch := range splitBatches(b.t, r.Batches) {
			_, err := follower.log.AppendFollower(batch)
			b.must(err)
			then()
		}
	}
}

func TestCopyingAndRecoveryDoNotBringBackMoreProducersThanFit(t *testing.T) {
	const limit = 2 * manyProducers
	leader := newFixture(t, vfs.NewMem(), reclaiming(Config{}))
	for id := range model.ProducerID(10 * limit) {
		leader.mustAppend(produced(id, 0, 0, 1), Append{Now: testNow})
	}
	follower := newFixture(t, vfs.NewMem(), reclaiming(Config{})).countedIn(budgetOf(limit))
	leader.copyTo(follower, func() {
		if n := follower.log.ProducerCount(); n > 2*limit {
			t.Fatalf("the follower has %d producers", n)
		}
	})
	if n := leader.reopen(true).countedIn(budgetOf(limit)).log.ProducerCount(); n > limit {
		t.Errorf("%d producers after a restart", n)
	}
}

func TestCompactionKeepsTheSequenceOfAProducerThatHasGivenWay(t *testing.T) {
	budget := budgetOf(0)
	leader := newFixture(t, vfs.NewMem(), reclaiming(compacted())).countedIn(budget)
	leader.mustAppend(keyed(&record.Producer{ID: 1}, false, "kept", "v"), Append{Now: testNow})
	leader.mustAppend(keyed(&record.Producer{ID: 1, BaseSequence: 1}, false, "replaced", "v"), Append{Now: testNow})
	for range 30 {
		leader.mustAppend(keyed(nil, false, "replaced", "w"), Append{Now: testNow})
	}
	later := testNow + 10*minute
	if ReclaimProducers(budget, []*Log{leader.log}, later) {
		t.Fatal("the producer is still known")
	}
	leader.clean(later.Time(), 1<<20)
	follower := newFixture(t, vfs.NewMem(), reclaiming(compacted()))
	leader.copyTo(follower, func() {})
	follower.mustAppend(keyed(&record.Producer{ID: 1, BaseSequence: 2}, false, "next", "v"), Append{Now: later})
}
