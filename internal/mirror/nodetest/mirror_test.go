package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// followed is a source with the topic "orders" of two partitions, and a target.
type followed struct {
	t              *testing.T
	ctx            context.Context
	source, target *brokertest.Broker
	from, to       *testclient.Client
	mirrors        mirrors.Client
}

func newFollowed(t *testing.T, settings ...string) *followed {
	settings = append(settings, "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=1")
	return followedOf(t, brokertest.Start(t, t.TempDir(), settings...), brokertest.Start(t, t.TempDir(), settings...))
}

func followedOf(t *testing.T, source, target *brokertest.Broker) *followed {
	f := &followed{t: t, ctx: brokertest.Context(t), source: source, target: target, from: source.Client(), to: target.Client()}
	f.from.CreateTopic("orders", 2, 1, "retention.ms=86400000")
	return f
}

func (f *followed) mirror(spec model.MirrorSpec) { f.mirrors = f.target.Mirror("m", f.source, spec) }

// write writes records to the first partition of a topic.
func (f *followed) write(b *brokertest.Broker, topic string, n int) error {
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: topic, Value: fmt.Append(nil, "the record with the number ", i)})
	}
	return b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(f.ctx, records...).FirstErr()
}

func (f *followed) commit(admin *kadm.Client, group string, partition int32, offset int64) {
	f.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: partition, At: offset, LeaderEpoch: 0})
	require.NoError(f.t, admin.CommitAllOffsets(f.ctx, group, offsets))
}

// committed returns a group's offset at the target, or -1.
func (f *followed) committed(group string, partition int32) int64 {
	offsets, _ := f.to.Admin.FetchOffsets(f.ctx, group)
	if o, ok := offsets.Lookup("orders", partition); ok {
		return o.At
	}
	return -1
}

func (f *followed) status() *mirrorjob.MirrorStatus {
	f.t.Helper()
	status, err := f.mirrors.Status(f.ctx, "m")
	require.NoError(f.t, err)
	return status
}

func (f *followed) topic(name string) *meta.Topic { return f.target.Image().Topics.ByName(name) }

func settingOfTopic(b *brokertest.Broker, topic, name string) string {
	return b.Image().Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic})[name]
}

func hasLeftOut(all []loss.Entry, name string) bool {
	return slices.ContainsFunc(all, func(l loss.Entry) bool { return l.Name == name })
}

func TestAMirrorFollowsTopicsAndSettings(t *testing.T) {
	t.Parallel()
	f := followedOf(t, brokertest.Start(t, t.TempDir(), "log.cleanup.policy=compact"), brokertest.Start(t, t.TempDir()))
	f.from.CreateTopic("taken", 1, 1)
	f.from.CreateTopic("private", 1, 1)
	f.to.CreateTopic("taken", 1, 1)
	f.mirror(model.MirrorSpec{ExcludedTopics: []string{"priv.*"}, Settings: map[string]string{"segment.ms": "3600000"}})

	require.Equal(t, f.topic("orders").ID, f.source.Image().Topics.ByName("orders").ID)
	for name, want := range map[string]string{
		"retention.ms": "86400000", "cleanup.policy": "compact", "segment.ms": "3600000", "retention.bytes": "-1", "compression.type": "",
	} {
		require.Equal(t, settingOfTopic(f.target, "orders", name), want)
	}
	if f.topic("private") != nil || f.topic("taken").Mirror != nil || !hasLeftOut(f.status().LeftOut, "taken") {
		t.Errorf("an excluded or a local topic is mirrored, or is not listed: %+v", f.status())
	}

	f.from.CreateTopic("later", 1, 1)
	_, err := f.from.Admin.UpdatePartitions(f.ctx, 3, "orders")
	require.NoError(t, err)
	_, err = f.from.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{
		{Op: kadm.DeleteConfig, Name: "retention.ms"}, {Name: "min.insync.replicas", Value: new("2")},
	}, "orders")
	require.NoError(t, err)
	require.Until(f.t, "the changes are copied", func() bool {
		return f.topic("later") != nil && len(f.topic("orders").Partitions) == 3 &&
			settingOfTopic(f.target, "orders", "retention.ms") == "604800000" && hasLeftOut(f.status().LeftOut, "orders: min.insync.replicas")
	})

	id := f.topic("later").ID
	_, err = f.from.Admin.DeleteTopic(f.ctx, "later")
	require.NoError(t, err)
	require.Until(f.t, "the deleted topic is halted", func() bool { return f.topic("later").MirroredOf(0).Halt != "" })
	f.from.CreateTopic("later", 2, 1)
	require.Until(f.t, "the new topic is copied", func() bool {
		copied := f.topic("later")
		return copied != nil && copied.ID != id && len(copied.Partitions) == 2
	})
	if !f.target.Image().Holds(id) {
		t.Error("the copy of the former topic cannot be undeleted")
	}
}

func TestAMirrorCopiesOffsetsUntilAGroupHasMoved(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	require.NoError(t, f.write(f.source, "orders", 5))
	f.commit(f.from.Admin, "g", 0, 3)
	f.commit(f.from.Admin, "g", 1, 0)
	f.commit(f.from.Admin, "ahead", 0, 99)
	f.mirror(model.MirrorSpec{})
	require.Until(f.t, "the offsets are copied", func() bool {
		return f.committed("g", 0) == 3 && f.committed("g", 1) == 0 && f.committed("ahead", 0) == 5
	})
	offsets, err := f.to.Admin.FetchOffsets(f.ctx, "g")
	require.NoError(t, err)
	require.Equal(t, offsets["orders"][0].LeaderEpoch, -1)

	// The commit is seen although the node has restarted before it could look.
	require.NoError(t, f.mirrors.Pause(f.ctx, "m"))
	require.Until(f.t, "the clock has moved", func() bool {
		return model.TimestampOf(time.Now()) > f.target.Image().Mirrors.ByName("m").Created
	})
	f.commit(f.to.Admin, "g", 0, 4)
	f.commit(f.from.Admin, "g", 0, 1)
	f.commit(f.from.Admin, "ahead", 0, 2)
	f.target.Stop()
	f.target = brokertest.Start(t, f.target.Dir)
	f.to.Admin, f.mirrors = f.target.Client().Admin, brokertest.Mirrors(t, f.target.Addr)
	require.NoError(t, f.resume(mirrorjob.Resume{}))
	require.Until(f.t, "the move is recorded", func() bool {
		return slices.Equal(f.status().MovedGroups, []string{"g"}) && f.committed("ahead", 0) == 2
	})
	require.Equal(t, f.committed("g", 0), 4)

	_, err = f.to.Admin.DeleteGroup(f.ctx, "g")
	require.NoError(t, err)
	require.Until(f.t, "the source's offset is copied again", func() bool { return f.committed("g", 0) == 1 })
}

func TestAMirrorLeavesAnActiveGroupAlone(t *testing.T) {
	t.Parallel()
	f := newFollowed(t, "group.initial.rebalance.delay.ms=0")
	require.NoError(t, f.write(f.source, "orders", 5))
	f.mirror(model.MirrorSpec{})
	member := f.target.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	require.NoError(t, member.PollRecords(f.ctx, 1).Err())
	f.commit(f.from.Admin, "g", 0, 3)
	require.Until(f.t, "the group is listed", func() bool { return hasLeftOut(f.status().LeftOutGroups, "g") })
	require.Equal(t, f.committed("g", 0), -1)
}

func TestAMirrorCopiesTheStartsOfShareGroups(t *testing.T) {
	t.Parallel()
	f := newFollowed(t, "share.coordinator.state.topic.num.partitions=1")
	require.NoError(t, f.write(f.source, "orders", 5))
	f.mirror(model.MirrorSpec{})
	source, target := f.source.Client(), f.target.Client()
	for _, start := range []int64{0, 3} {
		require.Until(f.t, "the source has the start", func() bool {
			r := kmsg.AlterShareGroupOffsetsRequest{GroupID: "s", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
				{Topic: "orders", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}}},
			}}
			resp, err := r.RequestWith(f.ctx, source)
			return err == nil && resp.ErrorCode == 0
		})
		require.Until(f.t, "the start is copied", func() bool {
			r := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "s"}}}
			resp, err := r.RequestWith(f.ctx, target)
			return err == nil && len(resp.Groups[0].Topics) == 1 && resp.Groups[0].Topics[0].Partitions[0].StartOffset == start
		})
	}
}

func TestAPromotedTopicThatIsDeletedStaysDeleted(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.from.CreateTopic("other", 1, 1)
	f.mirror(model.MirrorSpec{})
	_, err := f.promote(mirrorjob.Promote{Topics: []string{"orders"}})
	require.NoError(t, err)
	_, err = f.to.Admin.DeleteTopic(f.ctx, "orders")
	require.NoError(t, err)
	require.Until(f.t, "the topic is listed", func() bool {
		return slices.ContainsFunc(f.status().LeftOut, func(l loss.Entry) bool { return strings.Contains(l.Reason, "promoted") })
	})

	_, err = f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	_, err = f.to.Admin.DeleteTopic(f.ctx, "other")
	require.NoError(t, err)
	f.from.CreateTopic("later", 1, 1)
	_, err = f.promote(mirrorjob.Promote{Accept: loss.Consent{"topic:later"}})
	require.NoError(t, err)
	require.Equal(t, len(f.status().Topics), 0)
}

func (f *followed) resume(r mirrorjob.Resume) error {
	_, err := f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", Resume: &r})
	return err
}

func (f *followed) resumeGroups(r mirrorjob.ResumeGroups) error {
	_, err := f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", ResumeGroups: &r})
	return err
}

func (f *followed) unfence(u mirrorjob.Unfence) (*mirrorjob.UnfenceResult, error) {
	return mirrors.Result[mirrorjob.UnfenceResult](f.ctx, f.mirrors, mirrorjob.Request{Mirror: "m", Unfence: &u})
}
