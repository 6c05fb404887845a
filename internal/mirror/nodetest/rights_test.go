package nodetest_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newAuthorizedFollowed has an authorizer on both sides, and all may use what has no ACL.
func newAuthorizedFollowed(t *testing.T) *followed {
	return newFollowed(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true")
}

func allowed(user string, op acl.Operation, on acl.ResourceType, name string) acl.Binding {
	return acl.Binding{Type: on, Name: name, Pattern: acl.Literal, Principal: "User:" + user, Host: "*", Operation: op, Permission: acl.Allow}
}

func (f *followed) createACLs(on *brokertest.Broker, bindings ...acl.Binding) {
	f.t.Helper()
	var r kmsg.CreateACLsRequest
	for _, b := range bindings {
		r.Creations = append(r.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(b.Type), ResourceName: b.Name, ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern),
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	_, err := r.RequestWith(f.ctx, on.Client())
	require.NoError(f.t, err)
}

func (f *followed) setQuota(admin *kadm.Client, user string, rate float64) {
	f.t.Helper()
	_, err := admin.AlterClientQuotas(f.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate, Remove: rate == 0}},
	}})
	require.NoError(f.t, err)
}

func (f *followed) quotaOf(user string) float64 {
	return f.target.Image().Quotas.Get(quota.Entity{User: quota.Name{Kind: quota.Named, Text: user}})[quota.ProducerByteRate].Rate
}

func TestACLsAreNotCopiedIntoAClusterWithoutAnAuthorizer(t *testing.T) {
	t.Parallel()
	source := brokertest.Start(t, t.TempDir(), "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS")
	f := followedOf(t, source, brokertest.Start(t, t.TempDir()))
	f.createACLs(source, allowed("ann", acl.Read, acl.Topic, "orders"))
	create := mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{source.Addr}}}
	if _, err := brokertest.Mirrors(t, f.target.Addr).Create(f.ctx, "m", create, nil); err == nil || !strings.Contains(err.Error(), "--no-acls") {
		t.Errorf("the mirror's creation has ended with %v", err)
	}
	f.mirror(model.MirrorSpec{NoACLs: true})
}

func TestAMirrorRemovesOnlyTheACLsAndQuotasThatItHasCopied(t *testing.T) {
	t.Parallel()
	f := newAuthorizedFollowed(t)
	copied, own := allowed("ann", acl.Read, acl.Group, "g"), allowed("ann", acl.Read, acl.Group, "h")
	lockout := allowed("ANONYMOUS", acl.All, acl.Cluster, acl.ClusterName)
	f.createACLs(f.source, copied, own, lockout)
	f.createACLs(f.target, own)
	f.setQuota(f.from.Admin, "ann", 1000)
	f.setQuota(f.from.Admin, "bob", 1000)
	f.setQuota(f.to.Admin, "bob", 2000)
	f.mirror(model.MirrorSpec{Rights: model.RightsAll})
	require.Until(f.t, "they are copied", func() bool {
		left := f.status().LeftOut
		return f.target.Image().ACLs.Has(copied) && f.quotaOf("ann") == 1000 &&
			hasLeftOut(left, lockout.String()) && hasLeftOut(left, "user=bob: producer_byte_rate")
	})
	f.setQuota(f.from.Admin, "ann", 3000)
	require.Until(f.t, "the quota is changed", func() bool { return f.quotaOf("ann") == 3000 })

	_, err := f.from.Admin.DeleteACLs(f.ctx, kadm.NewACLs().Groups().Allow().AllowHosts().Operations().ResourcePatternType(kadm.ACLPatternAny))
	require.NoError(t, err)
	f.setQuota(f.from.Admin, "bob", 0)
	f.setQuota(f.from.Admin, "ann", 0)
	require.Until(f.t, "the copies and their notes are removed", func() bool {
		image := f.target.Image()
		return !image.ACLs.Has(copied) && f.quotaOf("ann") == 0 && !slices.ContainsFunc(slices.Collect(maps.Keys(image.Mirrors.ByName("m").RawNotes)), func(key string) bool {
			return strings.HasPrefix(key, "acl/") || strings.HasPrefix(key, "quota/")
		})
	})
	if !slices.Equal(slices.Collect(f.target.Image().ACLs.All()), []acl.Binding{own}) || f.quotaOf("bob") != 2000 {
		t.Error("the cluster's own ACLs or quotas have changed")
	}
}

func TestAFenceLocksNoReaderOutAndIsNotCopied(t *testing.T) {
	t.Parallel()
	f := newAuthorizedFollowed(t)
	f.from.CreateTopic("open", 1, 1)
	f.createACLs(f.source, allowed("ANONYMOUS", acl.All, acl.Topic, "orders"))
	f.mirror(model.MirrorSpec{})
	require.NoError(t, f.write(f.source, "open", 1))
	producer := f.source.Client(kgo.TransactionalID("t"))
	require.NoError(t, producer.BeginTransaction())
	producer.Send(&kgo.Record{Topic: "orders"})

	done := make(chan error, 1)
	go func() {
		_, err := f.promote(mirrorjob.Promote{Fence: true})
		done <- err
	}()
	require.Until(f.t, "the source is fenced", func() bool { return settingOfTopic(f.source, "open", fence.Setting) != "" })
	later := allowed("ann", acl.Read, acl.Group, "g")
	f.createACLs(f.source, later)
	require.Until(f.t, "the mirror has seen the fence", func() bool { return f.target.Image().ACLs.Has(later) })
	require.NoError(t, producer.EndTransaction(f.ctx, kgo.TryAbort))
	require.NoError(t, <-done)

	for topic, want := range map[string]error{"orders": kerr.TopicAuthorizationFailed, "open": kerr.MessageTooLarge} {
		if err := f.write(f.source, topic, 1); !errors.Is(err, want) {
			t.Errorf("a write to %s at the source: %v", topic, err)
		}
		require.NoError(t, f.write(f.target, topic, 1))
		require.NoError(t, f.source.Client(kgo.ConsumeTopics(topic)).PollRecords(f.ctx, 1).Err())
	}

	_, liftErr := f.unfence(mirrorjob.Unfence{Accept: loss.Consent{"topic"}})
	require.NoError(t, liftErr)
	require.NoError(t, errors.Join(f.write(f.source, "orders", 1), f.write(f.source, "open", 1)))
}
