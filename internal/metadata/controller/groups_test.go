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
	for _, op := range []ConfigOp{set(tags, "a,b"), {Name: tags, Op: AppendConfig, Value: new("c")},
		{Name: tags, Op: SubtractConfig, Value: new("a")}} {
		succeeds(t, c.alter(g, op))
	}
	fails(t, c.alter(g, ConfigOp{Name: "errors.deadletterqueue.topic.name", Op: AppendConfig, Value: new("a")}),
		kerr.InvalidConfig, "not LIST")
	fails(t, c.alter(meta.Resource{Type: meta.GroupResource, Name: string(make([]byte, groupIDBytesMax+1))}, set(tags, "a")),
		kerr.InvalidRequest, "32768 bytes")
	image, err := meta.DecodeSnapshot(meta.EncodeSnapshot(c.image))
	require.NoError(t, err)
	if got := image.GroupLayers(g.Name, 0, nil).GroupValues().Streams.RackTags; !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the tags are %v", got)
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
