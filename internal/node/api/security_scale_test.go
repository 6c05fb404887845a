package api

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/testkit/require"
)

// crowdedNode returns a node with some users, each with a credential, a token, a quota and an ACL.
func crowdedNode(t testing.TB, users int) *laggingNode {
	var records []meta.Record
	for i := range users {
		name := "user-" + strconv.Itoa(i)
		who, expiry := loggedIn(name).Principal, model.TimestampOf(time.UnixMilli(0).Add(time.Hour))
		records = append(records,
			&meta.CredentialRecord{User: name, Mechanism: credential.SHA512, SCRAM: credential.SCRAM{Iterations: 4096}},
			&meta.TokenRecord{Token: credential.Token{ID: model.NewUUID().String(), Owner: who, Requester: who, Expiry: expiry, Max: expiry}},
			&meta.QuotaRecord{Entity: quota.Entity{User: quota.Name{Kind: quota.Named, Text: name}}, Key: quota.ProducerByteRate, Rate: 1e9},
			&meta.ACLRecord{Binding: acl.Binding{Type: acl.Topic, Name: "topic-" + strconv.Itoa(i), Pattern: acl.Literal,
				Principal: who.String(), Host: "*", Operation: acl.Write, Permission: acl.Allow}})
	}
	n := newLaggingNode(t)
	var err error
	n.newest, err = meta.Build(records...)
	require.NoError(t, err)
	n.Image = func() *meta.Image { return n.newest }
	return n
}

// securityStep is a request, or a part of one, that concerns one user.
type securityStep struct {
	name string
	run  func()
}

// securitySteps returns steps that can be repeated. Changes include the controller's decision and the next image.
func securitySteps(n *laggingNode) []securityStep {
	const name = "user-7"
	admin, user, principal := loggedIn("admin"), loggedIn(name), "User:"+name
	var mac []byte
	for token := range n.newest.Tokens.Concerning(user.Principal) {
		mac = n.Tokens.HMAC(token.ID)
	}
	check := func(ok bool) {
		n.sent = n.sent[:0]
		if !ok {
			n.t.Error("a step has failed")
		}
	}
	rate := 1e9
	return []securityStep{
		{"credential-lookup", func() { _, ok := n.newest.Users.Credential(name, credential.SHA512); check(ok) }},
		{"quota-lookup", func() { _, ok := n.newest.Quotas.ForClient(quota.ProducerByteRate, name, "app"); check(ok) }},
		{"authorization", func() {
			check(n.Authorizer.Allows(n.newest.ACLs, acl.Subject{Principal: user.Principal}, acl.Write, acl.Topic, "topic-7"))
		}},
		{"write-anywhere", func() {
			check(n.Authorizer.AllowsAny(n.newest.ACLs, acl.Subject{Principal: user.Principal}, acl.Write, acl.Topic))
		}},
		{"token-renew", func() {
			check(responseTo[*kmsg.RenewDelegationTokenResponse](n, user, &kmsg.RenewDelegationTokenRequest{HMAC: mac}).ErrorCode == 0)
		}},
		{"token-create-and-expire", func() {
			expire := &kmsg.ExpireDelegationTokenRequest{HMAC: n.newToken(user, "").HMAC, ExpiryPeriodMillis: -1}
			check(responseTo[*kmsg.ExpireDelegationTokenResponse](n, user, expire).ErrorCode == 0)
		}},
		{"token-describe", func() {
			check(len(responseTo[*kmsg.DescribeDelegationTokenResponse](n, user, new(kmsg.DescribeDelegationTokenRequest)).TokenDetails) == 1)
		}},
		{"credential-set", func() { check(n.setPassword(name, []byte("salted")).ErrorCode == 0) }},
		{"quota-set", func() {
			rate++
			check(n.setQuota("producer_byte_rate", rate, kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: new(name)}).ErrorCode == 0)
		}},
		{"quota-describe", func() {
			check(len(responseTo[*kmsg.DescribeClientQuotasResponse](n, admin, &kmsg.DescribeClientQuotasRequest{
				Components: []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "user", Match: new(name)}},
			}).Entries) == 1)
		}},
		{"acl-create-and-delete", func() {
			n.allow(name, acl.Read, acl.Topic, "other")
			check(len(responseTo[*kmsg.DeleteACLsResponse](n, admin, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
				ResourceType: kmsg.ACLResourceTypeAny, ResourceName: new("other"), ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
				Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
			}}}).Results[0].MatchingACLs) == 1)
		}},
		{"acl-describe", func() {
			check(len(responseTo[*kmsg.DescribeACLsResponse](n, admin, &kmsg.DescribeACLsRequest{
				ResourceType: kmsg.ACLResourceTypeAny, Principal: &principal, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
				Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
			}).Resources) == 1)
		}},
	}
}

// Allocations stand for the cost, since times vary. Computing each token's HMAC, for one, allocates for each.
func TestRequestsDoNotGrowWithTheNumberOfUsers(t *testing.T) {
	few, many := securitySteps(crowdedNode(t, 10)), securitySteps(crowdedNode(t, 2000))
	for i, step := range few {
		if a, b := testing.AllocsPerRun(3, step.run), testing.AllocsPerRun(3, many[i].run); b > 2*a+100 {
			t.Errorf("%s allocates %v times among few users, and %v among many", step.name, a, b)
		}
	}
}

func BenchmarkSecurity(b *testing.B) {
	for _, users := range []int{100, 99_999} { // the last of 100,000 tokens is created here
		for _, step := range securitySteps(crowdedNode(b, users)) {
			b.Run(fmt.Sprint(step.name, "/", users), func(b *testing.B) {
				step.run()
				b.ReportAllocs()
				for b.Loop() {
					step.run()
				}
			})
		}
	}
}
