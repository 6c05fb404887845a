package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func wholeCluster() meta.Resource { return meta.Resource{Type: meta.BrokerResource} }

// newRackScenario returns a scenario with a broker in each of the racks, which have one letter each.
func newRackScenario(t *testing.T, racks string, prefer time.Duration) *scenario {
	t.Helper()
	st := &scenario{cluster: newCluster(t, 0), now: time.Unix(1000, 0)}
	for n, rack := range racks {
		r := register(model.NodeID(n), 1)
		r.Rack = string(rack)
		must[RegisteredBroker](st.cluster, r)
	}
	st.s = NewSupervisor(st.image, st.now, Timing{Session: time.Hour, Retry: retry, Prefer: prefer}, Local{})
	return st
}

func preferRacks(of meta.Resource, racks string) AlterConfigs {
	return AlterConfigs{Resources: []AlterResource{{Resource: of, Ops: []ConfigOp{set(settings.PreferredLeaderRacks, racks)}}}}
}

// settle carries out the commands of the next ten seconds, and returns how many there were.
func (st *scenario) settle() (commands int) {
	for range 10 {
		st.now = st.now.Add(preferPause)
		if at, ok := st.s.NextTick(); ok && !at.After(st.now) {
			st.s.Tick(st.now)
		}
		for _, command := range st.s.Effects().Commands {
			st.submit(command)
			commands++
		}
	}
	return commands
}

func (st *scenario) replicasOf(topic string) string {
	return fmt.Sprint(st.image.Topics.ByName(topic).Partitions[0].Replicas)
}

func TestReplicasInPreferredRacksComeFirst(t *testing.T) {
	st := newRackScenario(t, "abca", 0)
	st.submit(CreateTopics{Topics: []CreateTopic{
		assignedTo("default", 2, 1, 0), assignedTo("own", 2, 0, 1), assignedTo("none", 2, 1, 0), assignedTo("elsewhere", 2, 1),
	}})
	equal(t, st.settle(), 0)
	st.submit(preferRacks(topicResource("own"), "b, a"))
	st.submit(preferRacks(topicResource("none"), ""))
	st.submit(preferRacks(wholeCluster(), "a"))
	equal(t, st.settle(), 1)
	for topic, want := range map[string]string{"default": "[0 2 1]", "own": "[0 1 2]", "none": "[2 1 0]", "elsewhere": "[2 1]"} {
		equal(t, st.replicasOf(topic), want)
		equal(t, st.image.Topics.ByName(topic).Partitions[0].Leader, 2) // auto.leader.rebalance.enable is off
	}

	st.submit(AlterReassignments{Partitions: []Reassign{{Topic: "default", Replicas: []model.NodeID{1, 0, 2}}}})
	st.submit(AlterReassignments{Partitions: []Reassign{{Topic: "own", Replicas: []model.NodeID{2, 3, 1}}}})
	st.settle()
	equal(t, st.replicasOf("default"), "[0 1 2]")
	equal(t, st.replicasOf("own"), "[2 3 1 0]") // node 3 has not caught up yet
}

func TestANewPreferenceElectsWithoutTheUsualDelay(t *testing.T) {
	st := newRackScenario(t, "abc", time.Hour)
	st.submit(CreateTopics{Topics: []CreateTopic{assignedTo("t", 2, 1, 0), assignedTo("other", 2, 1, 0)}})
	st.submit(AlterReassignments{Partitions: []Reassign{{Topic: "other", Replicas: []model.NodeID{0, 1, 2}}}})
	st.submit(preferRacks(wholeCluster(), "a"))
	st.settle()
	p := st.image.Topics.ByName("t").Partitions[0]
	if p.Replicas[0] != 0 || !p.PreferFirst {
		t.Errorf("%+v", p)
	}
	equal(t, st.image.Topics.ByName("other").Partitions[0].Leader, 2) // it was in order, and waits as after a restart
}

func TestANewControllerOrdersWhatTheLastHasLeft(t *testing.T) {
	st := newRackScenario(t, "abc", 0)
	st.submit(CreateTopics{Topics: []CreateTopic{topicOf("t", 3*preferMax, 3)}})
	st.submit(preferRacks(wholeCluster(), "b"))
	st.s = NewSupervisor(st.image, st.now, st.s.timing, Local{})
	equal(t, st.settle(), 2)
	if slices.ContainsFunc(st.image.Topics.ByName("t").Partitions, func(p meta.Partition) bool { return p.Replicas[0] != 1 }) {
		t.Error("a partition is out of order")
	}
	if at, _ := st.s.NextTick(); at.Before(st.now.Add(time.Minute)) {
		t.Errorf("nothing is left to do, and the next tick is in %s", at.Sub(st.now))
	}
}

func TestABrokerThatChangesItsRackIsPreferred(t *testing.T) {
	st := newRackScenario(t, "bbc", 0)
	st.submit(CreateTopics{Topics: []CreateTopic{assignedTo("t", 2, 1, 0)}})
	st.submit(preferRacks(wholeCluster(), "a"))
	equal(t, st.settle(), 0)
	st.submit(FenceBroker{Node: 0, Epoch: st.epoch(0)})
	moved := register(0, 2)
	moved.Rack = "a"
	st.submit(moved)
	st.settle()
	equal(t, st.replicasOf("t"), "[0 2 1]")
}

func TestNewPartitionsAreLedFromThePreferredRacks(t *testing.T) {
	st := newRackScenario(t, "abcdabcd", 0)
	st.submit(preferRacks(wholeCluster(), "a"))
	own := topicOf("own", 8, 3)
	own.Configs = map[string]*string{settings.PreferredLeaderRacks: new("b,d")}
	st.submit(CreateTopics{Topics: []CreateTopic{topicOf("default", 4, 3), own}})
	st.submit(CreatePartitions{Topics: []GrowTopic{{Name: "default", Count: 8}}})
	for topic, want := range map[string]string{"default": "map[0:4 4:4]", "own": "map[1:2 3:2 5:2 7:2]"} {
		led := make(map[model.NodeID]int)
		for _, p := range st.image.Topics.ByName(topic).Partitions {
			led[p.Leader]++
			if !p.NeedsTwoRacks(st.image.Brokers, 2) {
				t.Errorf("%s is not in three racks: %v", topic, p.Replicas)
			}
		}
		equal(t, fmt.Sprint(led), want)
	}
}

func TestWhereLeaderRacksCannotBeSet(t *testing.T) {
	try := func(c *cluster, of meta.Resource, racks string) *wire.Error {
		return must[AlterConfigsResult](c, preferRacks(of, racks)).Resources[0].Err
	}
	c := newCluster(t, 1)
	fails(t, try(c, meta.Resource{Type: meta.BrokerResource, Name: "0"}, "a"), kerr.InvalidRequest, "name no broker")
	fails(t, try(c, wholeCluster(), "a,,b"), kerr.InvalidRequest, "missing")
	succeeds(t, try(c, wholeCluster(), "a rack that is yet to come"))
}
