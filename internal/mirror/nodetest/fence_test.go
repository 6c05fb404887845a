package nodetest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (f *followed) setLimit(topic, value string) {
	f.t.Helper()
	_, err := f.from.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Name: fence.Setting, Value: &value}}, topic)
	require.NoError(f.t, err)
}

func (f *followed) warns(kind string) bool {
	return slices.ContainsFunc(f.status().Warnings, func(w mirrorjob.Condition) bool { return w.Kind == kind })
}

// restartTarget starts the target again, which gives its mirrors a controller that remembers nothing.
func (f *followed) restartTarget() {
	f.target.Stop()
	f.target = brokertest.Start(f.t, f.target.Dir, "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=1")
	f.to.Admin, f.mirrors = f.target.Client().Admin, brokertest.Mirrors(f.t, f.target.Addr)
}

// The topic "denied" has an operator's denial, and "old" a fence without a mark, as an older version sets it.
func TestASecondMirrorCopiesAnOperatorsDenialButNoFence(t *testing.T) {
	t.Parallel()
	f := newAuthorizedFollowed(t)
	f.from.CreateTopic("denied", 1, 1)
	f.from.CreateTopic("old", 1, 1)
	for _, topic := range []string{"orders", "denied", "old"} {
		f.createACLs(f.source, allowed("ANONYMOUS", acl.All, acl.Topic, topic))
	}
	f.createACLs(f.source, fence.Binding("denied"), fence.Binding("old"))
	f.setLimit("old", fence.Value)
	f.mirror(model.MirrorSpec{ExcludedTopics: []string{"old"}})
	_, err := f.promote(mirrorjob.Promote{Fence: true})
	require.NoError(t, err)

	standby := brokertest.Start(t, t.TempDir(), "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true", "offsets.topic.num.partitions=1")
	f.mirrors = standby.Mirror("m", f.source, model.MirrorSpec{})
	require.Until(t, "the ACLs and settings are copied", func() bool {
		left := f.status().LeftOut
		return hasLeftOut(left, fence.Binding("old").String()) && hasLeftOut(left, "orders: "+fence.Setting)
	})
	denials := slices.DeleteFunc(slices.Collect(standby.Image().ACLs.All()), func(b acl.Binding) bool { return b.Permission == acl.Allow })
	require.Equal(t, fmt.Sprint(denials), fmt.Sprint([]acl.Binding{fence.Binding("denied")}))

	f.mirrors = brokertest.Mirrors(t, f.target.Addr)
	_, err = f.unfence(mirrorjob.Unfence{Accept: loss.Consent{"topic"}})
	require.NoError(t, err)
	require.Equal(t, f.source.Image().ACLs.Len(), 5)
}

func TestUnfencingAWritableTopicNeedsConsent(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.from.CreateTopic("other", 1, 1, fence.Setting+"=5000")
	f.mirror(model.MirrorSpec{})
	_, err := f.promote(mirrorjob.Promote{Fence: true})
	require.NoError(t, err)
	require.Equal(t, f.warns(mirrorjob.FenceKind), false)

	accept := loss.Consent{"topic:orders"}
	_, err = f.unfence(mirrorjob.Unfence{Accept: accept})
	require.Equal(t, strings.Contains(fmt.Sprint(err), `topic "other"`), true)
	require.Equal(t, len(f.status().Fences), 2)
	for range 2 {
		_, err = f.unfence(mirrorjob.Unfence{Topics: []string{"orders"}, Accept: accept})
		require.NoError(t, err)
	}
	require.NoError(t, f.write(f.source, "orders", 1))
	require.Equal(t, settingOfTopic(f.source, "other", fence.Setting), fence.Value)

	f.setLimit("other", "7000")
	_, err = f.unfence(mirrorjob.Unfence{Accept: loss.Consent{"topic"}})
	require.NoError(t, err)
	require.Equal(t, settingOfTopic(f.source, "other", fence.Setting), "7000")
}

func TestAFenceThatACrashHasLeftIsShownAndLifted(t *testing.T) {
	t.Parallel()
	for name, lift := range map[string]func(*followed) error{
		"unfence": func(f *followed) error {
			_, err := f.unfence(mirrorjob.Unfence{})
			return err
		},
		"delete": func(f *followed) error {
			require.NoError(f.t, f.mirrors.Pause(f.ctx, "m"))
			_, err := f.to.Admin.DeleteTopic(f.ctx, "orders")
			return errors.Join(err, f.mirrors.Delete(f.ctx, "m", mirrorjob.Delete{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFollowed(t)
			f.setLimit("orders", "5000")
			f.mirror(model.MirrorSpec{})
			// A single request starts the job, and nobody repeats it.
			request := mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{Fence: true, IdleMs: 50_000}}
			_, err := request.Encode().RequestWith(f.ctx, f.target.Client())
			require.NoError(t, err)
			require.Until(t, "the source is fenced", func() bool { return settingOfTopic(f.source, "orders", fence.Setting) == fence.Value })
			require.Equal(t, f.warns(mirrorjob.FenceKind), false)
			f.restartTarget()
			require.Equal(t, f.warns(mirrorjob.FenceKind), true)
			require.NoError(t, lift(f))
			require.Equal(t, settingOfTopic(f.source, "orders", fence.Setting), "5000")
		})
	}
}

func TestAPausedMirrorWatchesItsSourceAndRemembers(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.mirror(model.MirrorSpec{})
	require.NoError(t, f.write(f.source, "orders", 5))
	require.Until(t, "the records are copied", func() bool { return f.status().Topics[0].Partitions[0].HighWatermark == 5 })
	require.NoError(t, f.mirrors.Pause(f.ctx, "m"))
	_, err := f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{KeepAll: true, Accept: loss.Consent{"all"}}})
	require.NoError(t, err)
	require.Until(t, "the source is checked", func() bool { return f.status().Unchecked == 0 })

	require.NoError(t, f.write(f.source, "orders", 1))
	_, err = f.from.Admin.UpdatePartitions(f.ctx, 3, "orders")
	require.NoError(t, err)
	producer := f.source.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	producer.Send(&kgo.Record{Topic: "orders", Partition: 2})
	reported := func() bool {
		orders := f.status().Topics[0]
		return orders.Partitions[0].WrittenAtSource == 1 && orders.Partitions[0].TailAtSource == 0 && orders.WrittenInNewPartitions == 1
	}
	require.Until(t, "the writes are reported", reported)

	f.source.Stop()
	f.restartTarget()
	require.Equal(t, reported(), true)
	require.Equal(t, f.status().Unchecked, 1)
}

func TestATopicThatTheLoginMayNotSeeIsReportedAsUnchecked(t *testing.T) {
	t.Parallel()
	f := newAuthorizedFollowed(t)
	f.mirror(model.MirrorSpec{})
	_, err := f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	f.createACLs(f.source, allowed("ann", acl.All, acl.Topic, "orders"))
	require.Until(t, "the status warns", func() bool { return f.warns("source") })
}
