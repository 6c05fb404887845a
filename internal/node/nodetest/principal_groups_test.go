package nodetest_test

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	adminaccess "github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// teams is a provider whose scopes are groups, and a super user's client of the nodes that take its tokens.
type teams struct {
	*testing.T
	provider *oauthtest.Server
	root     *testclient.Client
}

func newTeams(t *testing.T) (*teams, []string) {
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	return &teams{T: t, provider: provider}, []string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,OAUTHBEARER", saslUsers("sasl_plaintext"),
		"sasl.oauthbearer.jwks.endpoint.url=" + provider.JWKSURL, "sasl.oauthbearer.expected.issuer=" + provider.Issuer,
		"sasl.oauthbearer.expected.audience=" + provider.Audience, "sasl.oauthbearer.groups.claim.delimiter=space",
		"listener.name.sasl_plaintext.oauthbearer.sasl.oauthbearer.groups.claim.name=scope", "delegation.token.secret.key=key",
		"authorizer.class.name=" + settings.StandardAuthorizer, "super.users=User:bob;Group:ops",
	}
}

func ofGroup(name string, p acl.Permission, op acl.Operation, topic string) acl.Binding {
	return acl.Binding{Type: acl.Topic, Name: topic, Pattern: acl.Literal, Principal: "Group:" + name, Host: "*", Operation: op, Permission: p}
}

func (g *teams) create(all ...acl.Binding) {
	g.Helper()
	for _, b := range all {
		_, err := adminaccess.CreateACLs(brokertest.Context(g), g.root, []adminaccess.Binding{adminaccess.BindingOf(b)})
		require.NoError(g.T, err)
	}
}

func (g *teams) claiming(groups string) sasl.Mechanism {
	return saslLogin{"OAUTHBEARER", "alice", g.provider.ScopedToken("alice", groups, time.Hour)}.franz()
}

func (g *teams) logIn(c *brokertest.Raw, m sasl.Mechanism) *brokertest.Raw {
	g.Helper()
	_, err := saslExchange(g.T, c, m)
	require.NoError(g.T, err)
	return c
}

// sees checks which topics a connection may describe.
func (g *teams) sees(c *brokertest.Raw, want ...string) {
	g.Helper()
	var got []string
	for _, topic := range c.Ask(&kmsg.MetadataRequest{Version: 9}).(*kmsg.MetadataResponse).Topics {
		got = append(got, *topic.Topic)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		g.Errorf("the connection sees %q, want %q", got, want)
	}
}

func TestGroupsApplyToOpenConnectionsAndDelegationTokens(t *testing.T) {
	t.Parallel()
	g, secured := newTeams(t)
	dir, ctx := t.TempDir(), brokertest.Context(t)
	b := brokertest.Start(t, dir, append(secured, "audit.log.destination=file")...)
	g.root = b.Client(kgo.SASL(saslPlain("bob")))
	for _, name := range []string{"a", "b", "c"} {
		g.root.CreateTopic(name, 1, 1)
	}
	g.create(ofGroup("listed", acl.Allow, acl.Write, "a"), ofGroup("listed", acl.Allow, acl.Read, "b"),
		ofGroup("dev", acl.Allow, acl.Read, "c"), ofGroup("guests", acl.Deny, acl.All, "b"))
	byPassword, byClaim := g.logIn(b.Raw(t), saslPlain("alice")), g.logIn(b.Raw(t), g.claiming("dev guests"))
	g.sees(byPassword)
	g.sees(byClaim, "c")

	require.NoError(t, adminaccess.AlterGroup(ctx, g.root, "listed", []string{"alice"}, nil))
	g.sees(byPassword, "a", "b")
	g.sees(byClaim, "a", "c")
	idempotent := b.Client(kgo.SASL(saslPlain("alice")))
	idempotent.Send(&kgo.Record{Topic: "a"})

	token := byClaim.Ask(&kmsg.CreateDelegationTokenRequest{Version: 3}).(*kmsg.CreateDelegationTokenResponse)
	require.NoError(t, kerr.ErrorForCode(token.ErrorCode))
	byToken := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism()
	g.sees(g.logIn(b.Raw(t), byToken), "a")

	g.sees(g.logIn(byClaim, g.claiming("other")), "a", "b")
	require.NoError(t, adminaccess.AlterGroup(ctx, g.root, "listed", nil, []string{"alice"}))
	g.sees(byPassword)
	g.sees(g.logIn(byClaim, g.claiming("ops guests")), "a", "b", "c")

	b.Stop()
	log, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	require.NoError(t, err)
	changes := 0
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, "listed") && strings.Contains(line, "User:alice") {
			changes++
		}
	}
	if changes != 2 || !strings.Contains(string(log), `"groups":"dev,guests"`) {
		t.Errorf("the audit log lacks a membership:\n%s", log)
	}
}

// Each node leads one partition, so records take tickets to other nodes, and the registry forwards from two.
func TestAClaimFollowsItsUserToOtherNodes(t *testing.T) {
	t.Parallel()
	g, secured := newTeams(t)
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, append(secured, "http.addr=127.0.0.1:0")...)
	g.root = cluster.Client(kgo.SASL(saslPlain("bob")))
	g.root.EnsureTopic("t", 3, 3)
	g.create(ofGroup("dev", acl.Allow, acl.All, "t"), ofGroup("guests", acl.Deny, acl.All, "t"))
	web := &http.Client{Transport: new(http.Transport)}
	defer web.CloseIdleConnections()
	const schema = `{"schema":"\"int\""}`
	for _, node := range cluster.Nodes {
		for _, groups := range []string{"dev", "dev guests", "other"} {
			token, want := g.provider.ScopedToken("alice", groups, time.Hour), cmp.Or(map[string]int{"dev": 200}[groups], 403)
			post := func(path, contentType, body string) error {
				r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, node.HTTPURL()+path, strings.NewReader(body))
				r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {contentType}}
				response, err := web.Do(r)
				require.NoError(t, err)
				response.Body.Close()
				if response.StatusCode != want {
					return fmt.Errorf("%s with the groups %q: status %d", path, groups, response.StatusCode)
				}
				return nil
			}
			require.Eventually(t, func() error {
				return cmp.Or(post("/subjects/t-value/versions", "application/json", schema),
					post("/topics/t", "application/vnd.kafka.json.v2+json", `{"records":[{"partition":0},{"partition":1},{"partition":2}]}`))
			})
			registry := schemaclient.Over(node.Client(kgo.SASL(g.claiming(groups))).SeedBrokers()[0])
			response, err := registry(brokertest.Context(t), rest.Request{Method: http.MethodPost, Target: "/subjects/t-value/versions",
				Body: []byte(schema)})
			if err != nil || response.Status != want {
				t.Errorf("the registry at Kafka's port with the groups %q: status %d, %v", groups, response.Status, err)
			}
		}
	}
}
