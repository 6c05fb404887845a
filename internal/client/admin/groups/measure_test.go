package groups_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The tests of cli/group and console/groups cover the rest of this package.

// Apache Kafka reports only offsets, so the client computes the lag itself.
func TestLagBySubtractionLeavesOutDeletedRecords(t *testing.T) {
	b, ctx := brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	cluster, err := client.Open(ctx, client.Options{Servers: []string{b.Addr}})
	require.NoError(t, err)
	defer cluster.Close()
	_, creating := cluster.CreateTopic(ctx, 1, 1, nil, "t")
	producing := b.Client(kgo.DefaultProduceTopic("t")).ProduceSync(ctx, new(kgo.Record), new(kgo.Record), new(kgo.Record)).FirstErr()
	_, deleting := cluster.DeleteRecords(ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
	require.NoError(t, errors.Join(creating, producing, deleting))
	plain := insight.Lag{{Topic: "t"}}
	groups.ComputeLag(groups.Client{Cluster: cluster, Timeout: time.Minute}, ctx, []insight.Lag{plain})
	if records, age := plain.Total().Format(); records != "2" || age != "-" {
		t.Errorf("the lag is %s, %s", records, age)
	}
}

// Apache Kafka does not report the changelog either, so the client applies the rule to what the members are assigned.
func TestAnAssignedChangelogIsNoLag(t *testing.T) {
	b, ctx := brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	cluster, err := client.Open(ctx, client.Options{Servers: []string{b.Addr}})
	require.NoError(t, err)
	defer cluster.Close()
	assigned := map[string][]int32{"input": {0}}
	for topic, policy := range map[string]string{"changelog": "compact,delete", "db-changelog": "delete"} {
		_, err := cluster.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": &policy}, topic)
		require.NoError(t, errors.Join(err, b.Client().ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("k")}).FirstErr()))
		assigned[topic] = []int32{0}
	}
	g := &groups.Summary{Group: "g", Lag: insight.Lag{{Topic: "input", Records: new(int64)}}}
	members := []groups.Member{{Assigned: assigned}}
	e := groups.Client{Cluster: cluster, Timeout: time.Minute}.Explain(ctx, g, members)
	if *g.Records != 1 || g.Uncommitted != 1 || !strings.HasSuffix(e.ChangelogNote, ": changelog (records: 1).") {
		t.Errorf("the lag is %d, with %+v and %+v", *g.Records, g.LagCauses, e)
	}
}
