package producers

import (
	"log/slog"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/require"
)

func userNamed(name string) model.Principal { return model.Principal{Type: "User", Name: name} }

// followedBy0 puts a replica of every partition on node 0, except for those of the topic "elsewhere".
func followedBy0(tp model.TopicPartition) []model.NodeID {
	if tp.Topic == "elsewhere" {
		return nil
	}
	return []model.NodeID{0}
}

func budgetOf(states int64) *Budget {
	return NewBudget(states*StateBytes, followedBy0, testNow.Time, slog.New(slog.DiscardHandler))
}

func TestUsersShareProducerStatesAcrossTopics(t *testing.T) {
	budget, next := budgetOf(1600), model.ProducerID(0)
	fill := func(user string, topics ...string) (n int) {
		for ; ; n++ {
			next++
			if budget.Reserve(userNamed(user), model.TopicPartition{Topic: topics[n%len(topics)]}, testNow, next) != nil {
				return n
			}
		}
	}
	if first, second := fill("ann", "a"), fill("ann", "b"); first != 1600 || second != 533 {
		t.Errorf("%d states, and %d in the user's next topic", first, second)
	}
	var many []string
	for i := range 200 {
		many = append(many, strconv.Itoa(i))
	}
	if ann, bob := fill("ann", many...), fill("bob", "c"); ann != 266 || bob != 401 {
		t.Errorf("%d more states in many topics, and %d for the next user", ann, bob)
	}
	budget.ExpireReservations(testNow+1000, time.Second)
	if budget.total != 0 || len(budget.users)+len(budget.reserved) != 0 {
		t.Fatalf("left after the expiry: %d states, %v", budget.total, budget.users)
	}

	for _, topic := range many { // as after a restart
		budget.add(nil, topic, 12)
	}
	if ann, bob := fill("ann", many...), fill("bob", "c"); ann > 150 || bob < 300 {
		t.Errorf("%d states for the user of the crowded topics, and %d for another", ann, bob)
	}
}

func TestAFollowerOfManyLeadersStaysWithinItsLimit(t *testing.T) {
	const limit, nodes = 1600, 21
	follower, next := budgetOf(limit), model.ProducerID(0)
	var leaders []*Budget
	for range nodes - 1 {
		leaders = append(leaders, budgetOf(limit))
	}
	admits := func(leader int, user, topic string, until time.Time) bool {
		next++
		leaders[leader].SetRoomOf(0, follower.RoomForLeaders(nodes), until)
		return leaders[leader].Reserve(userNamed(user), model.TopicPartition{Topic: topic}, testNow, next) == nil
	}
	soon := testNow.Time().Add(time.Hour)
	fill := func(user string) (n int) {
		for leader := range leaders {
			for topic := user + strconv.Itoa(leader); admits(leader, user, topic, soon); n++ {
				follower.add(nil, topic, 1)
			}
		}
		return n
	}
	ann, bob := fill("ann"), fill("bob")
	if ann < limit || ann > 2*limit+limit/16 || bob < limit/20 || bob > limit/16 {
		t.Errorf("the follower holds %d states of the first user, and %d of the second", ann, bob)
	}
	if !admits(1, "ann", "elsewhere", soon) {
		t.Error("refused in a partition that the follower does not have")
	}
	if !admits(1, "ann", "ann1", testNow.Time().Add(-time.Second)) {
		t.Error("refused after the follower's report has expired")
	}
}

func TestTheBudgetCountsExactlyWhatTheTableHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		budget, tp, l := budgetOf(3), model.TopicPartition{Topic: "t"}, newTestLog()
		l.CountIn(budget, tp)
		ids := rapid.Map(rapid.IntRange(0, 9), func(n int) model.ProducerID { return model.ProducerID(n) })
		users := rapid.SampledFrom([]*model.Principal{nil, new(userNamed("ann")), new(userNamed("bob"))})
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				p := record.Producer{ID: ids.Draw(t, "id"), BaseSequence: model.Sequence(rapid.IntRange(0, 1).Draw(t, "sequence"))}
				l.append(batchOf(p, 1, false), Append{User: users.Draw(t, "user"), RecentLeaderChange: true})
			},
			"reserve": func(t *rapid.T) { l.Reserve(new(userNamed("ann")), ids.Draw(t, "id"), testNow) },
			"marker": func(t *rapid.T) {
				l.append(markerOf(ids.Draw(t, "id"), record.ControlAbort), Append{Origin: FromCoordinator})
			},
			"truncate": func(t *rapid.T) {
				l.batches = l.batches[:rapid.IntRange(0, len(l.batches)).Draw(t, "batches")]
				next := NewTable()
				for _, b := range l.batches {
					next.Apply(b, testNow)
				}
				l.PassBudgetTo(next)
				l.Table = next
			},
			"expire": func(*rapid.T) { l.Expire(testNow, 0) },
			"move": func(*rapid.T) {
				old := l.Table
				l.Table = old.Take()
				old.ReleaseAll()
			},
			"reopen": func(t *rapid.T) {
				l.ReleaseAll()
				var err error
				l.Table, err = DecodeSnapshot(l.Snapshot(), testNow)
				require.NoError(t, err)
				l.CountIn(budget, tp)
			},
			"": func(t *rapid.T) {
				owned := int64(len(budget.reserved))
				for _, p := range l.byID {
					if p.owner != nil {
						owned++
					}
				}
				total := int64(len(budget.reserved) + l.Len())
				if budget.total != total || budget.owned != owned || budget.unowned[tp.Topic] != total-owned {
					t.Fatalf("counted %d, %d with an owner; there are %d and %d", budget.total, budget.owned, total, owned)
				}
			},
		})
	})
}
