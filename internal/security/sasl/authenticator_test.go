package sasl

import (
	"context"
	"crypto/pbkdf2"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/sasl/oauth"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	scram256 = "SCRAM-SHA-256"
	scram512 = "SCRAM-SHA-512"
	password = "hunter2"
)

var tokenConfig = credential.TokenConfig{Secret: "the cluster's"}

type userOf struct {
	name      string
	mechanism credential.Mechanism
}

// cluster is an authenticator with its Credentials. It knows alice by PLAIN and SCRAM-SHA-256.
type cluster struct {
	*Authenticator
	users  map[userOf]credential.SCRAM
	tokens map[string]*credential.Token
	seed   []byte
	asked  struct{ users, seeds int }
}

func (c *cluster) SCRAM(user string, m credential.Mechanism) (credential.SCRAM, bool) {
	c.asked.users++
	keys, ok := c.users[userOf{user, m}]
	return keys, ok
}

func (c *cluster) Token(id string) *credential.Token { return c.tokens[id] }

func (c *cluster) Seed() []byte {
	c.asked.seeds++
	return c.seed
}

func (c *cluster) add(user, password string, m credential.Mechanism, iterations int) {
	salt := []byte("0123456789abcdefghijklmno")
	salted, _ := pbkdf2.Key(m.NewHash, password, salt, iterations, m.NewHash().Size())
	c.users[userOf{user, m}] = credential.FromSaltedPassword(m, salt, salted, iterations)
}

func newCluster(t testing.TB, changes ...func(*Options)) *cluster {
	t.Helper()
	c := &cluster{users: map[userOf]credential.SCRAM{}, tokens: map[string]*credential.Token{}, seed: []byte("seed")}
	c.add("alice", password, credential.SHA256, 4096)
	o := Options{
		Config:      Config{Mechanisms: []string{Plain, scram256, scram512}, Plain: map[string]string{"alice": password, "open": ""}},
		Credentials: c, Tokens: tokenConfig, Logger: slog.New(slog.DiscardHandler),
	}
	for _, change := range changes {
		change(&o)
	}
	var err error
	if c.Authenticator, err = New(o); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	ctx := t.Context() // a testing.F gives none once its target runs
	running.Go(func() { c.Run(ctx) })
	t.Cleanup(running.Wait)
	return c
}

func startProvider(t testing.TB) *oauthtest.Server {
	t.Helper()
	p, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

func trusting(p *oauthtest.Server, scope string) func(*Options) {
	return func(o *Options) {
		o.Config.Mechanisms = append(o.Config.Mechanisms, OAuthBearer)
		o.Config.OAuth = &oauth.Config{
			JWKSURL: p.JWKSURL, Refresh: time.Hour, Issuer: p.Issuer, Audiences: []string{p.Audience},
			SubjectClaim: "sub", ScopeClaim: "scope", RequiredScopes: []string{scope},
		}
	}
}

// outcome is what a step returns.
type outcome struct {
	reply    string
	identity *Identity
	failure  *Failure
}

// say takes a step, and then reuses the message's memory as a connection does.
func say(e Exchange, message string) outcome {
	buffer := []byte(message)
	reply, identity, err := e.Step(context.Background(), buffer)
	clear(buffer)
	if err != nil {
		return outcome{string(reply), identity, err.(*Failure)}
	}
	return outcome{string(reply), identity, nil}
}

func (c *cluster) begin(mechanism string) Exchange {
	e, _ := c.Begin(mechanism)
	return e
}

// expect fails unless want is the principal, or begins the reason of the failure.
func (o outcome) expect(t testing.TB, want string) outcome {
	t.Helper()
	accepted := o.failure == nil && o.identity != nil && o.identity.Principal.String() == want
	refused := o.identity == nil && o.failure != nil && strings.HasPrefix(o.failure.Reason, want)
	if failure := fmt.Sprintf("%#v", o.failure); !accepted && !refused || strings.Contains(failure, password) {
		t.Fatalf("got %v, %s; want %q", o.identity, failure, want)
	}
	return o
}

func TestOnlyEnabledMechanismsBegin(t *testing.T) {
	c := newCluster(t)
	for name, want := range map[string]bool{Plain: true, "plain": false, OAuthBearer: false} {
		if _, got := c.Begin(name); got != want {
			t.Errorf("%s begins: %t", name, got)
		}
	}
}

func TestMechanismThatCannotWorkNamesItsSetting(t *testing.T) {
	for name, want := range map[string]string{"NTLM": "sasl.enabled.mechanisms", GSSAPI: "keytab", OAuthBearer: "jwks.endpoint.url"} {
		if _, err := New(Options{Config: Config{Mechanisms: []string{name}}}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPasswordsOfAConfigAreNotPrinted(t *testing.T) {
	if got := fmt.Sprintf("%+v", newCluster(t).config); strings.Contains(got, password) {
		t.Error(got)
	}
}

func TestPlain(t *testing.T) {
	c := newCluster(t)
	f := func(message, want string) {
		t.Helper()
		e := c.begin(Plain)
		say(e, strings.ReplaceAll(message, "|", "\x00")).expect(t, want)
		say(e, "\x00alice\x00hunter2").expect(t, "the exchange has ended")
	}
	f("|alice|hunter2", "User:alice")
	f("alice|alice|hunter2", "User:alice")
	f("admin|alice|hunter2", "the authorization id")
	f("|alice|hunter22", wrongPassword)
	f("|Alice|hunter2", unknownUser)
	f("|open|", "no password")
	f("||hunter2", "no user")
	f("alice|hunter2", malformed)
	f("|alice|hunter2|", malformed)
	f("|alice|"+strings.Repeat("x", messageBytesMax), "the message has more than")
}

func TestAUserOfAnotherMechanismIsNotCalledUnknown(t *testing.T) {
	const other = "no password for this mechanism; the user has one for "
	c := newCluster(t)
	c.add("shop", password, credential.SHA512, 4096)
	c.guess(scram256, "shop").expect(t, other+scram512)
	c.guess(Plain, "shop").expect(t, other+scram512)
	c.guess(scram256, "open").expect(t, other+Plain)
	c.guess(scram256, "nobody").expect(t, unknownUser)

	// The console and HTTP try only the mechanisms that are enabled.
	c = newCluster(t, func(o *Options) { o.Config = Config{Mechanisms: []string{scram512}} })
	if got := c.CheckPassword(t.Context(), "alice", password).Failure; got == nil || got.Reason != other+scram256 {
		t.Errorf("%#v", got)
	}
}

func TestOAuthBearer(t *testing.T) {
	p := startProvider(t)
	c, token := newCluster(t, trusting(p, oauthtest.Scope)), p.Token("a,b", time.Hour)
	f := func(message, want, challenge string) {
		t.Helper()
		o := say(c.begin(OAuthBearer), strings.NewReplacer("|", "\x01", "$", token).Replace(message)).expect(t, want)
		if o.failure != nil && string(o.failure.Challenge) != challenge {
			t.Errorf("the challenge is %q", o.failure.Challenge)
		}
		if o.identity != nil && time.Until(o.identity.Expires).Round(time.Hour) != time.Hour {
			t.Errorf("the session ends at %v", o.identity.Expires)
		}
	}
	f("n,,|auth=Bearer $||", "User:a,b", "")
	f("n,a=a=2Cb,|host=h|auth=bearer  $|trace=1,2||", "User:a,b", "")
	f("n,a=admin,|auth=Bearer $||", "the authorization id", "")
	f("n,,|auth=Basic $||", malformed, "")
	f("n,,|auth=Bearer $|", malformed, "")
	f("n,,|auth=Bearer ||", malformed, "")
	f("|", malformed, "")
	f("n,,|auth=Bearer hunter2||", "the token is not a JWT", `{"status":"invalid_token"}`)
	f("n,,|auth=Bearer "+p.Token("a", -time.Hour)+"||", "the token expired", `{"status":"invalid_token"}`)
	c = newCluster(t, trusting(p, "more"))
	f("n,,|auth=Bearer $||", "the token lacks a scope", `{"status":"insufficient_scope"}`)
}

func TestSessionEndsWithTheCredentialOrTheMechanismsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, func(o *Options) { o.Config.ReauthMax = map[string]time.Duration{scram256: time.Hour} })
		f := func(o outcome, want time.Time) {
			t.Helper()
			if got := o.expect(t, "User:alice").identity.Expires; !got.Equal(want) {
				t.Errorf("the session ends at %v, want %v", got, want)
			}
		}
		in := time.Now().Add
		f(say(c.begin(Plain), "\x00alice\x00hunter2"), time.Time{})
		f(c.logIn(t, credential.SHA256, "alice", password), in(time.Hour))
		f(c.logInByToken(t, credential.SHA256, c.issue("a", time.Minute)), in(time.Minute))
		f(c.logInByToken(t, credential.SHA256, c.issue("b", 2*time.Hour)), in(time.Hour))
		f(c.logInByToken(t, credential.SHA512, "b"), in(2*time.Hour))
		f(c.logInByToken(t, credential.SHA512, c.issue("c", 2*sessionMax)), in(sessionMax))
	})
}
