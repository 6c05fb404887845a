package nodetest_test

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/topics"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestATopicsPoliciesAreListed(t *testing.T) {
	b, ctx := brokertest.Start(t, t.TempDir(), "auto.create.topics.enable=true"), brokertest.Context(t)
	b.Client().CreateTopic("a1", 2, 1)
	cluster, err := client.New(client.Options{Servers: []string{b.Addr}})
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	require.NoError(t, policies.Resources(cluster.Seed()).Replace(ctx, "a", map[string]string{"partitions.max": "1"}))
	routes := topics.Routes()
	route := routes[slices.IndexFunc(routes, func(r endpoint.Route) bool { return r.Path == "topics/policies" })]
	for topic, want := range map[string]string{
		"a1": `"partitions":2,"partitions_max":null,"violations":[{"topic":"a1"`, "a2": `"violations":[]`, "b": `"policies":[]`,
	} {
		var got []byte
		send := func(answer any) (err error) { got, err = json.Marshal(answer); return err }
		require.NoError(t, route.Serve(ctx, endpoint.Call{Cluster: cluster, Query: url.Values{"topic": {topic}}}, nil, send))
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: %s", topic, got)
		}
	}
	if b.Image().Topics.Len() != 1 {
		t.Error("looking has created a topic")
	}
}
