package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// securedBroker has the super user root, whose password is "secret".
func securedBroker(t *testing.T) (address string, setPassword func(user, password string, m kadm.ScramMechanism)) {
	b := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://localhost:0",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret";`,
		"authorizer.class.name="+settings.StandardAuthorizer, "super.users=User:root", "connection.failed.authentication.delay.ms=0")
	root := b.Client(kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())).Admin
	return b.Addr, func(user, password string, m kadm.ScramMechanism) {
		t.Helper()
		done, err := root.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
			{User: user, Password: password, Mechanism: m, Iterations: 4096},
		})
		if err != nil || !done.Ok() {
			t.Fatal(done, err)
		}
	}
}

func (b *browser) logIn(user, password string, changes ...change) *httptest.ResponseRecorder {
	return b.ask("POST login", fmt.Sprintf(`{"user":%q,"password":%q}`, user, password), changes...)
}

func TestUsersHaveTheirOwnPermissions(t *testing.T) {
	address, setPassword := securedBroker(t)
	setPassword("ann", "secret", kadm.ScramSha512)
	setPassword("b,o=b", "secret", kadm.ScramSha256)
	b := open(t, withPasswords(), address)
	b.noToken = true
	b.console.SetRoutes(endpoint.Get("quorum", func(ctx context.Context, c endpoint.Call) (any, error) { return c.Cluster.Quorum(ctx) }))
	f := func(user, mechanism string, status int) {
		t.Helper()
		b.expect(b.logIn(user, "secret"), 200, "")
		b.expect(b.ask("GET session", ""), 200, `"principal":"User:`+user)
		b.expect(b.ask("GET session", ""), 200, mechanism)
		b.expect(b.ask("GET quorum", ""), status, "")
	}
	f("root", "PLAIN", 200)
	former := header("Cookie", "chronik_session_19092="+b.cookies["chronik_session_19092"].Value)
	b.expect(b.ask("GET quorum", "", former), 200, "")
	f("ann", "SCRAM-SHA-512", 403)
	f("b,o=b", "SCRAM-SHA-256", 403)
	b.expect(b.ask("GET quorum", "", former), 401, "")
}

func TestLogoutEndsTheSessionAndItsStreams(t *testing.T) {
	address, _ := securedBroker(t)
	b, begun, ended := open(t, withPasswords(), address), make(chan struct{}), make(chan *httptest.ResponseRecorder)
	b.console.SetRoutes(endless(begun))
	b.expect(b.logIn("root", "secret", overTLS), 200, "")
	cookie := b.cookies["chronik_session_19092"]
	if !cookie.HttpOnly || !cookie.Secure || cookie.SameSite != http.SameSiteStrictMode {
		t.Errorf("cookie %v", cookie)
	}
	go func() { ended <- b.ask("GET tail", "") }()
	<-begun
	b.expect(b.ask("POST logout", "{}"), 200, "")
	b.expect(<-ended, 200, `"status":401`)
	b.cookies[cookie.Name] = cookie
	b.expectOfAllRoutes(401, "has ended")
}

func TestAChangedPasswordEndsTheSession(t *testing.T) {
	address, setPassword := securedBroker(t)
	setPassword("ann", "old", kadm.ScramSha512)
	b := open(t, withPasswords(), address)
	b.expect(b.logIn("ann", "old"), 200, "")
	setPassword("ann", "other", kadm.ScramSha256)
	b.userChanges.Add(1)
	b.expect(b.ask("GET session", ""), 200, `"ready"`)
	setPassword("ann", "new", kadm.ScramSha512)
	b.userChanges.Add(1)
	b.expectOfAllRoutes(401, "has ended")
}

func TestFailedLoginsAreLimitedAndLoggedByTheBrowsersAddress(t *testing.T) {
	address, _ := securedBroker(t)
	config := at("https://kafka.example/", withPasswords())
	config.Listener.Passwords = []string{"PLAIN"}
	b := open(t, config, address)
	for i := range 10 {
		b.expect(b.logIn("root", "guess", header("X-Forwarded-For", fmt.Sprintf("198.51.100.%d, 192.0.2.7", i))), 403, "is wrong")
	}
	b.expect(b.logIn("root", "secret", remote, overTLS, header("X-Forwarded-For", "192.0.2.8")), 429, "Wait a minute")
	b.expect(b.logIn("root", "secret"), 200, "")
	b.expect(b.logIn("root", strings.Repeat("x", 16<<10)), 413, "")
	if log := b.log.String(); strings.Count(log, "user=root remote=192.0.2.7") != 10 || strings.Contains(log, "guess") ||
		strings.Contains(log, "secret") {
		t.Errorf("logged:\n%s", log)
	}
}

func TestForgedAddressesBehindAnUntrustedProxyAreLimitedTogether(t *testing.T) {
	address, _ := securedBroker(t)
	config := at("https://kafka.example/", withPasswords())
	config.Listener.Passwords = []string{"PLAIN"}
	b := open(t, config, address)
	b.console.SetClaimedFailuresMax(3)
	for i := range 3 {
		b.expect(b.logIn("root", "guess", header("X-Forwarded-For", fmt.Sprint("198.51.100.", i))), 403, "is wrong")
	}
	b.expect(b.logIn("root", "guess", header("X-Forwarded-For", "198.51.100.9")), 429, "Wait a minute")
}
