package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/testkit/require"
)

// laggingNode is a handler whose controller is another node. It learns what that has decided
// only when it catches up.
type laggingNode struct {
	*Handler
	t      testing.TB
	newest *meta.Image
	sent   []byte // all commands, as they have travelled
	err    error  // of the next commands
}

func newLaggingNode(t testing.TB) *laggingNode {
	first := &meta.Image{Version: meta.Newest}
	n := &laggingNode{t: t, newest: first}
	n.Handler = New(Services{
		Image: func() *meta.Image { return first }, CatchUp: func(context.Context) *meta.Image { return n.newest }, Controller: n,
		Authorizer: acl.NewAuthorizer(acl.Config{SuperUsers: []model.Principal{loggedIn("admin").Principal}}),
		Tokens:     credential.TokenConfig{Secret: "secret", Expiry: time.Hour, LifetimeMax: 24 * time.Hour},
	})
	return n
}

// Submit implements Controller, at a time that stands still at 0.
func (n *laggingNode) Submit(_ context.Context, command controller.Command) (any, error) {
	b, err := controller.EncodeCommand(command)
	n.sent = append(n.sent, b...)
	if err != nil || n.err != nil {
		return nil, cmp.Or(err, n.err)
	}
	records, result, err := command.Decide(n.newest, controller.Env{Now: time.UnixMilli(0), NewID: model.NewUUID})
	if err == nil {
		n.newest, err = n.newest.After(records, n.newest.Index+1)
	}
	return result, err
}

func loggedIn(name string) *server.ConnInfo {
	return &server.ConnInfo{Principal: model.Principal{Type: "User", Name: name}, Authenticated: true, Remote: new(net.TCPAddr)}
}

// responseTo has a request answered, in its newest version.
func responseTo[A kmsg.Response](n *laggingNode, conn *server.ConnInfo, r kmsg.Request) A {
	n.t.Helper()
	r.SetVersion(r.MaxVersion())
	reply, err := n.Start(n.t.Context(), &server.Request{Key: r.Key(), Version: r.GetVersion(), Body: r.AppendTo(nil), Conn: conn})
	require.NoError(n.t, err)
	b, err := reply(n.t.Context(), nil)
	require.NoError(n.t, err)
	const headerBytes = 5
	answer := r.ResponseKind()
	require.NoError(n.t, answer.ReadFrom(b[headerBytes:]))
	return answer.(A)
}

// wantChanges compares all changes so far, without the attributes of the client.
func (n *laggingNode) wantChanges(want ...string) {
	n.t.Helper()
	var got []string
	for _, r := range slices.Backward(n.Changes()) {
		line, _, _ := strings.Cut(logLine(r), " client=")
		got = append(got, line)
	}
	if !slices.Equal(got, want) {
		n.t.Errorf("told\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (n *laggingNode) allow(who string, op acl.Operation, t acl.ResourceType, name string) kmsg.CreateACLsResponseResult {
	return responseTo[*kmsg.CreateACLsResponse](n, loggedIn("admin"), &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceType(t), ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + who, Host: "*", Operation: kmsg.ACLOperation(op), PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}).Results[0]
}

func (n *laggingNode) setPassword(user string, salted []byte) kmsg.AlterUserSCRAMCredentialsResponseResult {
	return responseTo[*kmsg.AlterUserSCRAMCredentialsResponse](n, loggedIn("admin"), &kmsg.AlterUserSCRAMCredentialsRequest{
		Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
			Name: user, Mechanism: 2, Iterations: 5000, Salt: []byte("salt"), SaltedPassword: salted,
		}},
	}).Results[0]
}

func (n *laggingNode) setQuota(
	key string, rate float64, entity ...kmsg.AlterClientQuotasRequestEntryEntity,
) kmsg.AlterClientQuotasResponseEntry {
	return responseTo[*kmsg.AlterClientQuotasResponse](n, loggedIn("admin"), &kmsg.AlterClientQuotasRequest{
		Entries: []kmsg.AlterClientQuotasRequestEntry{{
			Entity: entity, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: rate}},
		}},
	}).Entries[0]
}

// A node that lags has to enforce an ACL that it hears of in the middle of a request.
func TestRightsAreCheckedAgainAfterCatchingUp(t *testing.T) {
	n := newLaggingNode(t)
	n.allow("other", acl.Alter, acl.Cluster, acl.ClusterName)
	n.allow("other", acl.CreateTokens, acl.User, "User:b")
	n.sent, n.Authorizer = nil, acl.NewAuthorizer(acl.Config{AllowIfNoACL: true})
	n.allow("a", acl.Read, acl.Topic, "t")
	n.setPassword("a", []byte("x"))
	n.newToken(loggedIn("a"), "b")
	if len(n.sent) > 0 {
		t.Errorf("sent %s", n.sent)
	}
}

func TestACLsAreDescribedAndRecorded(t *testing.T) {
	n := newLaggingNode(t)
	n.allow("a", acl.Read, acl.Topic, "t")
	n.allow("b", acl.Write, acl.Topic, "t")
	n.allow("a", acl.Read, acl.Group, "g\xff")
	n.allow("a", acl.Read, acl.Cluster, "refused")
	all := &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
	if got := responseTo[*kmsg.DescribeACLsResponse](n, loggedIn("admin"), all).Resources; len(got) != 2 || len(got[0].ACLs) != 2 ||
		got[1].ResourceName != "g\ufffd" {
		t.Errorf("%+v", got)
	}
	ofB := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Principal: new("User:b"), Operation: 1, PermissionType: 1}
	responseTo[*kmsg.DeleteACLsResponse](n, loggedIn("admin"), &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{ofB, ofB}})
	n.err = context.DeadlineExceeded
	responseTo[*kmsg.DeleteACLsResponse](n, loggedIn("admin"), &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{ofB}})
	n.wantChanges(
		"ACL created acl=TOPIC:LITERAL:t for=User:a host=* operation=READ permission=ALLOW",
		"ACL created acl=TOPIC:LITERAL:t for=User:b host=* operation=WRITE permission=ALLOW",
		"ACL created acl=GROUP:LITERAL:g\ufffd for=User:a host=* operation=READ permission=ALLOW",
		"ACL deleted acl=TOPIC:LITERAL:t for=User:b host=* operation=WRITE permission=ALLOW",
		"ACLs deleted acl=ANY:ANY:(any) for=User:b host=(any) operation=ANY permission=ANY outcome=unknown: the "+
			"controller or the client went away, or time ran out")
}

func TestASaltedPasswordStaysOnItsNode(t *testing.T) {
	n, salted := newLaggingNode(t), bytes.Repeat([]byte("salted!!"), 8)
	n.setPassword("a", salted)
	n.setPassword("refused", nil)
	travelled := func(b []byte) bool { return bytes.Contains(n.sent, base64.StdEncoding.AppendEncode(nil, b)) }
	if !travelled(credential.FromSaltedPassword(credential.SHA512, nil, salted, 5000).StoredKey) || travelled(salted) {
		t.Errorf("sent %s", n.sent)
	}
	got := responseTo[*kmsg.DescribeUserSCRAMCredentialsResponse](n, loggedIn("admin"),
		new(kmsg.DescribeUserSCRAMCredentialsRequest)).Results
	if len(got) != 1 || len(got[0].CredentialInfos) != 1 || got[0].CredentialInfos[0].Iterations != 5000 {
		t.Errorf("%+v", got)
	}
	n.wantChanges("Credential set user=a mechanism=SCRAM-SHA-512 iterations=5000")
}

// Each entity has a rate of its own, by which it is known in the response.
func TestQuotasAreFoundByFilters(t *testing.T) {
	type (
		part      = kmsg.AlterClientQuotasRequestEntryEntity
		component = kmsg.DescribeClientQuotasRequestComponent
	)
	n, a := newLaggingNode(t), new("a")
	n.setQuota("producer_byte_rate", 5, part{Type: "client-id"}, part{Type: "user", Name: a})
	n.setQuota("producer_byte_rate", -1, part{Type: "user"})
	n.wantChanges("Quota altered entity=user=a client-id=(default) quota=producer_byte_rate old=(not set) new=5")
	n.setQuota("producer_byte_rate", 4, part{Type: "user", Name: a})
	n.setQuota("producer_byte_rate", 3, part{Type: "user"})
	n.setQuota("producer_byte_rate", 2, part{Type: "client-id", Name: a})
	n.setQuota("connection_creation_rate", 1, part{Type: "ip", Name: new("::1")})
	f := func(want string, strict bool, components ...component) {
		t.Helper()
		got := ""
		for _, e := range responseTo[*kmsg.DescribeClientQuotasResponse](n, loggedIn("admin"),
			&kmsg.DescribeClientQuotasRequest{Components: components, Strict: strict}).Entries {
			got += fmt.Sprint(e.Values[0].Value)
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f("12345", false)
	f("", true)
	f("45", false, component{EntityType: "user", Match: a})
	f("4", true, component{EntityType: "user", Match: a})
	f("3", false, component{EntityType: "user", MatchType: quotaOfDefault})
	f("34", true, component{EntityType: "user", MatchType: quotaOfAny})
	f("5", true, component{EntityType: "user", Match: a}, component{EntityType: "client-id", MatchType: quotaOfAny})
	f("1", true, component{EntityType: "ip", Match: new("0:0:0:0:0:0:0:1")})
	f("", false, component{EntityType: "user", Match: new("")})
}
