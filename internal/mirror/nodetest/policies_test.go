package nodetest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAMirrorReportsPoliciesAndDeletesNothingForThem(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.from.CreateTopic("forever", 1, 1, "retention.ms=-1")
	require.NoError(t, policies.Resources(f.target.Client()).Replace(f.ctx, "*", map[string]string{
		"retention.ms.max": "2d", "partitions.max": "2", "segment.ms.min": "1h",
	}))
	f.mirror(model.MirrorSpec{})
	says := func(name, words string) bool {
		return slices.ContainsFunc(f.status().LeftOut, func(l loss.Entry) bool { return l.Name == name && strings.Contains(l.Reason, words) })
	}
	require.Until(t, "the topic is left out", func() bool { return says("forever", "retention.ms.max=") })

	_, err := f.from.Admin.UpdatePartitions(f.ctx, 3, "orders")
	require.NoError(t, err)
	_, err = f.from.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{
		{Name: "retention.ms", Value: new("-1")}, {Name: "segment.ms", Value: new("5")}, {Name: "segment.jitter.ms", Value: new("1")},
	}, "orders")
	require.NoError(t, err)
	require.Until(t, "the retention follows, and the rest is reported", func() bool {
		return settingOfTopic(f.target, "orders", "retention.ms") == "-1" && says("orders: retention.ms", "no record is lost") &&
			says("orders: segment.ms", "segment.ms.min=") && says("orders", "partitions.max=2")
	})
	require.Equal(t, settingOfTopic(f.target, "orders", "segment.ms"), "")
	require.Equal(t, settingOfTopic(f.target, "orders", "segment.jitter.ms"), "1")
	require.Equal(t, len(f.topic("orders").Partitions), 2)

	require.NoError(t, policies.Resources(f.target.Client()).Replace(f.ctx, "*", nil))
	require.Until(t, "all is copied", func() bool { return f.topic("forever") != nil && len(f.topic("orders").Partitions) == 3 })
}
