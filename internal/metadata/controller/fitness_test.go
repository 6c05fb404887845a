package controller

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

const beatInterval = 400 * time.Millisecond

// fitnessScenario has four brokers that send heartbeats with their reports, and answer in elections. Node 3 is the controller.
type fitnessScenario struct {
	*scenario
	said map[model.NodeID]Fitness
	// stuckAt has the index beyond which a broker applies nothing, and ends the log end with which it answers.
	stuckAt map[model.NodeID]uint64
	ends    map[model.NodeID]model.Offset
	// leaseless lists the brokers that hold no lease.
	leaseless []model.NodeID
	told      map[model.NodeID]HeartbeatAnswer
}

func newFitnessScenario(t *testing.T, topics ...string) *fitnessScenario {
	t.Helper()
	st := &fitnessScenario{
		scenario: newScenario(t, 4, topics...), said: map[model.NodeID]Fitness{}, stuckAt: map[model.NodeID]uint64{},
		ends: map[model.NodeID]model.Offset{}, told: map[model.NodeID]HeartbeatAnswer{},
	}
	st.failOver()
	st.run(time.Second)
	return st
}

func (st *fitnessScenario) failOver() {
	st.s = NewSupervisor(st.image, st.now, Timing{Session: session, Retry: retry, Prefer: time.Minute}, Local{Node: 3})
}

func (st *fitnessScenario) run(d time.Duration) {
	for end := st.now.Add(d); st.now.Before(end); st.now = st.now.Add(beatInterval) {
		for node := range model.NodeID(4) {
			report := st.said[node]
			report.Stale = st.told[node].Verdict != nil && st.told[node].Verdict.Stale
			h := Heartbeat{Node: node, BrokerEpoch: st.epoch(node), Applied: st.image.Index, Fitness: &report}
			h.First = slices.Contains(st.leaseless, node)
			if index, stuck := st.stuckAt[node]; stuck {
				h.Applied = index
			}
			st.told[node] = st.s.Heartbeat(st.now, st.now, h)
			st.settle()
		}
		st.s.Tick(st.now)
		st.settle()
	}
}

// settle carries out effects until there are none.
func (st *fitnessScenario) settle() {
	for e := st.s.Effects(); len(e.Commands)+len(e.Questions) > 0; e = st.s.Effects() {
		for _, c := range e.Commands {
			st.submit(c)
		}
		for _, q := range e.Questions {
			a := Answer{Node: q.Node, BrokerEpoch: q.BrokerEpoch}
			for _, item := range q.Items {
				closed := slices.Contains(st.said[q.Node].Replicas, UnfitReplica{PartitionRef{item.Topic, item.Partition}, Stuck})
				if _, stuck := st.stuckAt[q.Node]; !stuck && !closed {
					a.Items = append(a.Items, AnswerItem{Topic: item.Topic, LeaderEpoch: item.LeaderEpoch, LogEnd: st.ends[q.Node]})
				}
			}
			st.s.Answer(st.now, a)
		}
	}
}

func (st *fitnessScenario) replica(topic string, grade Grade) Fitness {
	return Fitness{Replicas: []UnfitReplica{{PartitionRef{Topic: st.image.Topics.ByName(topic).ID}, grade}}}
}

func (st *fitnessScenario) leaderEpoch(topic string) model.LeaderEpoch {
	return st.image.Topics.ByName(topic).Partitions[0].LeaderEpoch
}

// settlesOn checks that a topic has a leader within 5 s, and then keeps it without any further election.
func (st *fitnessScenario) settlesOn(topic string, leader model.NodeID) {
	st.t.Helper()
	st.run(4 * time.Second)
	st.wantLeader(topic, leader)
	epoch := st.leaderEpoch(topic)
	st.run(3 * time.Minute)
	st.failOver()
	st.run(3 * time.Minute)
	if got := st.leaderEpoch(topic); got != epoch {
		st.t.Errorf("the leader epoch of %s went from %d to %d", topic, epoch, got)
	}
}

// Goal: for every combination of three replicas' grades, one of the best leads, unless too few can answer in an election.
func TestOneOfTheBestReplicasLeads(t *testing.T) {
	grades := []Grade{Fit, Unreadable, Unwritable, Stuck}
	for i := range len(grades) * len(grades) * len(grades) {
		each := []Grade{grades[i%4], grades[i/4%4], grades[i/16]}
		st := newFitnessScenario(t, "a 0 1 2", "b 0 1 2")
		for node := model.NodeID(2); node >= 0; node-- {
			if each[node] != Fit {
				st.said[node] = st.replica("a", each[node])
			}
			st.run(beatInterval)
		}
		want := model.NodeID(slices.Index(each, slices.Min(each)))
		if slices.Sorted(slices.Values(each))[1] == Stuck {
			want = 0
		}
		st.run(4 * time.Second)
		if got := st.image.Topics.ByName("a").Partitions[0]; got.Leader != want || got.LeaderEpoch > 2 || st.leaderEpoch("b") != 0 {
			t.Errorf("with the grades %d: %+v, want leader %d", each, got, want)
		}
	}
}

func TestAFullBrokerLeadsOnlyWhatNobodyElseCanUntilItRecovers(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1 2", "pair 0 1", "alone 0")
	st.said[0] = Fitness{Grade: Unwritable}
	st.run(time.Second)
	st.wantLeader("pair", 1)
	_, result, err := PreferLeaders{Partitions: []PartitionName{{"a", 0}}}.Decide(st.image, st.env())
	require.NoError(t, err)
	fails(t, result.(LeadersPreferred).Partitions[0].Err, kerr.PreferredLeaderNotAvailable, "cannot append")
	st.submit(CreateTopics{Topics: []CreateTopic{topicOf("single", 8, 1), topicOf("all", 8, 4)}})
	for _, name := range []string{"single", "all"} {
		for _, p := range st.image.Topics.ByName(name).Partitions {
			if p.Leader == 0 {
				t.Errorf("%s has %+v", name, p)
			}
		}
	}
	st.run(5 * time.Minute)
	st.wantLeader("a", 1)
	if st.leaderEpoch("alone") != 0 || st.leaderEpoch("a") != 2 {
		t.Errorf("epochs %d and %d", st.leaderEpoch("alone"), st.leaderEpoch("a"))
	}
	delete(st.said, 0)
	st.settlesOn("a", 0)
	if st.s.Verdicts() != nil {
		t.Errorf("%+v", st.s.Verdicts())
	}
}

func TestEquallyBadBrokersKeepTheirLeaders(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1 2")
	st.failOver()
	for node := range model.NodeID(4) {
		st.said[node] = Fitness{Grade: Unwritable}
	}
	st.settlesOn("a", 0)
	if got := st.s.NoSuccessors(); len(got) != 4 || st.leaderEpoch("a") != 0 {
		t.Errorf("the quorum may go to others than %v, or the leader has changed", got)
	}
}

func TestALeaderThatStopsHandsOverToAWorseReplica(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1")
	st.said[1] = Fitness{Grade: Slow}
	st.run(time.Second)
	st.submit(LeaveBroker{Node: 0, Epoch: st.epoch(0)})
	st.settlesOn("a", 1)
}

// Some faults show only while a replica leads.
func TestAReplicaThatKeepsFailingReturnsEverLater(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1 2")
	for range 100 {
		delete(st.said, 0)
		if st.image.Topics.ByName("a").Partitions[0].Leader == 0 {
			st.said[0] = st.replica("a", Stuck)
		}
		st.run(time.Second)
	}
	if elections := st.leaderEpoch("a") / 2; elections < 4 || elections > 14 {
		t.Errorf("%d elections", elections)
	}
}

func TestALeaderThatItsFollowersCannotReachIsReplaced(t *testing.T) {
	// Each cut "1>0" is a node and the one that it cannot reach.
	f := func(replicas, cuts string, want model.NodeID) {
		t.Helper()
		st := newFitnessScenario(t, "a "+replicas)
		st.ends[0] = 9 // which nobody can copy
		for cut := range strings.FieldsSeq(cuts) {
			from, to := model.NodeID(cut[0]-'0'), model.NodeID(cut[2]-'0')
			st.said[from] = Fitness{Unreached: append(st.said[from].Unreached, to)}
		}
		st.run(4 * time.Second)
		if want == 0 && st.leaderEpoch("a") != 0 {
			t.Errorf("with %s it was deposed", cuts)
		}
		st.settlesOn("a", want)
		clear(st.said)
		clear(st.ends)
		st.run(2 * time.Minute)
		st.wantLeader("a", 0)
		if st.s.Verdicts() != nil || st.told[0].CheckPeers {
			t.Errorf("%+v, %+v", st.s.Verdicts(), st.told[0])
		}
	}
	f("0 1 2", "1>0 2>0", 1)
	f("0 1 2", "1>0 2>0 0>1 0>2", 1)
	f("0 1 2", "1>0 1>2 0>1 2>1", 0)
	f("0 1 2", "1>0 3>0", 0)
	f("0 1 2", "0>1 0>2", 0)
	f("0 1", "1>0", 1)
	f("0 1", "1>0 0>1", 0)
	f("0", "1>0 2>0 3>0", 0)
}

func TestALeaderDropsItsLastFollowersOnlyIfTheyCannotReplaceIt(t *testing.T) {
	f := func(replicas string, said map[model.NodeID]Fitness, wantLeader model.NodeID, wantInSync int) {
		t.Helper()
		st := newFitnessScenario(t, "a "+replicas)
		topic := st.image.Topics.ByName("a")
		shrink := AlterISR{Node: 0, BrokerEpoch: st.epoch(0), Changes: []ISRChange{
			{Topic: topic.ID, PartitionEpoch: topic.Partitions[0].PartitionEpoch, ISR: []ISRMember{{Node: 0}}},
		}}
		st.said[0] = Fitness{Silence: true}
		for i := range 12 {
			if i == 4 {
				st.said = said
			}
			st.run(beatInterval)
			st.submit(shrink)
		}
		if p := st.image.Topics.ByName("a").Partitions[0]; p.Leader != wantLeader || len(p.ISR) != wantInSync {
			t.Errorf("with %+v: %+v", said, p)
		}
	}
	silence, cut := Fitness{Silence: true}, Fitness{Unreached: []model.NodeID{0}}
	f("0 1 2", map[model.NodeID]Fitness{0: silence, 1: cut, 2: cut}, 1, 3)
	f("0 1 2", map[model.NodeID]Fitness{0: silence}, 0, 1) // the followers are slow
	f("0 1", map[model.NodeID]Fitness{0: {Silence: true, Unreached: []model.NodeID{1}}, 1: cut}, 0, 1)
}

func TestABrokerThatAppliesNoMetadataIsFenced(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1 2", "alone 0")
	st.stuckAt[0] = st.image.Index
	st.run(time.Minute)
	st.wantLeader("a", 0) // it has missed nothing
	st.submit(CreateTopics{Topics: []CreateTopic{topicOf("new", 1, 1)}})
	st.settlesOn("a", 1)
	if _, stale := st.s.FencedAsStuck(st.now); !slices.Equal(stale, []model.NodeID{0}) || !st.told[0].Hung {
		t.Errorf("%v are stale, and it is told %+v", stale, st.told[0])
	}
	clear(st.stuckAt)
	st.run(2 * time.Minute)
	st.wantLeader("a", 0)
	st.wantLeader("alone", 0)
}

func TestABrokerThatGetsNoAnswersIsFenced(t *testing.T) {
	st := newFitnessScenario(t, "a 0 1 2")
	st.stuckAt[0], st.leaseless = st.image.Index, []model.NodeID{0, 1, 2, 3}
	st.run(time.Minute)
	st.wantLeader("a", 0) // it is the controller that is slow
	st.leaseless = []model.NodeID{0}
	st.settlesOn("a", 1)
}

func TestHarmlessDelaysOfMetadataFenceNobody(t *testing.T) {
	f := func(name string, replicas string, delay func(*fitnessScenario)) {
		t.Helper()
		st := newFitnessScenario(t, "a "+replicas)
		st.stuckAt[0] = st.image.Index
		st.topic("new", []model.NodeID{1})
		st.failOver()
		delay(st)
		if st.image.Brokers.ByID(0).Fenced || st.leaderEpoch("a") != 0 {
			t.Errorf("%s: it was deposed", name)
		}
	}
	f("a large image", "0 1 2", func(st *fitnessScenario) {
		for step := range uint64(60) {
			st.said[0] = Fitness{Applying: step + 1}
			st.run(time.Second)
		}
	})
	f("all are stuck", "0 1 2", func(st *fitnessScenario) {
		st.stuckAt[1], st.stuckAt[2], st.stuckAt[3] = st.stuckAt[0], st.stuckAt[0], st.stuckAt[0]
		st.run(time.Minute)
		st.stuckAt = map[model.NodeID]uint64{0: st.stuckAt[0]} // it is the last to finish
		st.run(time.Second)
	})
	f("a pause", "0 1 2", func(st *fitnessScenario) {
		st.run(beatInterval)
		st.now = st.now.Add(session / 2)
		st.run(beatInterval)
	})
	f("nobody else can lead", "0", func(st *fitnessScenario) { st.run(time.Minute) })
}

func TestAReportIsBoundedAndLeavesNothingOut(t *testing.T) {
	var f Fitness
	f.Add(PartitionRef{Partition: -1}, Stuck)
	for i := range model.Partition(3 * UnfitReplicasMax) {
		f.Add(PartitionRef{Partition: i}, Unwritable)
	}
	if f.Grade != Unwritable || len(f.Replicas) != 1 {
		t.Errorf("grade %d, and %d replicas", f.Grade, len(f.Replicas))
	}
}
