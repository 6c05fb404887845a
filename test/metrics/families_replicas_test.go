package metrics

import (
	"maps"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/metrics/metricstest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAlarmsAreCountedByKind(t *testing.T) {
	s := metricstest.Sources(t)
	s.Alarms = func() []nodeinfo.Alarm {
		return []nodeinfo.Alarm{{Kind: nodeinfo.DamagedReplica}, {Kind: nodeinfo.SlowDisk}, {Kind: nodeinfo.DamagedReplica}}
	}
	got, want := map[string]float64{}, map[string]float64{}
	for _, m := range parse(t, metricstest.New(t, s))["chronik_storage_alarms"].GetMetric() {
		got[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
	}
	for _, kind := range nodeinfo.AlarmKinds() {
		want[string(kind)] = 0
	}
	want["damaged_replica"], want["slow_disk"] = 2, 1
	if !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestLostReplicasAreCounted(t *testing.T) {
	lost, _, err := metricstest.Image(t).Apply([]meta.Record{
		&meta.PartitionChangeRecord{Topic: model.TopicID{1}, Index: 1, SetLost: true, Lost: []model.NodeID{1, 3}},
	}, 43)
	require.NoError(t, err)
	s := metricstest.Sources(t)
	s.Image = func() *meta.Image { return lost }
	if n := parse(t, metricstest.New(t, s))["chronik_cluster_lost_replicas"].GetMetric()[0].GetGauge().GetValue(); n != 2 {
		t.Errorf("got %v", n)
	}
}
