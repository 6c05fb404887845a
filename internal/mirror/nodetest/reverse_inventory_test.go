package nodetest_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (s *reversal) setPassword(b *brokertest.Broker, user string) {
	s.Helper()
	r, err := b.Client().Admin.AlterUserSCRAMs(s.ctx, nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: access.IterationsMin, Password: "secret"}})
	require.NoError(s, err)
	require.NoError(s, r.Error())
}

func (s *reversal) tryToPromote(b *brokertest.Broker, dryRun bool) (*mirrorjob.PromoteResult, error) {
	request := mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20, DryRun: dryRun, Ask: !dryRun}}
	return mirrors.Result[mirrorjob.PromoteResult](s.ctx, brokertest.Mirrors(s.T, b.Addr), request)
}

func namesIn(account loss.Account) (names []string) {
	for _, e := range account {
		names = append(names, e.Kind+":"+e.Name)
	}
	return names
}

func TestAUserOrMemberThatWasRemovedIsNotLetInAgain(t *testing.T) {
	s := mirroredWith(t, withACLs(), nil)
	for _, b := range []*brokertest.Broker{s.east, s.west} {
		for _, user := range []string{"ann", "bob", "cyd"} {
			s.setPassword(b, user)
		}
		require.NoError(t, access.AlterGroup(s.ctx, b.Client(), "payments", []string{"ann", "bob"}, nil))
	}
	s.setPassword(s.east, "operator") // only east has ever had these, so they were not revoked
	require.NoError(t, access.AlterGroup(s.ctx, s.east.Client(), "payments", []string{"operator"}, nil))
	s.promote(s.west, false)

	require.NoError(t, access.AlterGroup(s.ctx, s.west.Client(), "payments", nil, []string{"bob"}))
	_, err := s.west.Client().Admin.AlterUserSCRAMs(s.ctx, []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha256}}, nil)
	require.NoError(t, err)
	s.setPassword(s.west, "cyd")
	want := []string{"user:bob", "user:cyd", "member:User:bob in Group:payments"}
	if plan, _, err := s.copyBack(reverse.Options{}); err == nil || !slices.Equal(namesIn(plan.Account), want) {
		t.Errorf("the way back: %v, %+v", err, plan.Account)
	}
	if plan, _, err := s.reverse(s.west, reverse.Options{}); err != nil || !slices.Equal(namesIn(plan.Account), want) {
		t.Errorf("the reversal: %v, %+v", err, plan.Account)
	}
	if _, err := s.tryToPromote(s.east, false); err == nil || !strings.Contains(err.Error(), `user "bob"`) || !strings.Contains(err.Error(), "payments") {
		t.Errorf("the fail back: %v", err)
	}

	s.west.Stop()
	require.NoError(t, access.AlterGroup(s.ctx, s.east.Client(), "payments", nil, []string{"bob"}))
	failover := mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{DryRun: true, KeepAll: true}}
	r, err := mirrors.Result[mirrorjob.FailoverResult](s.ctx, brokertest.Mirrors(t, s.east.Addr), failover)
	require.NoError(t, err)
	if got := namesIn(r.Exceptions); !slices.Equal(got, want[:1]) || !slices.Contains(namesIn(r.Account), "policy:all") {
		t.Errorf("a failover without the source: %+v", r.Account)
	}
}

func TestAPromotionNamesEveryRowThatStaysBehindAndAsksNothing(t *testing.T) {
	s := mirroredWith(t, withACLs(), nil)
	if r, err := s.tryToPromote(s.west, true); err != nil || len(r.Account) > 0 {
		t.Fatalf("without anything but a topic and a group: %v, %+v", err, r)
	}
	east := s.east.Client()
	set := func(of kmsg.ConfigResourceType, name, setting, value string) {
		require.NoError(t, client.ConfigResources{Node: east, Type: of}.Alter(s.ctx, name, map[string]*string{setting: &value}))
	}
	s.setPassword(s.east, "ann")
	require.NoError(t, access.AlterGroup(s.ctx, east, "payments", []string{"ann"}, nil))
	set(extension.TopicPolicyResource, "team.", "partitions.max", "2")
	set(kmsg.ConfigResourceTypeBroker, "", "log.cleaner.threads", "2")
	set(kmsg.ConfigResourceTypeBroker, "1", "log.cleaner.backoff.ms", "100")
	set(kmsg.ConfigResourceTypeClientMetrics, "telemetry", "metrics", "*")
	set(kmsg.ConfigResourceTypeGroupConfig, "workers", "share.auto.offset.reset", "earliest")
	everybody := access.Entity{{Type: "user", Default: true}, {Type: "client-id", Name: "app"}}
	require.NoError(t, access.QuotaChange{Quotas: []access.Quota{{Entity: everybody, Name: "producer_byte_rate", Value: 1e9}}}.Send(s.ctx, east))
	_, err := east.Admin.CreateACLs(s.ctx, readACL("ann", "*"))
	require.NoError(t, err)
	s.east.Mirror("other", s.west, model.MirrorSpec{Topics: []string{"none"}, NoACLs: true, NoQuotas: true, NoSchemas: true})

	c, err := client.New(client.Options{Servers: []string{s.east.Addr}})
	require.NoError(t, err)
	defer c.Close()
	require.Eventually(t, func() error {
		if read, stored := holdings.Read(s.ctx, c), s.east.Image().Holdings(); !reflect.DeepEqual(read, stored) {
			return fmt.Errorf("a client reads\n%v\nand the metadata has\n%v", read, stored)
		}
		return nil
	})

	r, err := s.tryToPromote(s.west, false)
	require.NoError(t, err)
	here, named := s.west.Image().Holdings(), namesIn(r.Account)
	for _, row := range loss.Inventory() {
		for name := range s.east.Image().Holdings().Items[row.Kind] {
			if here.Has(row.Kind, name) == slices.Contains(named, row.Kind+":"+name) {
				t.Errorf("%s %s is both carried and named, or neither: %v", row.Kind, name, named)
			}
		}
	}
	if r.Planned || len(named) < 9 {
		t.Errorf("the promotion has asked, or named too little: %+v", r)
	}
}
