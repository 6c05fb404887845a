package nodetest_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// A group's settings are checked against the broker's, outlast a restart, and are listed.
func TestGroupsHaveSettingsOfTheirOwn(t *testing.T) {
	t.Parallel()
	const (
		ofGroup   = kmsg.ConfigResourceTypeGroupConfig
		session   = "consumer.session.timeout.ms"
		heartbeat = "consumer.heartbeat.interval.ms"
	)
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "group.consumer.min.session.timeout.ms=6000")
	set := func(name, value, refusal string) {
		t.Helper()
		got := b.Raw(t).Ask(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: ofGroup, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
		}}}).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
		if refusal == "" && got.ErrorCode != 0 || refusal != "" &&
			(got.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(*got.ErrorMessage, refusal)) {
			t.Errorf("%s=%s: %v, want %q", name, value, kerr.ErrorForCode(got.ErrorCode), refusal)
		}
	}
	shows := func(group, name, value string, source kmsg.ConfigSource) {
		t.Helper()
		if c := describedSetting(t, b, ofGroup, group, name); *c.Value != value || c.Source != source || c.ReadOnly {
			t.Errorf("%s of %s is %s from %v, read-only %t", name, group, *c.Value, c.Source, c.ReadOnly)
		}
	}
	listed := func() []kmsg.ListConfigResourcesResponseConfigResource {
		return b.Raw(t).Ask(&kmsg.ListConfigResourcesRequest{Version: 1,
			ResourceTypes: []int8{int8(ofGroup)}}).(*kmsg.ListConfigResourcesResponse).ConfigResources
	}
	set(session, "soon", "not a whole number")
	set(session, "5999", "group.consumer.min.session.timeout.ms, which is 6000")
	set(session, "6000", "")
	set(heartbeat, "6000", "is not below "+session)
	shows("g", heartbeat, "5000", kmsg.ConfigSourceDefaultConfig)

	b.Stop()
	b = brokertest.Start(t, dir, "group.consumer.session.timeout.ms=50000")
	shows("g", session, "6000", kmsg.ConfigSourceGroupConfig)
	shows("other", session, "50000", kmsg.ConfigSourceStaticBrokerConfig)
	set("share.auto.offset.reset", "earliest", "") // although the session's timeout is out of bounds now
	if got := listed(); len(got) != 1 || got[0].Name != "g" {
		t.Errorf("listed: %+v", got)
	}
	b.Raw(t).Ask(&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: ofGroup, ResourceName: "g"}}})
	if got := listed(); len(got) != 0 {
		t.Errorf("listed without settings: %+v", got)
	}
}

func TestTheDefaultOfGroupsChangesWithinItsBounds(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	admin := b.Client().Admin
	f := func(name, value string, want error) {
		t.Helper()
		if got, err := admin.AlterBrokerConfigs(brokertest.Context(t), []kadm.AlterConfig{{Name: name, Value: &value}}); err != nil ||
			got[0].Err != want {
			t.Errorf("%s=%s: %v %+v, want %v", name, value, err, got, want)
		}
	}
	f("group.share.assignment.interval.ms", "15000", nil)
	f("group.share.assignment.interval.ms", "15001", kerr.InvalidRequest)
	f("group.share.session.timeout.ms", "1", kerr.InvalidRequest) // read-only
	if c := describedSetting(t, b, kmsg.ConfigResourceTypeGroupConfig, "g", "share.assignment.interval.ms"); *c.Value != "15000" {
		t.Errorf("a group has %s", *c.Value)
	}
}
