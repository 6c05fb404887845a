package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// kafkaUser returns a KafkaUser with an ACL and a quota. Its login may be "".
func kafkaUser(name, login string) string {
	if login != "" {
		login = "authentication: {type: " + login + "}, "
	}
	return fmt.Sprintf("---\n{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: %s}, spec: {%squotas: {producerByteRate: 9}, "+
		"authorization: {type: simple, acls: [{resource: {type: topic, name: t}, operations: [Read]}]}}}\n", name, login)
}

func TestACertificateGetsThePrincipalsOfTheListeners(t *testing.T) {
	// want has the users that are declared, and with a minus those that become absent.
	f := func(text, want string, nodes ...map[string]string) {
		t.Helper()
		resolved, err := newIdentities(nodes...).resolve(parse(t, text))
		var got []string
		for _, u := range resolved.Of(manifest.User) {
			acls, quotas := resolved[partsOf(u.Name)[1]], resolved[partsOf(u.Name)[2]]
			switch {
			case u.Absent && acls.Absent && quotas.Absent:
				got = append(got, "-"+u.Name)
			case len(acls.Bindings) > 0 && acls.Bindings[0].Principal == "User:"+u.Name && quotas.Owner() == u.Key:
				got = append(got, u.Name)
			}
		}
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && strings.Join(got, " ") != want {
			t.Errorf("got %q, %v; want %s", got, err, want)
		}
	}
	const short, ofB = "RULE:^CN=(.*)$/$1/", "listener.name.b." + mappingSetting
	node := func(rules string, more ...string) map[string]string {
		values := map[string]string{
			"listeners": "SSL://:1,b://:2", "listener.security.protocol.map": "B:SSL", "ssl.client.auth": "required", mappingSetting: rules,
		}
		for pair := range slices.Chunk(more, 2) {
			values[pair[0]] = pair[1]
		}
		return values
	}
	tls, scram := kafkaUser("app", "tls-external"), kafkaUser("app", "scram-sha-512")
	f(tls, "CN=app -app", node("DEFAULT"))
	f(tls, "-CN=app app", node(short))
	f(tls, "-CN=app -app cn=app", node("RULE:^(.*)$/$1/L"))
	f(tls, "APP -CN=app app", node(short, ofB, short+"U"))
	f(tls, "CN=app app", node(short), node("DEFAULT"))
	f(tls, "-CN=app app", node(short, ofB, "RULE:^OU=.*$/x/"))
	f(tls, "-CN=app app", node(short, ofB, "DEFAULT", "listener.name.b.ssl.client.auth", "none"))
	f(tls, "-CN=app app", node(short, ofB, "DEFAULT", "listener.security.protocol.map", "B:SASL_SSL"))
	f(tls, "-CN=app app", node(short, ofB, "DEFAULT", "controller.listener.names", "B"))
	f(tls, "-CN=app app", node(short, "listeners", "PLAINTEXT://:1"))
	f(tls, "no rule", node("RULE:^CN=(.*),O=x$/$1/"))
	f(tls, "cannot be applied here", node("RULE:^(?=C).*$/x/"))
	f(scram, "-CN=app app", node("RULE:^(?=C).*$/x/"))
	f(scram, "-APP -CN=app app", node(short+"U"))
	f(scram, "-CN=app app", node("RULE:^CN=.*$/everybody/"))
	f(kafkaUser("app", ""), "-CN=app app", node(short))
	f(scram+tls, "CN=app app", node("DEFAULT"))
	f(scram+tls, "User:app, who is also declared at -:2", node(short))
	f("users: {app: {password_env: X}}\n"+tls, "also declared at -:1", node(short))
	f(tls+kafkaUser("web", "tls-external"), "also declared", node("RULE:^CN=.*$/everybody/"))
}

func TestACertificateDoesNotTakeOverAnotherUser(t *testing.T) {
	resolved, err := newIdentities(map[string]string{mappingSetting: "RULE:^CN=(.*)-.*$/$1/"}).resolve(parse(t, kafkaUser("team-a", "tls-external")))
	require.NoError(t, err)
	if _, err := compare(resolved, &state{objects: parse(t, "users: {team: {mechanisms: SCRAM-SHA-512}}")}, false); err == nil {
		t.Error("the user team loses its password")
	}
}

func TestACertificateThatKeepsRightsIsNamed(t *testing.T) {
	f := func(rules, have, text, want string) {
		t.Helper()
		ids := newIdentities(map[string]string{mappingSetting: rules})
		resolved, err := ids.resolve(parse(t, text))
		require.NoError(t, err)
		p, err := compare(resolved, &state{objects: parse(t, have)}, false)
		require.NoError(t, err)
		p.warnOfCertificates(resolved, ids)
		for _, s := range p.Steps {
			p.Warnings = append(p.Warnings, s.Warnings...)
		}
		if got := strings.Join(p.Warnings, " "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	rights := func(user string) string { return fmt.Sprintf("acls: {%q: [{allow: read, topic: t}]}", user) }
	const short, absent = "RULE:^CN=(.*)$/$1/", "users: {ext: {absent: true}}"
	f("DEFAULT", rights("CN=ext"), absent, `write users: {"CN=ext": {absent: true}}`)
	f("DEFAULT", "groups: {g: {members: ['CN=ext,O=x']}}", absent, "as User:CN=ext,O=x.")
	f(short+"U", rights("EXT"), absent, "as User:EXT.")
	f("DEFAULT", rights("CN=extra"), absent, "")
	f("DEFAULT", rights("CN=ext"), absent+"\n"+rights("CN=ext"), "")
	f(short, rights("ext"), absent, "")
	scram := kafkaUser("ext", "scram-sha-512")
	f(short, rights("ext"), scram, "still logs in as User:ext")
	f(short, rights("other"), scram, "")
	f(short, scram, scram, "")
	f("DEFAULT", rights("CN=ext"), scram, "")
}

func TestAUserKeepsNothingOfItsOldLogin(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), withACLs[0], "super.users=User:root", "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=PLAIN", "delegation.token.secret.key=a-key-that-is-long-enough",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret";`)
	c, err := client.New(client.Options{Servers: []string{b.Addr}, Timeout: time.Minute, SASL: plain.Auth{User: "root", Pass: "secret"}.AsMechanism()})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	target := &Target{Cluster: c, Timeout: time.Minute, Caller: "User:root", Password: func(*manifest.Object) (string, error) { return "a long password", nil }}
	apply := func(text string) {
		t.Helper()
		require.NoError(t, target.makeAndApply(t.Context(), parse(t, text)))
		if p, err := target.Make(t.Context(), parse(t, text)); err != nil || len(p.Steps) > 0 {
			t.Fatalf("afterwards: %v, %+v", err, p)
		}
	}
	furnish := func(user string) {
		t.Helper()
		apply(fmt.Sprintf("groups: {g: {members: [other, %s]}}\nquotas: [{user: %[1]s, client_id: c, limits: {producer_byte_rate: 1}}]", user))
		r, err := (&kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &user}).RequestWith(t.Context(), c)
		require.NoError(t, err)
		require.NoError(t, client.ResponseError(r.ErrorCode, nil))
	}
	has := func(want string) {
		t.Helper()
		observed := target.observer(c)
		for _, kind := range []manifest.Kind{manifest.User, manifest.ACLs, manifest.Quota, manifest.Group} {
			require.NoError(t, observed.read(t.Context(), kind, nil))
		}
		var got []string
		for _, o := range observed.objects.Of() {
			got = append(got, o.Key.String())
			if o.Kind == manifest.Group {
				got = append(got, o.Users()...)
			}
		}
		for token := range b.Image().Tokens.All() {
			got = append(got, "token of "+token.Owner.Name)
		}
		if strings.Join(got, ", ") != want {
			t.Fatalf("the cluster has %q", got)
		}
	}
	apply("users: {app: {mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512]}}")
	furnish("app")
	apply("users: {app: {}}")
	has("group g, app, other, quota of user=app,client-id=c, user app, token of app")
	apply(kafkaUser("app", "tls-external"))
	has("acls of User:CN=app, group g, other, quota of user=CN=app")
	furnish("CN=app")
	apply(kafkaUser("app", "scram-sha-512"))
	has("acls of User:app, group g, other, quota of user=app, user app")
	apply(kafkaUser("app", ""))
	has("acls of User:app, group g, other, quota of user=app")
	furnish("app")
	if p, err := target.Make(t.Context(), parse(t, kafkaUser("app", ""))); err != nil || !strings.Contains(fmt.Sprint(p.Warnings), "still log in") {
		t.Errorf("with a token and no authentication: %v, %+v", err, p)
	}
	apply(kafkaUser("app", "scram-sha-512"))
	has("acls of User:app, group g, app, other, quota of user=app, quota of user=app,client-id=c, user app")
	apply("users: {app: {mechanisms: []}}")
	has("group g, app, other, quota of user=app,client-id=c")
	furnish("app")
	apply("users: {app: {absent: true}}")
	has("group g, other")
}

func TestWhateverRemovesOrDeniesAsks(t *testing.T) {
	t.Parallel()
	target := newTarget(t, brokertest.Start(t, t.TempDir(), append(withACLs, "allow.everyone.if.no.acl.found=true")...).Addr, unlimited)
	const denial = "acls: [{deny: write, topic: t}]"
	require.NoError(t, target.makeAndApply(t.Context(), parse(t, `
topics: {t: {settings: {cleanup.policy: compact}}}
consumer_groups: {c: {settings: {share.auto.offset.reset: earliest}}}
policies: {p.: {rules: {partitions.max: 5, partitions.total.max: 9}}}
users: {u: {password_env: X, quotas: {producer_byte_rate: 1, consumer_byte_rate: 1}}}
groups: {free: {members: [a]}, bound: {members: [a], `+denial+"}}")))
	for text, want := range map[string]bool{
		"topics: {t: {}}":                                                             true,
		"consumer_groups: {c: {}}":                                                    true,
		"policies: {p.: {rules: {partitions.max: 5}}}":                                true,
		"users: {u: {quotas: {producer_byte_rate: 1}}}":                               true,
		"acls: {m: [{deny: all, cluster: true}]}":                                     true,
		"acls: {m: [{allow: read, topic: open}]}":                                     true,
		"groups: {bound: {members: [a, b], " + denial + "}}":                          true,
		"groups: {free: {members: [a, b]}}":                                           false,
		"acls: {m: [{allow: read, topic: t}]}":                                        false,
		"topics: {t: {settings: {cleanup.policy: compact, segment.ms: 1h}}, new: {}}": false,
		"policies: {p.: {rules: {partitions.max: 6, partitions.total.max: 9}}}":       false,
	} {
		p, err := target.Make(t.Context(), parse(t, text))
		require.NoError(t, err)
		if got := slices.ContainsFunc(p.Steps, (*Step).Removes); got != want || len(p.Steps) == 0 {
			t.Errorf("%s: %d steps, asks: %t", text, len(p.Steps), got)
		}
	}
}
