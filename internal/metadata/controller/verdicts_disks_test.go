package controller

import (
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
	"github.com/chronik/chronik/internal/testkit/require"
)

var (
	fineDisk = health.Report{Fresh: true}
	slowDisk = health.Report{State: health.Slow, Stalling: true, Fresh: true}
	hungDisk = health.Report{State: health.Hung, Stalling: true}
)

// newDiskScenario has three brokers. Node 2 is the controller, and it and node 1 have reported a fine disk.
func newDiskScenario(t *testing.T, topics ...string) *scenario {
	t.Helper()
	st := newScenario(t, 3, topics...)
	st.s = NewSupervisor(st.image, st.now, Timing{Session: time.Hour, Retry: retry, Prefer: time.Minute}, Local{Node: 2})
	st.reports(1, fineDisk, HeartbeatAnswer{})
	st.reports(2, fineDisk, HeartbeatAnswer{})
	return st
}

// reports sends a heartbeat with a disk's health, and checks the answer.
func (st *scenario) reports(node model.NodeID, disk health.Report, want HeartbeatAnswer) {
	st.t.Helper()
	want.Known = true
	h := Heartbeat{Node: node, BrokerEpoch: st.epoch(node), Applied: st.image.Index, Disk: &disk}
	got := st.s.Heartbeat(st.now, st.now, h)
	if want.Yield {
		want.MustApply = got.MustApply // see TestADeposedBrokerAnswersNoReadsUntilItKnows
	}
	if got != want {
		st.t.Errorf("node %d is told %+v, want %+v", node, got, want)
	}
}

func TestASlowBrokerYieldsUntilItHasRecovered(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2", "b 1 0 2", "alone 0")
	st.reports(0, slowDisk, HeartbeatAnswer{Yield: true})
	st.reports(0, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("yield 0")
	st.expect("ask 0: a/1 · ask 1: a/1 · ask 2: a/1")
	st.answers(0, "a 0 9")
	st.answers(1, "a 0 8")
	st.answers(2, "a 0 8")
	st.expect("elect a=1")
	st.wantLeader("alone", 0)
	st.expectWithin(10*time.Minute, "") // no preferred leader election
	st.reports(0, health.Report{State: health.Slow, Fresh: true}, HeartbeatAnswer{Yield: true})
	st.expect("")

	st.reports(0, fineDisk, HeartbeatAnswer{})
	st.reports(0, fineDisk, HeartbeatAnswer{})
	if got := st.s.Effects().Commands; !reflect.DeepEqual(got, []Command{PreferLeaders{Partitions: []PartitionName{{"a", 0}}}}) {
		t.Errorf("after the recovery: %+v", got)
	}
}

func TestNobodyYieldsWhileAllAreSlow(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2", "b 1 2 0", "c 2 0 1")
	for _, disk := range []health.Report{{Stalling: true, Worsening: true, Fresh: true}, slowDisk, slowDisk} {
		for node := range model.NodeID(3) {
			st.reports(node, disk, HeartbeatAnswer{Compare: true})
		}
	}
	st.reports(2, fineDisk, HeartbeatAnswer{Compare: true})
	st.reports(0, slowDisk, HeartbeatAnswer{Compare: true})
	st.expect("")
}

// A node of release 0.4 reports nothing. It is neither judged, nor compared with.
func TestBrokersWithoutReportsDoNotCount(t *testing.T) {
	st := newScenario(t, 3, "a 1 0 2")
	st.heartbeat(0)
	st.heartbeat(2)
	st.reports(1, slowDisk, HeartbeatAnswer{Compare: true})
	st.expect("")
	st.reports(2, fineDisk, HeartbeatAnswer{Compare: true})
	st.reports(1, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("yield 1")
	if got := st.heartbeat(0); got != (HeartbeatAnswer{Known: true}) {
		t.Errorf("the older node is told %+v", got)
	}
}

func TestANewControllerLearnsWhoYields(t *testing.T) {
	st := newScenario(t, 3, "a 1 0 2")
	st.s.Heartbeat(st.now, st.now, Heartbeat{Node: 1, BrokerEpoch: st.epoch(1), Disk: &slowDisk, Yielding: true})
	st.expect("") // the others may be no better
	st.reports(0, fineDisk, HeartbeatAnswer{})
	st.reports(2, fineDisk, HeartbeatAnswer{})
	st.reports(1, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("yield 1")
}

func TestASlowControllerHandsOverBeforeItWrites(t *testing.T) {
	st := newDiskScenario(t, "a 2 0 1")
	st.reports(0, fineDisk, HeartbeatAnswer{})
	st.reports(2, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("")
	st.now = st.now.Add(handOverWait)
	st.reports(2, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("yield 2")
}

func TestYieldingIsRepeatedEverMoreRarely(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	var at []int
	for second := range 200 {
		st.reports(0, slowDisk, HeartbeatAnswer{Yield: true})
		if len(st.s.Effects().Commands) > 0 {
			at = append(at, second)
		}
		st.now = st.now.Add(time.Second)
	}
	if !slices.Equal(at, []int{0, 1, 3, 7, 15, 31, 63, 123, 183}) {
		t.Errorf("in the seconds %v", at)
	}
}

func TestASlowBrokerKeepsWhatOnlyWorseOnesCouldLead(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	st.reports(0, slowDisk, HeartbeatAnswer{Yield: true})
	st.reports(1, hungDisk, HeartbeatAnswer{Yield: true, Hung: true, Fenced: true})
	st.s.Heartbeat(st.now, st.now, Heartbeat{Node: 2, BrokerEpoch: st.epoch(2), Disk: &fineDisk, Fitness: &Fitness{Grade: Unwritable}})
	st.s.Effects()
	st.now = st.now.Add(yieldPauseMax)
	st.reports(0, slowDisk, HeartbeatAnswer{Yield: true})
	st.expect("")
}

func TestAHungBrokerIsFencedWhileItHangs(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	st.reports(0, hungDisk, HeartbeatAnswer{Yield: true, Hung: true, Fenced: true})
	st.expect("fence 0")
	st.expect("ask 1: a/1 · ask 2: a/1")
	st.reports(0, hungDisk, HeartbeatAnswer{Yield: true, Hung: true, Fenced: true})
	st.expect("")
	hung, _ := st.s.FencedAsStuck(st.now)
	if silent, _ := st.s.FencedAsStuck(st.now.Add(2 * time.Hour)); !slices.Equal(hung, []model.NodeID{0}) || len(silent) > 0 {
		t.Errorf("%v hang, and %v after their sessions", hung, silent)
	}
	st.reports(0, slowDisk, HeartbeatAnswer{Yield: true, Fenced: true})
	st.expect("unfence 0")
}

func TestABrokerThatWasFencedBeforeItsReportIsComparedWhileItRuns(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	st.reports(1, health.Report{}, HeartbeatAnswer{})
	st.reports(2, health.Report{}, HeartbeatAnswer{})
	st.fences(0)
	st.reports(0, hungDisk, HeartbeatAnswer{Fenced: true, Compare: true})
	st.now = st.now.Add(2 * time.Hour)
	st.reports(1, fineDisk, HeartbeatAnswer{})
}

// A controller whose disk hangs does not know its successor, and may be fenced as silent before it has found it.
func TestAHungBrokerThatWasFencedBeforeItsReportGetsItsPartitionsBack(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	st.fences(0)
	st.expect("ask 1: a/1 · ask 2: a/1")
	st.answers(1, "a 0 8")
	st.answers(2, "a 0 8")
	st.expect("elect a=1")
	st.reports(0, hungDisk, HeartbeatAnswer{Yield: true, Hung: true, Fenced: true})
	st.reports(0, fineDisk, HeartbeatAnswer{Fenced: true})
	st.expect("unfence 0")
	st.reports(0, fineDisk, HeartbeatAnswer{})
	if got := st.s.Effects().Commands; !reflect.DeepEqual(got, []Command{PreferLeaders{Partitions: []PartitionName{{"a", 0}}}}) {
		t.Errorf("after the recovery: %+v", got)
	}
}

func TestAHungBrokerThatLeadsAloneIsFencedOnlyOnceItIsStale(t *testing.T) {
	st := newDiskScenario(t, "alone 0")
	st.reports(0, hungDisk, HeartbeatAnswer{Yield: true})
	st.now = st.now.Add(time.Minute)
	st.reports(0, hungDisk, HeartbeatAnswer{Yield: true})
	st.expect("")
	stale := Heartbeat{Node: 0, BrokerEpoch: st.epoch(0), Applied: st.image.Index, Disk: &hungDisk}
	st.submit(CreateTopics{Topics: []CreateTopic{topicOf("new", 1, 1)}})
	st.s.Heartbeat(st.now, st.now, stale)
	st.s.Effects()
	st.now = st.now.Add(staleAfterHung)
	st.s.Heartbeat(st.now, st.now, stale)
	st.expect("fence 0")
}

func TestCommandsAvoidAYieldingBroker(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	env := st.env()
	env.Verdicts = Verdicts{0: {Grade: Slow}}
	records, _, err := CreateTopics{Topics: []CreateTopic{topicOf("new", 6, 3)}}.Decide(st.image, env)
	require.NoError(t, err)
	image, err := st.image.After(records, st.image.Index+1)
	require.NoError(t, err)
	for _, p := range image.Topics.ByName("new").Partitions {
		if p.Leader == 0 || !slices.Contains(p.ISR, 0) {
			t.Errorf("%+v", p)
		}
	}
	i := slices.IndexFunc(image.Topics.ByName("new").Partitions, func(p meta.Partition) bool { return p.Replicas[0] == 0 })
	records, result, err := PreferLeaders{Partitions: []PartitionName{{"new", model.Partition(i)}}}.Decide(image, env)
	require.NoError(t, err)
	fails(t, result.(LeadersPreferred).Partitions[0].Err, kerr.PreferredLeaderNotAvailable, "has a slow disk")
	if len(records) > 0 {
		t.Errorf("%+v", records)
	}
}

func TestADeposedBrokerAnswersNoReadsUntilItKnows(t *testing.T) {
	st := newDiskScenario(t, "a 0 1 2")
	before := st.image.Index
	told := func(applied, want uint64) {
		t.Helper()
		h := Heartbeat{Node: 0, BrokerEpoch: st.epoch(0), Applied: applied, Disk: &slowDisk}
		if got := st.s.Heartbeat(st.now, st.now, h).MustApply; got != want {
			t.Errorf("at index %d it must apply %d, want %d", applied, got, want)
		}
	}
	told(before, math.MaxUint64)
	told(before, math.MaxUint64)
	st.expect("yield 0")
	deposed := st.image.Index
	told(before, deposed)
	st.fences(1)
	told(before, deposed) // later changes do not keep it waiting
	told(deposed, 0)
}
