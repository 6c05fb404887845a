package controller

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// tiered is a cluster with one partition, whose records below 100 are in the store.
type tiered struct {
	*cluster
	id model.TopicID
}

func newTiered(t *testing.T, compacted bool) tiered {
	c := tiered{cluster: softDeletingCluster(t)}
	c.id = c.create(topicOf("t", 1, 3))[0].ID
	c.commit(0, model.RemoteLog{Generation: 1, Manifest: "m1", End: 100, Compacted: compacted, Epochs: []model.EpochStart{{Start: 0}}})
	return c
}

func (c tiered) topic() *meta.Topic { return c.image.Topics.ByID(c.id) }

// commit commits a remote log as the leader, in the current leader epoch plus skew.
func (c tiered) commit(skew model.LeaderEpoch, log model.RemoteLog) {
	p := c.topic().Partitions[0]
	change := RemoteLogChange{Topic: c.id, LeaderEpoch: p.LeaderEpoch + skew, Log: log}
	must[RemoteLogsChanged](c.cluster, CommitRemoteLogs{Node: p.Leader, Changes: []RemoteLogChange{change, change, {Topic: c.id, Partition: 7}}})
}

func (c tiered) evict(start model.Offset) {
	change := LocalStartChange{Topic: c.id, LocalStart: start}
	must[RemoteLogsChanged](c.cluster, AdvanceLocalStarts{Changes: []LocalStartChange{change, change}})
}

func (c tiered) configure(ops ...ConfigOp) {
	c.t.Helper()
	if err := c.alter(meta.Resource{Type: meta.TopicResource, Name: "t"}, ops...); err != nil {
		c.t.Fatalf("%v", err)
	}
}

func (c tiered) want(t *testing.T, manifest string, generation int64, start, localStart model.Offset) {
	t.Helper()
	r := c.topic().RemoteOf(0)
	if r.Manifest != manifest || r.Generation != generation || c.topic().StartOf(0) != start || r.LocalStart != localStart {
		t.Fatalf("start %d with %+v, want start %d, manifest %q, generation %d, local start %d",
			c.topic().StartOf(0), *r, start, manifest, generation, localStart)
	}
}

func TestARemoteLogIsOneChainThatLosesNothing(t *testing.T) {
	c := newTiered(t, false)
	c.evict(60)
	c.evict(50)
	c.want(t, "m1", 1, 0, 60)

	c.commit(1, model.RemoteLog{Generation: 2, Manifest: "of another epoch", End: 200})
	c.commit(0, model.RemoteLog{Generation: 1, Manifest: "late", End: 200})
	c.commit(0, model.RemoteLog{Generation: 3, Manifest: "from an uncommitted one", End: 200})
	c.commit(0, model.RemoteLog{Generation: 2, Manifest: "lacks the beginning", Start: 1, End: 200})
	c.commit(0, model.RemoteLog{Generation: 2, Manifest: "lacks what was evicted", End: 59})
	c.want(t, "m1", 1, 0, 60)

	before := c.image
	c.commit(0, model.RemoteLog{Generation: 2, Manifest: "m2", End: 200, LocalStart: 150})
	c.want(t, "m2", 2, 0, 60)
	if d := meta.Diff(before, c.image); len(d.Changed) != 1 {
		t.Errorf("the delta lacks the partition: %+v", d)
	}
	c.evict(999)
	c.want(t, "m2", 2, 0, 200)

	c.commit(0, model.RemoteLog{Generation: 3}) // decided while tiering was off, and late
	c.want(t, "m2", 2, 0, 200)
	c.configure(set("remote.log.delete.on.disable", "true"))
	c.commit(0, model.RemoteLog{Generation: 3}) // tiering is off only by the cluster's default
	c.want(t, "m2", 2, 0, 200)
	c.configure(set("remote.storage.enable", "true"))
	c.commit(0, model.RemoteLog{Generation: 3})
	c.want(t, "m2", 2, 0, 200)
	c.configure(set("remote.storage.enable", "false"))
	c.commit(0, model.RemoteLog{Generation: 3})
	c.want(t, "", 3, 200, 0)
	c.evict(300)
	c.want(t, "", 3, 200, 0)
}

func TestARemoteLogSurvivesASnapshotAndAnUndelete(t *testing.T) {
	c := newTiered(t, false)
	c.evict(60)
	bucket := meta.Bucket{Generation: 1, ID: "a", Sources: []meta.BucketSource{{ID: "b", URL: "s3://x", Owned: true}}}
	for _, next := range []meta.Bucket{bucket, {Generation: 1, ID: "a"}, {Generation: 2, ID: "other"}} {
		must[RemoteLogsChanged](c.cluster, UpdateBucket{Next: next})
	}
	want := c.topic().RemoteOf(0)
	must[DeleteTopicsResult](c.cluster, DeleteTopics{Topics: []DeleteTopic{{Name: "t"}}})
	var err error
	c.image, err = meta.DecodeSnapshot(meta.EncodeSnapshot(c.image))
	require.NoError(t, err)
	must[CreateTopicsResult](c.cluster, UndeleteTopic{Topic: "t", ID: c.id})
	if got := c.topic().RemoteOf(0); !reflect.DeepEqual(got, want) || !reflect.DeepEqual(c.image.Bucket, bucket) {
		t.Errorf("got %+v and %+v, want %+v and %+v", got, c.image.Bucket, want, bucket)
	}
}

func TestAnUncleanElectionLeavesTheRemoteLogAsItIs(t *testing.T) {
	for _, compacted := range []string{"", "copy", "topic"} { // the copy may not know yet that the topic is compacted
		c := newTiered(t, compacted == "copy")
		if compacted == "topic" {
			c.configure(set("cleanup.policy", "compact"))
		}
		c.evict(10)
		replicas := c.topic().Partitions[0].Replicas
		for _, node := range replicas[:2] {
			must[BrokerChanged](c.cluster, FenceBroker{Node: node, Epoch: c.image.Brokers.ByID(node).Epoch})
		}
		must[LeadersElected](c.cluster, ElectLeaders{Elections: []Election{{
			Topic: c.id, LeaderEpoch: c.topic().Partitions[0].LeaderEpoch, Leader: replicas[2],
			BrokerEpoch: c.image.Brokers.ByID(replicas[2]).Epoch, Unclean: true, Demanded: true,
		}}})
		if compacted != "" {
			c.want(t, "m1", 1, 0, 0)
		} else {
			c.want(t, "m1", 1, 0, 10)
		}
	}
}

func TestSettingsCannotStrandRemoteRecords(t *testing.T) {
	c := newTiered(t, false)
	topic := meta.Resource{Type: meta.TopicResource, Name: "t"}
	c.configure(set("remote.storage.enable", "true"), set("cleanup.policy", "compact"))
	c.evict(60)
	c.want(t, "m1", 1, 0, 0)
	c.configure(set("cleanup.policy", "delete"))
	c.evict(60)
	fails(t, c.alter(topic, set("cleanup.policy", "compact,delete")), kerr.InvalidConfig, "only in the object store")
	fails(t, c.alter(topic, set("remote.storage.enable", "false")), kerr.InvalidConfig, "remote.log.delete.on.disable=true")
	c.configure(set("remote.storage.enable", "false"), set("remote.log.delete.on.disable", "true"))
}
