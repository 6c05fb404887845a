package controller

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/testkit/require"
)

// clusterWithTopic has node 0 and the topic "a".
func clusterWithTopic(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, 1)
	c.create(topicOf("a", 1, 1))
	return c
}

// store applies records that no command of this build has decided on.
func (c *cluster) store(records ...meta.Record) {
	c.t.Helper()
	image, err := c.image.After(records, c.image.Index+1)
	if err != nil {
		c.t.Fatalf("%v", err)
	}
	c.image = image
}

// resourcesOf returns a scope's name in testdata, and the resources of clusterWithTopic that have settings of that scope.
func resourcesOf(scope settings.Scope) (string, []meta.Resource) {
	switch scope {
	case settings.TopicScope:
		return "topic", []meta.Resource{topicResource("a")}
	case settings.GroupScope:
		return "group", []meta.Resource{{Type: meta.GroupResource, Name: "g"}}
	case settings.SubscriptionScope:
		return "client-metrics", []meta.Resource{{Type: meta.SubscriptionResource, Name: "s"}}
	default:
		return "broker", []meta.Resource{{Type: meta.BrokerResource}, {Type: meta.BrokerResource, Name: "0"}}
	}
}

// accepts reports whether a setting can be stored by every command that stores settings.
func (c *cluster) accepts(t *testing.T, d *settings.Definition) bool {
	t.Helper()
	value := d.Default
	if d.Null {
		value = "1"
	}
	var errs []*wire.Error
	try := func(alter func() *wire.Error) {
		before := c.image
		errs, c.image = append(errs, alter()), before
	}
	_, resources := resourcesOf(d.Scope)
	if d.Update == settings.PerBroker {
		resources = resources[1:]
		d, _ = settings.BrokerScope.Lookup(settings.ListenerName("a", d.Name))
	}
	if d.Name == settings.PreferredLeaderRacks { // not for a single broker
		resources = resources[:1]
	}
	for _, r := range resources {
		try(func() *wire.Error { return c.alter(r, set(d.Name, value)) })
		try(func() *wire.Error { return c.replace(r, set(d.Name, value)) })
		if d.Type == settings.List {
			try(func() *wire.Error { return c.alter(r, ConfigOp{Name: d.Name, Op: AppendConfig, Value: &value}) })
		}
	}
	if d.Scope == settings.TopicScope {
		topic := topicOf("b", 1, 1)
		topic.Configs = map[string]*string{d.Name: &value}
		try(func() *wire.Error { return c.create(topic)[0].Err })
	}
	return cmp.Or(errs...) == nil
}

func (c *cluster) acceptsQuota(key quota.Key) bool {
	return slices.ContainsFunc([]string{UserEntity, IPEntity}, func(entity string) bool {
		entry := QuotaEntry{Entity: []EntityPart{{Type: entity}}, Ops: []QuotaOp{{Key: key.String(), RateBits: math.Float64bits(1)}}}
		result, err := c.do(AlterQuotas{Entries: []QuotaEntry{entry}})
		return err == nil && result.(QuotasAltered).Errs[0] == nil
	})
}

// storable has a line for each setting and quota that the cluster takes.
func (c *cluster) storable(t *testing.T) (lines []string) {
	t.Helper()
	for _, d := range settings.Storable() {
		if scope, _ := resourcesOf(d.Scope); c.accepts(t, &d) {
			lines = append(lines, strings.TrimSpace(fmt.Sprint(scope, " ", d.Name, " ", d.Type, " ", d.ValidText())))
		}
	}
	for key := range quota.KeysEnd {
		if c.acceptsQuota(key) {
			lines = append(lines, "quota "+key.String())
		}
	}
	return lines
}

// Goal: nothing is stored that the previous release, which serves under the same version, would have to know.
func TestAVersionTakesTheSettingsOfItsRelease(t *testing.T) {
	got, path := clusterWithTopic(t).storable(t), fmt.Sprintf("testdata/settings-%d.txt", meta.Required.Level())
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	want := strings.Split(strings.TrimSpace(string(file)), "\n")[1:]
	for _, line := range got {
		// A release ignores a stored name that it lacks, which is right for a setting without effect.
		if _, noEffect := settings.LookupNoEffect(strings.Fields(line)[1]); !noEffect && !slices.Contains(want, line) {
			t.Errorf("%s lacks %q: a new setting or value must be refused until a new metadata.version is in force", path, line)
		}
	}
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("%q is refused", line)
		}
	}
}

func TestEveryStorableSettingIsTaken(t *testing.T) {
	c := clusterWithTopic(t)
	for _, d := range settings.Storable() {
		if !c.accepts(t, &d) {
			t.Errorf("%s is refused", d.Name)
		}
	}
}

// Goal: what another release has stored blocks no change of other settings, and can be removed.
func TestStoredSettingsOfOtherReleasesBlockNothing(t *testing.T) {
	f := func(scope settings.Scope, name, value string, other ConfigOp) {
		t.Helper()
		_, resources := resourcesOf(scope)
		for _, r := range resources {
			c := clusterWithTopic(t)
			c.store(&meta.ConfigRecord{Resource: r, Name: name, Value: value})
			if err := cmp.Or(c.alter(r, other), c.replace(r, other, set(name, value))); err != nil {
				t.Errorf("beside %s of %v: %v", name, r, err)
			}
			if c.alter(r, set(name, value+"0")) == nil {
				t.Errorf("%s of %v got another value", name, r)
			}
			err := c.alter(r, ConfigOp{Name: name, Op: DeleteConfig})
			if got := c.image.Configs.Of(r); err != nil || !maps.Equal(got, map[string]string{other.Name: *other.Value}) {
				t.Errorf("without %s, %v has %v: %v", name, r, got, err)
			}
		}
	}
	ofTopic, ofBroker, ofGroup := set("retention.ms", "5"), set("log.retention.ms", "5"), set("share.delivery.count.limit", "3")
	f(settings.BrokerScope, "no.such", "1", ofBroker)
	f(settings.BrokerScope, "num.partitions", "1", ofBroker)
	f(settings.TopicScope, "compression.type", "brotli", ofTopic)
	f(settings.GroupScope, "no.such", "1", ofGroup)
}

func TestWrongBrokerSettingsHaveKafkasCode(t *testing.T) {
	c := clusterWithTopic(t)
	_, resources := resourcesOf(settings.BrokerScope)
	for _, r := range resources {
		for _, name := range []string{"message.max.bytes", "num.io.threads", "node.id", "queued.max.requests"} {
			fails(t, c.alter(r, set(name, "abc")), kerr.InvalidRequest, name)
			fails(t, c.replace(r, set(name, "abc")), kerr.InvalidRequest, name)
		}
	}
}
