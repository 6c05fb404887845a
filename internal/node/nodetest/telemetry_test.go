package nodetest_test

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// subscribe replaces the settings of a subscription, given as name=value. Without any, it is deleted.
func subscribe(t *testing.T, raw *brokertest.Raw, settings ...string) {
	t.Helper()
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "watched"}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	resp := raw.Ask(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}).(*kmsg.AlterConfigsResponse)
	require.NoError(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

func TestPushedMetricsAreShownWhileThereIsASubscription(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "admin.addr=127.0.0.1:0", "auto.create.topics.enable=true")
	raw, admin := b.Raw(t), strings.TrimSuffix(b.ConsoleURL(), "/")
	listed := func() bool {
		return slices.ContainsFunc(raw.Ask(kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys,
			func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.PushTelemetry.Int16() })
	}
	require.Equal(t, listed(), false)
	subscribe(t, raw, "metrics=*", "interval.ms=100", "match=client_software_name=kgo")
	require.Equal(t, listed(), true)

	client := b.Client(kgo.ClientID("shop"), kgo.AllowAutoTopicCreation(), kgo.UserMetricsFn(func() iter.Seq[kgo.Metric] {
		return slices.Values([]kgo.Metric{{Name: "app.orders", Type: kgo.MetricTypeSum, ValueInt: 7}})
	}))
	client.Send(&kgo.Record{Topic: "t"})
	shown := regexp.MustCompile(`\nchronik_client_counted_total\{[^}]*user="User:ANONYMOUS",client_id="shop",name="app.orders"\} 7\n`)
	require.Eventually(t, func() error {
		if !shown.MatchString(brokertest.Page(t, admin+"/metrics")) {
			return fmt.Errorf("no %s", shown)
		}
		return nil
	})

	subscribe(t, raw)
	require.Equal(t, listed(), false)
	resp := raw.Ask(kmsg.NewPtrGetTelemetrySubscriptionsRequest()).(*kmsg.GetTelemetrySubscriptionsResponse)
	if resp.ErrorCode != 0 || len(resp.RequestedMetrics) > 0 {
		t.Errorf("a client that has seen the API gets %+v", resp)
	}
	if changes := brokertest.Page(t, admin+"/debug/changes?format=text"); !strings.Contains(changes, "watched") {
		t.Errorf("the changes are %s", changes)
	}
}

func TestConnectionsAreListedWithDescribeOnTheCluster(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	raw := b.Raw(t)
	list := func(q nodeinfo.ConnectionQuery) *nodeinfo.Connections {
		q.Limit = 1
		return nodeinfo.ParseReport(raw.Ask(nodeinfo.Request{Connections: &q}.Encode()).(*kmsg.DescribeClusterResponse)).Connections
	}
	require.Equal(t, list(nodeinfo.ConnectionQuery{}), nil)

	b.grantOnly("x", grant{acl.Describe, acl.Cluster})
	c := list(nodeinfo.ConnectionQuery{User: "root", Sort: "requests"}).Listed[0]
	if c.User != "User:root" || c.Mechanism != "PLAIN" || c.Listener != "SASL_PLAINTEXT" || c.SoftwareName != "kgo" || c.ClientID == "" ||
		!c.Address.Addr().IsLoopback() || min(c.Requests, c.BytesIn, c.BytesOut, c.Since, c.Active) <= 0 {
		t.Errorf("%+v", c)
	}
}
