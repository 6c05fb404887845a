package controller

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// declaredFile returns what a node declares whose file has these lines.
func declaredFile(lines ...string) map[string]string {
	given := make(map[string]string)
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		given[name] = value
	}
	return settings.Declare(given)
}

func ownFile(lines ...string) meta.ClusterSettings {
	return meta.NewClusterSettings(0, declaredFile(lines...))
}

// declare has a node declare a file. That has the scenario's session timeout, unless the lines give another.
func (st *scenario) declare(node model.NodeID, lines ...string) {
	st.t.Helper()
	file := declaredFile(append([]string{"broker.session.timeout.ms=10000"}, lines...)...)
	st.submit(DeclareSettings{Node: node, Epoch: st.epoch(node), Settings: file})
}

func TestOnlyTheRegisteredRunDeclaresSettings(t *testing.T) {
	st := newScenario(t, 1)
	command := DeclareSettings{Node: 0, Epoch: st.epoch(0) - 1, Settings: declaredFile()}
	_, err := st.do(command)
	fails(t, err, kerr.StaleBrokerEpoch, "node 0")
	command.Epoch++
	st.submit(command)
	if records, _, err := command.Decide(st.image, st.env()); len(records) > 0 || err != nil {
		t.Errorf("the same settings once more: %v, %v", records, err)
	}
}

func TestANewTopicGetsTheBrokersDefaults(t *testing.T) {
	st := newScenario(t, 2)
	create := func() CreatedTopic {
		_, result, err := CreateTopics{Topics: []CreateTopic{topicOf("t", -1, -1)}}.Decide(st.image, st.env())
		require.NoError(t, err)
		return result.(CreateTopicsResult).Topics[0]
	}
	st.declare(0, "num.partitions=7")
	if got := create(); got.Partitions != 7 || got.ReplicationFactor != 2 {
		t.Errorf("%+v", got)
	}
	st.declare(0, "default.replication.factor=3")
	fails(t, create().Err, kerr.InvalidReplicationFactor, "only 2 broker(s) are registered. That factor is the cluster's default.replication.factor.")
}

func TestABrokerIsFencedByItsOwnSessionTimeout(t *testing.T) {
	f := func(prepare func(*scenario), told, want time.Duration) {
		t.Helper()
		st := newScenario(t, 2, "a 0 1")
		prepare(st)
		st.now = st.now.Add(time.Millisecond)
		st.s.Heartbeat(st.now, st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0), Applied: st.image.Index, Session: told})
		st.expectWithin(want-1, "", 1)
		st.expectWithin(1, "fence 0", 1)
	}
	f(func(*scenario) {}, 3*session, 3*session)
	f(func(*scenario) {}, session/2, session) // only the controller's file has the setting, as in Kafka
	f(func(st *scenario) { st.declare(0, "broker.session.timeout.ms=5000"); st.declare(1) }, session/2, session/2)

	// A new controller knows the timeout before the broker's first heartbeat.
	st := newScenario(t, 2, "a 0 1")
	st.declare(0, "broker.session.timeout.ms=30000")
	st.s = NewSupervisor(st.image, st.now, Timing{Session: session, First: session / 2, Retry: retry}, Local{})
	st.expectWithin(3*session-1, "", 1)
	st.expectWithin(1, "fence 0", 1)
}

func TestPreferredElectionsFollowTheBrokersSettings(t *testing.T) {
	st := newScenario(t, 1)
	st.declare(0, "leader.imbalance.check.interval.seconds=2")
	if at, _ := st.s.NextTick(); at.Sub(st.now) != 2*time.Second {
		t.Errorf("the next check is after %s", at.Sub(st.now))
	}
	st.declare(0, "auto.leader.rebalance.enable=false")
	if !st.s.preferAt.IsZero() || st.s.timing.Prefer != 0 {
		t.Errorf("a check is due at %s", st.s.preferAt)
	}
}

func TestInternalTopicsGrowWithTheCluster(t *testing.T) {
	f := func(prepare func(*scenario), want ...model.NodeID) {
		t.Helper()
		st := newScenario(t, 4, "__consumer_offsets 1", "orders 1")
		prepare(st)
		for _, command := range st.s.Effects().Commands {
			st.submit(command)
		}
		if got := st.partition("__consumer_offsets", 0).Replicas; !slices.Equal(got, want) || len(st.partition("orders", 0).Replicas) != 1 {
			t.Errorf("the replicas are %v, want %v", got, want)
		}
	}
	f(func(*scenario) {}, 1) // the brokers' settings are not known
	f(func(st *scenario) { st.declare(0) }, 1, 0, 2)
	f(func(st *scenario) { st.declare(0, "offsets.topic.replication.factor=1") }, 1)
	f(func(st *scenario) { st.declare(0, "offsets.topic.replication.factor=5") }, 1, 0, 2, 3)
	f(func(st *scenario) {
		st.fences(2)
		st.alter(meta.Resource{Type: meta.BrokerResource, Name: "0"}, set(settings.CordonedLogDirs, "*"))
		st.declare(0)
	}, 1, 3)
}
