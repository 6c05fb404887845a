package console_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/gateway/console"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/testkit/require"
)

// browser hands requests to a console without a network, and keeps its cookies.
type browser struct {
	t       *testing.T
	console *console.Console
	log     *bytes.Buffer
	cookies map[string]*http.Cookie
	noToken bool // requests lack the admin listener's token
	// userChanges stands in for the node's knowledge of its users: add to it after a change.
	userChanges *atomic.Int64
}

// noBroker is for a console whose routes never connect.
const noBroker = "localhost:0"

// boundToHosts is the user for whom the console believes that ACLs name hosts.
const boundToHosts = "User:office"

func open(t *testing.T, config consoleconfig.Config, broker string) *browser {
	t.Helper()
	ready, log := make(chan struct{}), new(bytes.Buffer)
	close(ready)
	config.Sessions = consoleconfig.Lifetime{Idle: time.Hour, Max: time.Hour}
	changes := new(atomic.Int64)
	watch := func(string) func() bool {
		seen := changes.Load()
		return func() bool { return changes.Load() == seen }
	}
	c, err := console.New(consoleconfig.Options{
		Memory: memory.NewBudget(1 << 30),
		Config: config, Node: 1, Self: login.Self{Advertised: broker, Bound: broker, Watch: watch}, Ready: ready,
		Tickets: new(forward.Tickets), HasHostACLs: func(principal string) bool { return principal == boundToHosts },
		ClusterID: func() string { return "test" },
		Logger:    slog.New(slog.NewTextHandler(log, nil)),
	})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return &browser{t: t, console: c, log: log, cookies: make(map[string]*http.Cookie), userChanges: changes}
}

func anonymous(a consoleconfig.Anonymous) consoleconfig.Config {
	return consoleconfig.Config{Anonymous: &a}
}

func withPasswords() consoleconfig.Config {
	return consoleconfig.Config{Listener: login.Listener{Name: "SASL", Passwords: []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}}}
}

func at(address string, c consoleconfig.Config) consoleconfig.Config {
	c.URL, _ = url.Parse(address)
	return c
}

// change modifies a request. Unmodified, a request looks like one from the console's own page on localhost.
type change func(*http.Request)

func header(name, value string) change { return func(r *http.Request) { r.Header.Set(name, value) } }
func host(name string) change          { return func(r *http.Request) { r.Host = name } }
func remote(r *http.Request)           { r.RemoteAddr = "192.0.2.7:5000" }

// ask takes a request such as "GET topics", or "GET /" outside the API.
func (b *browser) ask(request, body string, changes ...change) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	if !strings.HasPrefix(path, "/") {
		path = "/console/api/" + path
	}
	r, w := httptest.NewRequest(method, "http://localhost:19092"+path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:5000"
	r.Header.Set("X-Chronik-Console", "1")
	for _, cookie := range b.cookies {
		r.AddCookie(cookie)
	}
	for _, change := range changes {
		change(r)
	}
	b.console.Serve(w, r, !b.noToken)
	for _, cookie := range w.Result().Cookies() {
		b.cookies[cookie.Name] = cookie
	}
	return w
}

func (b *browser) expect(w *httptest.ResponseRecorder, status int, text string) {
	b.t.Helper()
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		b.t.Fatalf("%d %.400s; want %d with %q", w.Code, w.Body, status, text)
	}
}
