package controller

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/metadata/meta"
)

func subscription(name string) meta.Resource {
	return meta.Resource{Type: meta.SubscriptionResource, Name: name}
}

func TestInvalidSubscriptionsGetKafkasCodes(t *testing.T) {
	c := clusterWithTopic(t)
	fails(t, c.alter(subscription(""), set("metrics", "*")), kerr.InvalidRequest, "name")
	fails(t, c.alter(subscription("s"), set("metric", "*")), kerr.InvalidRequest, "did you mean metrics")
	fails(t, c.alter(subscription("s"), set("interval.ms", "99")), kerr.InvalidRequest, "100")
	fails(t, c.alter(subscription("s"), set("interval.ms", "soon")), kerr.InvalidConfig, "number")
	for _, match := range []string{"client_id", "client_id=", "client_id=a=b", "user=a", "client_id=(", "client_id=a)|(b"} {
		fails(t, c.alter(subscription("s"), set("match", match)), kerr.InvalidConfig, match)
	}
}

func TestSubscriptionsAreCountedAndBounded(t *testing.T) {
	c := clusterWithTopic(t)
	for i := range subscriptionsMax {
		if err := c.alter(subscription(strconv.Itoa(i)), set("metrics", "*")); err != nil {
			t.Fatal(err)
		}
	}
	fails(t, c.alter(subscription("more"), set("metrics", "*")), kerr.PolicyViolation, "delete one")
	full := c.image.Configs.Subscriptions()
	for name := range full.ByName {
		if err := c.replace(subscription(name)); err != nil {
			t.Fatal(err)
		}
	}
	if left := c.image.Configs.Subscriptions(); left != nil || full.Len() != subscriptionsMax {
		t.Errorf("%d are left, and the earlier image has %d", left.Len(), full.Len())
	}
}
