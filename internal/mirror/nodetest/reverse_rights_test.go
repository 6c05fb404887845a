package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// granted returns two sites after a promotion. East had allowed the users to read a topic, which may be "*".
func granted(t *testing.T, topic string, users ...string) *reversal {
	s := mirroredWith(t, withACLs(), nil)
	for _, user := range users {
		_, err := s.east.Client().Admin.CreateACLs(s.ctx, readACL(user, topic))
		require.NoError(t, err)
	}
	s.promote(s.west, false)
	return s
}

func readACL(user, topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:" + user).AllowHosts("*").Operations(kadm.OpRead)
}

func (s *reversal) revoke(b *brokertest.Broker, user string) {
	s.Helper()
	deleted, err := b.Client().Admin.DeleteACLs(s.ctx, readACL(user, "orders"))
	if err != nil || len(deleted[0].Deleted) != 1 {
		s.Fatalf("revoke: %v, %v", deleted, err)
	}
}

func (s *reversal) expectReaders(b *brokertest.Broker, want string) {
	s.Helper()
	admin := b.Client().Admin
	require.Eventually(s, func() error {
		described, err := admin.DescribeACLs(s.ctx, readACL("", "orders").Allow())
		if err != nil {
			return err
		}
		var users []string
		for _, d := range described[0].Described {
			users = append(users, strings.TrimPrefix(d.Principal, "User:"))
		}
		slices.Sort(users)
		if strings.Join(users, " ") != want {
			return fmt.Errorf("%v may read, want %s", users, want)
		}
		return nil
	})
}

func TestARevokedRightStaysRevokedThereAndBack(t *testing.T) {
	s := granted(t, "orders", "ann", "bob", "cyd", "dan")
	s.revoke(s.west, "ann")
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.expectReaders(s.east, "bob cyd dan")
	s.revoke(s.west, "bob")
	s.promote(s.east, false)
	s.expectReaders(s.east, "cyd dan")

	s.revoke(s.east, "cyd")
	_, _, err = s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	s.expectReaders(s.west, "dan")
}

func TestARightThatWouldComeBackNeedsConsent(t *testing.T) {
	s := granted(t, "orders", "ann", "bob")
	s.revoke(s.east, "ann")
	if _, _, err := s.reverse(s.west, reverse.Options{}); err == nil || !strings.Contains(err.Error(), "User:ann") {
		t.Errorf("towards chronik: %v", err)
	}
	s.revoke(s.west, "bob")
	if _, _, err := s.copyBack(reverse.Options{}); err == nil || !strings.Contains(err.Error(), "User:bob") {
		t.Errorf("towards Kafka: %v", err)
	}
}

func TestADenialThatTheOldSideLosesIsInTheAccount(t *testing.T) {
	s := mirroredWith(t, withACLs(), nil)
	denial := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:eve").DenyHosts("*").Operations(kadm.OpRead)
	_, err := s.east.Client().Admin.CreateACLs(s.ctx, denial)
	require.NoError(t, err)
	s.promote(s.west, false)
	_, err = s.west.Client().Admin.DeleteACLs(s.ctx, denial)
	require.NoError(t, err)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if a := plan.Account; len(a) != 1 || !strings.HasPrefix(a[0].Name, "DENY User:eve") {
		t.Errorf("account: %+v", a)
	}
}

func withACLs() []string {
	return []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
}

func TestTheWayBackNamesTheRightsThatClientsLose(t *testing.T) {
	s := granted(t, "orders", "ann", "bob")
	s.revoke(s.east, "ann")
	s.west.Client().CreateTopic("stays", 1, 1)
	for user, topic := range map[string]string{"cyd": "planned", "dan": "stays"} {
		_, err := s.west.Client().Admin.CreateACLs(s.ctx, readACL(user, topic))
		require.NoError(t, err)
	}
	plan, _, err := s.copyBack(reverse.Options{ExcludedTopics: []string{"stays"}})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Account); len(plan.Account) != 2 || !strings.Contains(got, "User:ann") || !strings.Contains(got, "User:cyd") {
		t.Errorf("account: %s", got)
	}
}

func TestAFailBackNamesARevokedRightThatAWildcardGrants(t *testing.T) {
	s := granted(t, "*", "ann")
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.revoke(s.west, "ann")
	_, err = brokertest.Mirrors(t, s.east.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20}})
	if err == nil || !strings.Contains(err.Error(), "User:ann") {
		t.Errorf("promote: %v", err)
	}
}

func TestAWildcardCanStillBeRevokedAfterARoundTrip(t *testing.T) {
	s := granted(t, "*", "ann")
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.promote(s.east, false)
	_, _, err = s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	s.expectReaders(s.east, "")
	s.expectReaders(s.west, "ann")
	_, err = s.east.Client().Admin.DeleteACLs(s.ctx, readACL("ann", "*"))
	require.NoError(t, err)
	s.expectReaders(s.west, "")
}

func TestARevokedRightThatBothSidesHadOfTheirOwnNeedsConsent(t *testing.T) {
	s := mirroredWith(t, withACLs(), nil)
	for _, b := range []*brokertest.Broker{s.west, s.east} {
		_, err := b.Client().Admin.CreateACLs(s.ctx, readACL("ann", "orders"))
		require.NoError(t, err)
	}
	promote := func(p mirrorjob.Promote) error {
		p.IdleMs = 20
		_, err := brokertest.Mirrors(t, s.west.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: &p})
		return err
	}
	require.NoError(t, promote(mirrorjob.Promote{DryRun: true})) // it compares the ACLs
	s.revoke(s.east, "ann")
	if err := promote(mirrorjob.Promote{}); err == nil || !strings.Contains(err.Error(), "User:ann") {
		t.Fatalf("promote: %v", err)
	}
	require.NoError(t, promote(mirrorjob.Promote{Accept: []string{"acl"}}))
	s.expectReaders(s.west, "ann")
	if _, _, err := s.reverse(s.west, reverse.Options{}); err == nil || !strings.Contains(err.Error(), "User:ann") {
		t.Errorf("reverse: %v", err)
	}
}

func TestAFailBackNamesARevokedRightOnAGroupThatAWildcardGrants(t *testing.T) {
	s := mirroredWith(t, withACLs(), nil)
	onGroup := func(name string) *kadm.ACLBuilder {
		return kadm.NewACLs().Groups(name).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").AllowHosts("*").Operations(kadm.OpRead)
	}
	_, err := s.east.Client().Admin.CreateACLs(s.ctx, onGroup("*"))
	require.NoError(t, err)
	s.promote(s.west, false)
	_, _, err = s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	deleted, err := s.west.Client().Admin.DeleteACLs(s.ctx, onGroup("g"))
	if err != nil || len(deleted[0].Deleted) != 1 {
		t.Fatalf("revoke: %v, %v", deleted, err)
	}
	_, err = brokertest.Mirrors(t, s.east.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20}})
	if err == nil || !strings.Contains(err.Error(), "User:ann") {
		t.Errorf("promote: %v", err)
	}
}
