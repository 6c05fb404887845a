package console_test

import (
	"context"
	"crypto/tls"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// stubRoutes replaces every route's handler by one that responds "reached", and returns a request for each route.
func (b *browser) stubRoutes() (requests []string) {
	all := console.Routes()
	for i := range all {
		all[i].Serve = func(_ context.Context, _ endpoint.Call, _ []byte, send func(any) error) error { return send("reached") }
		requests = append(requests, all[i].Method+" "+all[i].Path)
	}
	b.console.SetRoutes(all...)
	return requests
}

// expectOfAllRoutes checks that every route responds with status, text and the security headers.
func (b *browser) expectOfAllRoutes(status int, text string, changes ...change) {
	b.t.Helper()
	for _, request := range b.stubRoutes() {
		w := b.ask(request, "{}", changes...)
		b.expect(w, status, text)
		if h := w.Header(); h.Get("Cache-Control") != "no-store" || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.Contains(h.Get("Content-Type"), "json") {
			b.t.Fatalf("%s: headers %v", request, h)
		}
	}
}

func TestNoRouteHidesAnother(t *testing.T) {
	seen := map[string]bool{"GET session": true, "POST login": true, "POST logout": true}
	for _, request := range open(t, consoleconfig.Config{}, noBroker).stubRoutes() {
		if seen[request] {
			t.Errorf("%s is there twice", request)
		}
		seen[request] = true
	}
}

func TestOtherSitesAreRefused(t *testing.T) {
	b, secured := open(t, anonymous(consoleconfig.Anonymous{Changes: true}), noBroker), open(t, withPasswords(), noBroker)
	b.expectOfAllRoutes(200, "reached", header("Sec-Fetch-Site", "same-origin"))
	b.expectOfAllRoutes(200, "reached", header("Origin", "http://localhost:19092"))
	for _, foreign := range []change{
		header("X-Chronik-Console", ""), header("Sec-Fetch-Site", "cross-site"), header("Sec-Fetch-Site", "same-site"),
		header("Origin", "http://localhost:3000"), header("Origin", "null"),
	} {
		b.expectOfAllRoutes(403, "its own page", foreign)
		for _, request := range []string{"GET session", "POST login", "POST logout", "POST oidc-start", "OPTIONS login"} {
			secured.expect(secured.ask(request, "{}", foreign), 403, "its own page")
		}
	}
}

func TestWithoutSecurityOnlyThisMachineGetsIn(t *testing.T) {
	b := open(t, at("https://kafka.example/", anonymous(consoleconfig.Anonymous{Changes: true})), noBroker)
	for _, name := range []string{"localhost", "127.0.0.1:1", "[::1]:1"} {
		b.expectOfAllRoutes(200, "reached", host(name))
	}
	for _, stranger := range []change{
		remote, host("rebound.example:19092"), host("localhost.example"), host("kafka.example"), host("0.0.0.0:19092"), host(""),
		header("X-Forwarded-For", "127.0.0.1"), header("Forwarded", "for=x"), header("X-Real-IP", "x"),
		func(r *http.Request) { r.ProtoMinor = 0 },
	} {
		b.expectOfAllRoutes(403, "console.anonymous.remote.enable", stranger)
		b.expect(b.ask("GET session", "", stranger), 200, `"state":"closed"`)
	}
}

func TestARemoteConsoleKnowsItsNames(t *testing.T) {
	b := open(t, at("http://Kafka.example:80/one/", anonymous(consoleconfig.Anonymous{Changes: true, Remote: true})), noBroker)
	for _, known := range []change{host("kafka.example"), host("192.0.2.1:19092"), header("Origin", "http://kafka.example")} {
		b.expectOfAllRoutes(200, "reached", remote, known)
	}
	b.expectOfAllRoutes(403, "console.url", remote, host("rebound.example"))
}

func TestTheAnonymousConsoleAsksForTheAdminToken(t *testing.T) {
	b := open(t, anonymous(consoleconfig.Anonymous{Changes: true, Remote: true}), noBroker)
	b.noToken = true
	b.expectOfAllRoutes(403, "admin.token.file")
}

func TestChangesNeedTheirSettingAndAreBounded(t *testing.T) {
	reads, writes := open(t, anonymous(consoleconfig.Anonymous{}), noBroker), open(t, anonymous(consoleconfig.Anonymous{Changes: true}), noBroker)
	writes.stubRoutes()
	large := strings.Repeat(" ", 4<<20+1)
	// These have a body, and change nothing.
	questions := strings.Fields("clients records record records/search records/tail records/export records/fields records/types " +
		"subjects/latest subject/check")
	for _, request := range reads.stubRoutes() {
		path, hasBody := strings.CutPrefix(request, "POST ")
		if !hasBody || slices.Contains(questions, path) {
			reads.expect(reads.ask(request, ""), 200, "reached")
		} else {
			reads.expect(reads.ask(request, "{}"), 403, "console.anonymous.changes.enable")
		}
		if hasBody {
			writes.expect(writes.ask(request, large), 413, "larger")
		}
	}
}

func TestWithSecurityNothingIsAnonymous(t *testing.T) {
	b := open(t, withPasswords(), noBroker)
	b.expectOfAllRoutes(401, "Log in")
	b.expectOfAllRoutes(401, "Log in", header("Cookie", "chronik_session_19092=guess"))
	b.expect(b.ask("GET session", ""), 200, `"version":"","bootstrap":""`)
	open(t, consoleconfig.Config{}, noBroker).expectOfAllRoutes(403, "sasl.enabled.mechanisms")
}

func overTLS(r *http.Request) { r.TLS = new(tls.ConnectionState) }

func TestPasswordsCrossNoNetworkInTheClear(t *testing.T) {
	f := func(config consoleconfig.Config, allowed bool, changes ...change) {
		t.Helper()
		if b := open(t, config, noBroker); allowed {
			b.expect(b.ask("POST login", "{}", changes...), 400, "Enter a user name")
		} else {
			b.expect(b.ask("POST login", "{}", changes...), 403, "without TLS")
			b.expect(b.ask("GET session", "", changes...), 200, `"password":false`)
		}
	}
	proxied := at("https://kafka.example/", withPasswords())
	f(withPasswords(), true)
	f(withPasswords(), true, remote, overTLS)
	f(withPasswords(), false, remote)
	f(withPasswords(), false, header("X-Forwarded-Proto", "https"))
	f(proxied, true, host("kafka.example"))
	f(proxied, false, host("kafka.example"), header("X-Forwarded-Proto", "http"))
	f(proxied, false, host("kafka.example"), header("X-Forwarded-Proto", "https"), remote)
	f(proxied, false, host("rebound.example"))
	f(proxied, false, host("rebound.example"), header("X-Forwarded-For", "192.0.2.9"))
	f(at("http://kafka.example/", withPasswords()), false, host("kafka.example"))
}
