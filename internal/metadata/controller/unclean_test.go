package controller

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// requestUnclean requests unclean elections, as an operator does through the active controller.
func (st *scenario) requestUnclean(topics ...string) {
	st.t.Helper()
	var command ElectUncleanly
	for _, topic := range topics {
		command.Partitions = append(command.Partitions, PartitionName{Topic: topic})
	}
	var refs []PartitionRef
	for _, p := range must[UncleanlyElecting](st.cluster, command).Partitions {
		if p.Err != nil {
			st.t.Fatalf("%v", p.Err)
		}
		refs = append(refs, p.Of)
	}
	st.s.ElectUncleanly(st.now, refs)
}

func (st *scenario) fences(nodes ...model.NodeID) {
	st.t.Helper()
	for _, n := range nodes {
		st.submit(FenceBroker{Node: n, Epoch: st.epoch(n)})
	}
}

func (st *scenario) wantISR(topic string, want ...model.NodeID) {
	st.t.Helper()
	if p := st.partition(topic, 0); !slices.Equal(p.ISR, want) || len(p.Lost) > 0 {
		st.t.Errorf("%s: in sync %v, lost %v, want %v", topic, p.ISR, p.Lost, want)
	}
}

func TestOneOfThreeInSyncIsElectedWhenSomebodyAsks(t *testing.T) {
	st := newScenario(t, 4, "a 0 1 2 3")
	st.propose(0, st.change("a", 0, nodes(0, 1, 2), nil)) // 3 has fallen behind
	st.fences(0, 1)
	st.expect("ask 2: a/1")
	st.answers(2, "a 0 5")
	st.expect("")
	st.expectWithin(10*session, "", 2, 3)
	st.requestUnclean("a")
	before := st.s.Effects()
	if words := strings.Join(st.describe(before), " · "); words != "elect a=2 uncleanly" { // it has answered
		t.Fatalf("does %q", words)
	}
	st.submit(before.Commands[0])
	st.wantLeader("a", 2)
	st.wantISR("a", 2)
	want := []UncleanElection{{Topic: "a", Leader: 2, LeaderEpoch: 2, InSync: nodes(0, 1, 2), LogEnd: 5, Demanded: true}}
	if told := st.s.Effects().Unclean; !reflect.DeepEqual(told, want) {
		t.Errorf("told %+v, want %+v", told, want)
	}
	// A replica that was in sync is nobody special when it comes back.
	st.unfences(0)
	st.fences(2)
	st.expect("")
	if p := st.partition("a", 0); p.Leader != model.NoNode || !slices.Equal(p.ISR, nodes(2)) {
		t.Errorf("%+v", p)
	}
	// Alone it is elected at once, without being asked.
	st.unfences(2)
	st.expect("")
	st.wantLeader("a", 2)
}

func TestWhereACleanElectionIsPossibleItIsTheOnlyOne(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.fences(0)
	st.expect("ask 1: a/1 · ask 2: a/1")
	st.requestUnclean("a")
	st.answers(2, "a 0 5")
	if got := st.runFor(2*retry, 1, 2); strings.Contains(got, "elect") {
		t.Errorf("%q", got)
	}
	// And what was asked for then does not count for what happens later.
	st.fences(1)
	if got := st.runFor(2*retry, 2); strings.Contains(got, "elect") {
		t.Errorf("%q", got)
	}
	st.unfences(1)
	st.runEffects()
	st.answers(1, "a 0 9")
	st.expect("elect a=1")
	st.wantISR("a", 0, 1, 2)
	if told := st.s.Effects().Unclean; told != nil {
		t.Errorf("told %+v", told)
	}
}

func TestOthersAreElectedOnlyWhereNobodyInSyncIsThere(t *testing.T) {
	st := newScenario(t, 4, "a 0 1 2 3")
	st.propose(0, st.change("a", 0, nodes(0), nil))
	st.fences(0)
	st.requestUnclean("a")
	st.expect("ask 1: a/1 · ask 2: a/1 · ask 3: a/1")
	st.answers(1, "a 0 9")
	st.answers(2, "a 1 4")
	st.expect("") // 3 may have more
	st.answers(3, "a 1 4")
	st.expect("elect a=2 uncleanly") // the normal epoch first, then the log's end, then the order
	st.wantISR("a", 2)
}

func TestCandidatesThatDoNotAnswerAreNotWaitedForForEver(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.propose(0, st.change("a", 0, nodes(0), nil))
	st.fences(0)
	st.requestUnclean("a")
	st.expect("ask 1: a/1 · ask 2: a/1")
	st.answers(2, "a 0 1")
	if got := st.runFor(session-1, 1, 2); strings.Contains(got, "elect") { // a promise may hold node 1's answer back
		t.Errorf("before the end of a session: %s", got)
	}
	if got := st.runFor(1, 1, 2); !strings.Contains(got, "elect a=2 uncleanly") {
		t.Errorf("at the end of a session: %s", got)
	}
}

// All ISR members are lost, as after a power failure in a topic that acknowledges before fsync.
func TestLostReplicasAreElectedAsALastResort(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	for n := range model.NodeID(3) {
		r := register(n, 2)
		r.Directory = model.UUID{9, byte(n)}
		st.submit(r)
	}
	if p := st.partition("a", 0); len(p.Lost) != 3 {
		t.Fatalf("%+v", p)
	}
	st.runEffects()
	st.requestUnclean("a")
	st.expect("ask 0: a/1 · ask 1: a/1 · ask 2: a/1")
	st.answers(0, "a 0 5")
	st.answers(1, "a 0 7")
	st.answers(2, "a 0 6")
	st.expect("elect a=1 uncleanly")
	st.wantISR("a", 1)
}

func TestASettingAllowsUncleanElections(t *testing.T) {
	broker := meta.Resource{Type: meta.BrokerResource}
	const enable = "unclean.leader.election.enable"
	f := func(byDefault bool, alter func(*scenario), want string) {
		t.Helper()
		st := newScenario(t, 3, "a 0 1 2")
		timing := Timing{Session: session, Retry: retry, Unclean: 3 * retry}
		st.declare(0, enable+"="+strconv.FormatBool(byDefault))
		st.s = NewSupervisor(st.image, st.now, timing, Local{})
		st.fences(0, 1)
		st.expect("ask 2: a/1")
		st.answers(2, "a 0 5")
		old := st.image
		alter(st)
		st.s.Apply(meta.Diff(old, st.image), st.image, st.now)
		st.expectWithin(3*retry-1, "", 2)
		st.expectWithin(1, want, 2)
	}
	const elected = "elect a=2 uncleanly"
	f(false, func(*scenario) {}, "")
	f(false, func(st *scenario) { st.alter(topicResource("a"), set(enable, "true")) }, elected)
	f(false, func(st *scenario) { st.alter(broker, set(enable, "true")) }, elected)
	f(true, func(*scenario) {}, elected)
	f(true, func(st *scenario) { st.alter(topicResource("a"), set(enable, "false")) }, "")
	f(true, func(st *scenario) { st.alter(broker, set(enable, "false")) }, "")

	// Of the values for single nodes that of the typical broker counts, which is node 0 here.
	own, other := meta.Resource{Type: meta.BrokerResource, Name: "0"}, meta.Resource{Type: meta.BrokerResource, Name: "2"}
	f(false, func(st *scenario) { st.alter(own, set(enable, "true")) }, elected)
	f(false, func(st *scenario) { st.alter(other, set(enable, "true")) }, "")
	f(false, func(st *scenario) {
		st.alter(broker, set(enable, "true"))
		st.alter(own, set(enable, "false"))
	}, "")
}

// The conditions of an unclean election are checked again when it is decided: the setting may
// have been taken back since the candidates were asked.
func TestAnUncleanElectionIsDecidedByWhatIsTrueThen(t *testing.T) {
	f := func(name string, demanded bool, meanwhile func(*scenario), want model.NodeID) {
		t.Helper()
		st := newScenario(t, 4, "a 0 1 2 3")
		st.propose(0, st.change("a", 0, nodes(0, 1), nil))
		st.fences(0, 1)
		st.runEffects()
		e := Election{Topic: st.image.Topics.ByName("a").ID, LeaderEpoch: 1, Leader: 2, BrokerEpoch: st.epoch(2),
			Unclean: true, Demanded: demanded}
		st.declare(0, "unclean.leader.election.enable="+strconv.FormatBool(!demanded))
		meanwhile(st)
		st.submit(ElectLeaders{Elections: []Election{e}})
		if p := st.partition("a", 0); p.Leader != want {
			t.Errorf("%s: %+v, want leader %d", name, p, want)
		}
	}
	f("nothing", true, func(*scenario) {}, 2)
	f("nothing, and the setting allows it", false, func(*scenario) {}, 2)
	f("a member in sync is back", true, func(st *scenario) { st.unfences(1) }, model.NoNode)
	f("the candidate is gone", true, func(st *scenario) { st.fences(2) }, model.NoNode)
	f("another run of it", true, func(st *scenario) { st.submit(register(2, 2)) }, model.NoNode)
	f("the setting of the controller's node", false, func(st *scenario) {
		st.alter(meta.Resource{Type: meta.BrokerResource, Name: "0"}, set("unclean.leader.election.enable", "false"))
	}, model.NoNode)
	f("the setting", false, func(st *scenario) {
		st.alter(topicResource("a"), set("unclean.leader.election.enable", "false"))
	}, model.NoNode)
}

func TestUncleanElectionsThatAreNotHeld(t *testing.T) {
	st := newScenario(t, 2, "led 1 0", "gone 0", "waits 0 1")
	st.fences(0)
	st.propose(1, st.change("led", 0, nodes(1), nil))
	r := must[UncleanlyElecting](st.cluster, ElectUncleanly{Partitions: []PartitionName{
		{Topic: "none"}, {Topic: "led", Partition: 1}, {Topic: "led"}, {Topic: "gone"}, {Topic: "waits"}}}).Partitions
	fails(t, r[0].Err, kerr.UnknownTopicOrPartition, "none")
	fails(t, r[1].Err, kerr.UnknownTopicOrPartition, "1")
	fails(t, r[2].Err, kerr.ElectionNotNeeded, "not needed")
	fails(t, r[3].Err, kerr.EligibleLeadersNotAvailable, "[0]")
	if r[4].Err != nil || r[4].Of.Topic != st.image.Topics.ByName("waits").ID {
		t.Errorf("%+v", r[4])
	}
	all := must[UncleanlyElecting](st.cluster, ElectUncleanly{All: true}).Partitions
	if len(all) != 2 || all[0].Topic != "gone" || all[1].Topic != "waits" {
		t.Errorf("%+v", all)
	}
}

func (st *scenario) unfences(node model.NodeID) {
	st.t.Helper()
	st.submit(UnfenceBroker{Node: node, Epoch: st.epoch(node)})
}

func TestAnUncleanElectionLowersTheEndAtThePromotion(t *testing.T) {
	st := newScenario(t, 2, "a 0 1")
	id := st.image.Topics.ByName("a").ID
	promoted := model.MirroredLog{End: 20, Epochs: []model.EpochStart{{Epoch: 3}, {Epoch: 4, Start: 10}}}
	var err error
	st.image, _, err = st.image.Apply([]meta.Record{
		&meta.TopicMirrorRecord{Topic: id, Mirror: "m", Phase: model.MirrorPromoted}, &meta.MirroredLogRecord{Topic: id, Log: promoted},
	}, st.image.Index+1)
	require.NoError(t, err)
	st.propose(0, st.change("a", 0, nodes(0), nil))
	st.fences(0)
	st.requestUnclean("a")
	st.expect("ask 1: a/1")
	st.answers(1, "a 0 5")
	st.expect("elect a=1 uncleanly")
	if log := st.image.Topics.ByID(id).MirroredOf(0); log.End != 5 || len(log.Epochs) != 1 {
		t.Errorf("%+v", log)
	}
}
