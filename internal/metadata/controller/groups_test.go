package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestGroupSettingsAreAlteredAndKeptInSnapshots(t *testing.T) {
	const tags = "streams.rack.aware.assignment.tags"
	c, g := newCluster(t, 1), meta.Resource{Type: meta.GroupResource, Name: "any/text at all"}
	for _, op := range []ConfigOp{set(tags, "a,b"), {Name: tags, Op: AppendConfig, Value: text("c")},
		{Name: tags, Op: SubtractConfig, Value: text("a")}} {
		succeeds(t, c.alter(g, op))
	}
	fails(t, c.alter(g, ConfigOp{Name: "errors.deadletterqueue.topic.name", Op: AppendConfig, Value: text("a")}),
		kerr.InvalidConfig, "not LIST")
	fails(t, c.alter(meta.Resource{Type: meta.GroupResource, Name: string(make([]byte, groupIDBytesMax+1))}, set(tags, "a")),
		kerr.InvalidRequest, "32768 bytes")
	image, err := meta.DecodeSnapshot(meta.EncodeSnapshot(c.image))
	require.NoError(t, err)
	if got := image.GroupLayers(g.Name, 0, nil).GroupValues().Streams.RackTags; !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the tags are %v", got)
	}
}

func TestGroupSettingsNeedTheirVersion(t *testing.T) {
	c, g := olderCluster(t, 1), meta.Resource{Type: meta.GroupResource, Name: "g"}
	fails(t, c.alter(g, set("share.delivery.count.limit", "3")), kerr.InvalidConfig, "--feature metadata.version=31")
	if err := c.replace(g); err != nil {
		t.Errorf("setting nothing: %v", err)
	}
}

func TestTheTopicOfShareStateIsInternalFromItsVersionOn(t *testing.T) {
	for want, c := range map[bool]*cluster{false: olderCluster(t, 1), true: newCluster(t, 1)} {
		c.create(topicOf("__share_group_state", 1, 1))
		if got := c.image.Topics.ByName("__share_group_state").Internal; got != want {
			t.Errorf("version %s: internal is %t", c.image.Version, got)
		}
	}
}

func TestTheFeaturesOfGroupsFollowTheMetadataVersion(t *testing.T) {
	for name, level := range map[string]int16{"group.version": 1, "share.version": 2, "streams.version": 1} {
		update := func(c *cluster, level int16, how UpgradeType) error {
			_, _, err := UpdateFeatures{Updates: []FeatureUpdate{{Feature: name, Level: level, Type: how}}}.Decide(c.image, c.env())
			return err
		}
		fails(t, update(olderCluster(t, 1), level, Upgrade), kerr.InvalidUpdateVersion,
			"raise that with kafka-features upgrade --feature metadata.version=31")
		fails(t, update(newCluster(t, 1), 0, SafeDowngrade), kerr.InvalidUpdateVersion, "is not changed by itself")
		if err := update(newCluster(t, 1), level, Upgrade); err != nil {
			t.Error(err)
		}
	}
}

func TestTheSettingsOfAllGroupsAreBounded(t *testing.T) {
	const name = "share.delivery.count.limit"
	full, g := meta.Resource{Type: meta.GroupResource, Name: "full"}, meta.Resource{Type: meta.GroupResource, Name: "g"}
	c := newCluster(t, 1)
	succeeds(t, c.alter(g, set(name, "3")))
	stored := &meta.ConfigRecord{Resource: full, Name: "old", Value: string(make([]byte, groupSettingsBytesMax))}
	alter := func(image *meta.Image, op ConfigOp) *wire.Error {
		_, result, err := AlterConfigs{Resources: []AlterResource{{Resource: g, Ops: []ConfigOp{op}}}}.Decide(image, Env{})
		require.NoError(t, err)
		return result.(AlterConfigsResult).Resources[0].Err
	}
	image, err := c.image.After([]meta.Record{stored}, c.image.Index)
	require.NoError(t, err)
	fails(t, alter(image, set("share.isolation.level", "read_committed")), kerr.PolicyViolation, "64 MiB")
	succeeds(t, alter(image, set(name, "4")))
	image, err = image.After([]meta.Record{&meta.ConfigRecord{Resource: full, Name: "old", Remove: true}}, image.Index)
	require.NoError(t, err)
	succeeds(t, alter(image, set("share.isolation.level", "read_committed")))
}
