package controller

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

// withSettings returns an image in which a resource has a number of further settings of 1 MiB. They share their memory.
func withSettings(t *testing.T, image *meta.Image, r meta.Resource, count int) *meta.Image {
	var records []meta.Record
	value := strings.Repeat("v", 1<<20)
	for i := range count {
		records = append(records, &meta.ConfigRecord{Resource: r, Name: fmt.Sprint("old", i), Value: value})
	}
	image, err := image.After(records, image.Index)
	require.NoError(t, err)
	return image
}

func alterIn(t *testing.T, image *meta.Image, r meta.Resource, op ConfigOp) *wire.Error {
	_, result, err := AlterConfigs{Resources: []AlterResource{{Resource: r, Ops: []ConfigOp{op}}}}.Decide(image, Env{})
	require.NoError(t, err)
	return result.(AlterConfigsResult).Resources[0].Err
}

func TestAUsersGroupSettingsLeaveRoomForOthers(t *testing.T) {
	group := func(name string) meta.Resource { return meta.Resource{Type: meta.GroupResource, Name: name} }
	c, op := newCluster(t, 1), set("share.isolation.level", "read_committed")
	for _, user := range []string{"ann", "bob"} {
		c.image.ACLs = c.image.ACLs.With([]acl.Binding{{
			Type: acl.Group, Name: user, Pattern: acl.Prefixed, Principal: "User:" + user, Host: "*", Operation: acl.All, Permission: acl.Allow,
		}}, nil)
	}
	succeeds(t, alterIn(t, withSettings(t, c.image, group("ann-1"), 63), group("ann-2"), op))
	full := withSettings(t, c.image, group("ann-1"), 64)
	fails(t, alterIn(t, full, group("ann-2"), op), kerr.PolicyViolation, "64 MiB")
	succeeds(t, alterIn(t, withSettings(t, full, group("bob-1"), 31), group("bob-2"), op))
	full = withSettings(t, full, group("bob-1"), 32)
	fails(t, alterIn(t, full, group("bob-2"), op), kerr.PolicyViolation, "the others' 64 MiB")
	succeeds(t, alterIn(t, full, group("of an administrator"), op))
}

func TestAUsersTopicSettingsLeaveRoomInTheSnapshot(t *testing.T) {
	c, op := softDeletingCluster(t), set("retention.ms", "5")
	for name, user := range map[string]string{"full": "ann", "a": "ann", "b": "bob"} {
		succeeds(t, c.createAs(user, topicOf(name, 1, 1)))
	}
	full := withSettings(t, c.image, topicResource("full"), topicSettingsBytesMax>>20)
	fails(t, alterIn(t, full, topicResource("a"), op), kerr.PolicyViolation, "256 MiB")
	succeeds(t, alterIn(t, full, topicResource("b"), op))
	create := func(user string, configs map[string]*string) *wire.Error {
		topic := CreateTopic{Name: "new", Partitions: 1, ReplicationFactor: 1, Configs: configs}
		_, result, err := CreateTopics{Topics: []CreateTopic{topic}, User: user}.Decide(full, c.env())
		require.NoError(t, err)
		return result.(CreateTopicsResult).Topics[0].Err
	}
	configs := map[string]*string{op.Name: op.Value}
	fails(t, create("ann", configs), kerr.PolicyViolation, "256 MiB")
	succeeds(t, create("ann", nil))
	succeeds(t, create("bob", configs))

	back := c.deleted("deleted", configs)
	deleted := c.image.Configs.TopicBytes()
	must[CreateTopicsResult](c, back)
	if want := meta.SettingsBytes(topicResource("deleted"), map[string]string{op.Name: *op.Value}); deleted != 0 || c.image.Configs.TopicBytes() != want {
		t.Errorf("%d bytes after the deletion, and %d after undeleting", deleted, c.image.Configs.TopicBytes())
	}
}

func TestAUsersDeletedTopicsPushOutOnlyItsOwn(t *testing.T) {
	c := softDeletingCluster(t)
	oldest := c.deleted("oldest", nil)
	partition := meta.Partition{Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: model.NoNode}
	var records []meta.Record
	idOf := func(n int) (id model.TopicID) {
		binary.BigEndian.PutUint64(id[8:], uint64(n+1))
		return id
	}
	for n := range softDeletedTopicsMax {
		at := model.TimestampOf(c.now.Add(time.Duration(n+1) * time.Millisecond))
		records = append(records, &meta.TopicRecord{ID: idOf(n), Name: "t", Creator: "loop"},
			&meta.PartitionRecord{Topic: idOf(n), Partition: partition},
			&meta.SoftDeleteTopicRecord{ID: idOf(n), Deleted: at, Until: at + 1000})
	}
	image, err := c.image.After(records, c.image.Index)
	require.NoError(t, err)
	purged, _, err := PurgeTopics{}.Decide(image, c.env())
	require.NoError(t, err)
	image, err = image.After(purged, image.Index)
	require.NoError(t, err)
	if len(purged) != 1 || image.Holds(idOf(0)) || !image.Holds(oldest.ID) {
		t.Errorf("%d topics are purged, or the wrong one", len(purged))
	}
}
