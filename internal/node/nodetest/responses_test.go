package nodetest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A client that expects another cluster or node is told to bootstrap again (KIP-1242).
func TestIdentityIsChecked(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	metadata, err := b.Client().Admin.Metadata(brokertest.Context(t))
	require.NoError(t, err)
	this, another := metadata.Cluster, "another"
	raw := b.Raw(t)
	for _, c := range []struct {
		cluster *string
		node    int32
		want    *kerr.Error
	}{
		{nil, -1, nil}, {&this, 1, nil},
		{&another, 1, kerr.RebootstrapRequired}, {&this, 2, kerr.RebootstrapRequired},
		{nil, 1, kerr.InvalidRequest}, {&this, -1, kerr.InvalidRequest},
	} {
		r := kmsg.NewPtrApiVersionsRequest()
		r.Version, r.ClientSoftwareName, r.ClientSoftwareVersion = 5, "test", "1"
		r.ClusterID, r.NodeID = c.cluster, c.node
		resp := raw.Ask(r).(*kmsg.ApiVersionsResponse)
		if c.want == nil && (resp.ErrorCode != 0 || len(resp.ApiKeys) == 0) || c.want != nil && resp.ErrorCode != c.want.Code {
			t.Errorf("node %d: %v with %d keys, want %v", c.node, kerr.ErrorForCode(resp.ErrorCode), len(resp.ApiKeys), c.want)
		}
	}
}

// Without an authorizer the ACL APIs return SECURITY_DISABLED. Tools handle that error, but not a missing API.
func TestThereAreNoACLs(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	raw := b.Raw(t)
	for version := int16(1); version <= 3; version++ {
		describe, create, remove := kmsg.NewPtrDescribeACLsRequest(), kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest()
		describe.Version, create.Version, remove.Version = version, version, version
		create.Creations = make([]kmsg.CreateACLsRequestCreation, 2)
		remove.Filters = make([]kmsg.DeleteACLsRequestFilter, 1)
		codes := []int16{raw.Ask(describe).(*kmsg.DescribeACLsResponse).ErrorCode}
		for _, r := range raw.Ask(create).(*kmsg.CreateACLsResponse).Results {
			codes = append(codes, r.ErrorCode)
		}
		for _, r := range raw.Ask(remove).(*kmsg.DeleteACLsResponse).Results {
			codes = append(codes, r.ErrorCode)
		}
		disabled := kerr.SecurityDisabled.Code
		if !slices.Equal(codes, []int16{disabled, disabled, disabled, disabled}) {
			t.Errorf("v%d: %v", version, codes)
		}
	}
}

// kafka-configs asks for quotas and for credentials whenever it describes users.
func TestThereAreNoQuotasAndNoCredentials(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	ctx, admin := brokertest.Context(t), b.Client().Admin
	if quotas, err := admin.DescribeClientQuotas(ctx, false, nil); err != nil || len(quotas) > 0 {
		t.Errorf("quotas: %v, %v", quotas, err)
	}
	if users, err := admin.DescribeUserSCRAMs(ctx); err != nil || len(users) > 0 {
		t.Errorf("credentials: %v, %v", users, err)
	}
	users, err := admin.DescribeUserSCRAMs(ctx, "somebody")
	if err != nil || users["somebody"].Err != kerr.ResourceNotFound {
		t.Errorf("credentials of one: %v, %v", users, err)
	}
	r := kmsg.NewPtrDescribeClientQuotasRequest()
	r.Version = 1
	r.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "ip", MatchType: 2}, {EntityType: "user", MatchType: 2}}
	if code := b.Raw(t).Ask(r).(*kmsg.DescribeClientQuotasResponse).ErrorCode; code != kerr.InvalidRequest.Code {
		t.Errorf("a filter that matches nobody: %v", kerr.ErrorForCode(code))
	}
}

// describedSetting is a setting as DescribeConfigs shows it.
func describedSetting(
	t *testing.T, b *brokertest.Broker, of kmsg.ConfigResourceType, resource, name string,
) kmsg.DescribeConfigsResponseResourceConfig {
	t.Helper()
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Version, r.IncludeDocumentation = 4, true
	r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: of, ResourceName: resource, ConfigNames: []string{name}}}
	all := b.Raw(t).Ask(r).(*kmsg.DescribeConfigsResponse).Resources[0]
	if len(all.Configs) != 1 {
		t.Fatalf("%s of %s: %+v", name, resource, all)
	}
	return all.Configs[0]
}

// All settings of a topic of Kafka's can be given to one here, as long as they are at the
// value that means "off": that is how MirrorMaker 2 copies them.
func TestSettingsThatAreOffAreTaken(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	off := []string{"remote.storage.enable=false", "remote.log.copy.disable=false", "remote.log.delete.on.disable=false",
		"local.retention.ms=-2", "local.retention.bytes=-2", "remote.copy.lag.ms=0", "remote.copy.lag.bytes=-1",
		"errors.deadletterqueue.group.enable=false", "max.decompressed.message.bytes=2147483639"}
	b.Client().CreateTopic("t", 1, 1, off...)
	admin := b.Client().Admin
	b.Client().CreateTopic("plain", 1, 1)
	ctx := brokertest.Context(t)
	var changes []kadm.AlterConfig
	for _, setting := range off {
		name, value, _ := strings.Cut(setting, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	for how, alter := range map[string]func() (kadm.AlterConfigsResponses, error){
		"IncrementalAlterConfigs": func() (kadm.AlterConfigsResponses, error) { return admin.AlterTopicConfigs(ctx, changes, "plain") },
		"AlterConfigs": func() (kadm.AlterConfigsResponses,
			error) {
			return admin.AlterTopicConfigsState(ctx, changes, "plain")
		},
	} {
		if got, err := alter(); err != nil || got[0].Err != nil {
			t.Errorf("%s: %v %v", how, err, got)
		}
	}
	for _, topic := range []string{"t", "plain"} {
		for _, setting := range off {
			name, value, _ := strings.Cut(setting, "=")
			if c := describedSetting(t, b, kmsg.ConfigResourceTypeTopic, topic, name); *c.Value != value ||
				c.Source != kmsg.ConfigSourceDynamicTopicConfig {
				t.Errorf("%s: %s is %s from %v", topic, name, *c.Value, c.Source)
			}
		}
	}
}

// kafka-configs can alter broker settings that have no effect in chronik. They survive a restart, and their
// documentation says that they do nothing.
func TestSettingsWithoutUseAreTaken(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	ctx, admin, threads := brokertest.Context(t), b.Client().Admin, "16"
	got, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "num.io.threads", Value: &threads}}, 1)
	if err != nil || got[0].Err != nil {
		t.Fatalf("%v %+v", err, got)
	}
	b.Stop()
	b = brokertest.Start(t, b.Dir)
	c := describedSetting(t, b, kmsg.ConfigResourceTypeBroker, "1", "num.io.threads")
	if *c.Value != "16" || c.ReadOnly || !strings.HasPrefix(*c.Documentation, "Does nothing here") {
		t.Errorf("%s, read-only %t: %s", *c.Value, c.ReadOnly, *c.Documentation)
	}
	class := "com.example.Factory"
	got, err = b.Client().Admin.AlterBrokerConfigs(ctx,
		[]kadm.AlterConfig{{Name: "ssl.engine.factory.class", Value: &class}}, 1)
	if err != nil || got[0].Err == nil {
		t.Errorf("a class that is never run: %v %+v", err, got)
	}
}
