package storage

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// As in package producers: the batches that a producer's state has, and the sizes of a table from which a replay looks for expired states.
const windowBatches, manyProducers, replayedProducersMin = 5, 128, 1 << 14

func userNamed(name string) model.Principal { return model.Principal{Type: "User", Name: name} }

func budgetOf(states int64) *producers.Budget {
	return producers.NewBudget(states*producers.StateBytes, func(model.TopicPartition) []model.NodeID { return nil }, time.Now, quiet())
}

// countedIn makes the fixture's log count in a budget, as if it had been opened with it.
func (b *fixture) countedIn(budget *producers.Budget) *fixture {
	b.disk.producers = budget
	b.log.countProducers()
	return b
}

// addProducers appends a batch for one new producer after the other, and returns how many were admitted.
func (b *fixture) addProducers(user string, first model.ProducerID) (n int) {
	for ; n < 10_000; n++ {
		_, err := b.log.Append(produced(first+model.ProducerID(n), 0, 0, 1), Append{Now: testNow, User: new(userNamed(user))})
		if errors.Is(err, producers.ErrProducersFull) {
			break
		}
		b.must(err)
	}
	return n
}

func TestNewProducersAreRefusedAndKnownOnesKeepTheirState(t *testing.T) {
	budget := budgetOf(64)
	b := newFixture(t, vfs.NewMem(), Config{ProducerIDExpiration: 1 << 62}).countedIn(budget)
	if ann, bob := b.addProducers("ann", 0), b.addProducers("bob", 1000); ann != 64 || bob != 32 || b.log.EndOffset() != 96 {
		t.Fatalf("%d and %d producers, and %d records", ann, bob, b.log.EndOffset())
	}
	asAnn := Append{Now: testNow, User: new(userNamed("ann"))}
	if !b.mustAppend(produced(0, 0, 0, 1), asAnn).Duplicate || b.mustAppend(produced(0, 0, 1, 1), asAnn).Duplicate {
		t.Error("the oldest producer does not go on as before")
	}

	b = b.reopen(true)
	if left := budget.Stats().Bytes; left != 0 {
		t.Errorf("a closed log holds %d bytes", left)
	}
	b.countedIn(budgetOf(64))
	if ann, carl := b.addProducers("ann", 2000), b.addProducers("carl", 3000); ann != 4 || carl != 4 {
		t.Errorf("after a restart %d and %d producers, not a sixteenth of the limit", ann, carl)
	}

	b = b.reopen(true).countedIn(budgetOf(16))
	if n, dora := b.log.ProducerCount(), b.addProducers("dora", 4000); n != 104 || dora != 1 {
		t.Errorf("far beyond the limit, %d producers are loaded and %d admitted", n, dora)
	}
}

func TestAMirrorPausesUntilProducersExpire(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), Config{}).countedIn(budgetOf(2))
	mirror := func(id model.ProducerID, sequence model.Sequence) error {
		batch := record.Batch(produced(id, 0, sequence, 1))
		batch.SetBaseOffset(b.log.EndOffset())
		_, err := b.log.AppendMirrored(batch, 0)
		return err
	}
	b.must(errors.Join(mirror(1, 0), mirror(2, 0), mirror(1, 1)))
	if err := mirror(3, 0); !errors.Is(err, producers.ErrProducersFull) || len(b.disk.producers.Crowded()) == 0 {
		t.Fatalf("the third producer: %v", err)
	}
	b.log.ExpireProducers(nowOr(0))
	b.must(mirror(3, 0))
}

func TestAReplayDoesNotPileUpExpiredProducers(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), Config{})
	for id := range model.ProducerID(replayedProducersMin + 10) {
		b.mustAppend(produced(id, 0, 0, 1), Append{Now: testNow})
	}
	b.sync()
	if found := newFixture(t, b.fs, Config{}).found; found.ProducersLoaded != 10 {
		t.Errorf("%+v", found)
	}
}

func TestAMoveKeepsTheOwnersOfProducers(t *testing.T) {
	budget := budgetOf(32)
	m := newMover(t, vfs.NewMem(), Config{})
	m.countedIn(budget)
	m.other.producers = budget
	m.addProducers("ann", 0)
	m.must(m.move(func(*mover) {}))
	if ann, bob := m.addProducers("ann", 100), m.addProducers("bob", 200); ann != 0 || bob != 16 {
		t.Errorf("%d and %d producers after the move", ann, bob)
	}
}

func TestTheBudgetCountsExactlyWhatTheLogHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		budget, now := budgetOf(3), nowOr(0)
		b := newFixture(t, vfs.NewMem(), smallSegments()).countedIn(budget)
		ids := rapid.Map(rapid.IntRange(0, 9), func(n int) model.ProducerID { return model.ProducerID(n) })
		users := rapid.SampledFrom([]*model.Principal{nil, new(userNamed("ann")), new(userNamed("bob"))})
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				batch := produced(ids.Draw(t, "id"), 0, model.Sequence(rapid.IntRange(0, 1).Draw(t, "sequence")), 1)
				b.log.Append(batch, Append{Now: now, User: users.Draw(t, "user"), RecentLeaderChange: true})
			},
			"reserve": func(t *rapid.T) { b.log.ReserveProducer(userNamed("ann"), ids.Draw(t, "id"), now) },
			"marker": func(t *rapid.T) {
				b.mustAppend(markerBatch(ids.Draw(t, "id"), 0, record.ControlAbort), Append{Now: now, Origin: producers.FromCoordinator})
			},
			"truncate": func(t *rapid.T) {
				b.must(b.log.TruncateTo(model.Offset(rapid.Int64Range(int64(b.log.StartOffset()), int64(b.log.EndOffset())).Draw(t, "to"))))
			},
			"start over": func(*rapid.T) {
				_, err := b.log.StartOver(b.log.EndOffset()+1, nil)
				b.must(err)
			},
			"expire": func(*rapid.T) { b.log.ExpireProducers(now) },
			"reopen": func(*rapid.T) { b = b.reopen(true).countedIn(budget) },
			"": func(t *rapid.T) {
				budget.ExpireReservations(now, 0)
				if counted, held := budget.Stats().Bytes/producers.StateBytes, b.log.ProducerCount(); counted != int64(held) {
					t.Fatalf("counted %d; there are %d", counted, held)
				}
			},
		})
	})
}
