package admin

import (
	"bufio"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// exposed is a listener on all addresses.
type exposed struct{ net.Listener }

func (exposed) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero} }

func TestOnLoopbackABrowsersForeignHostIsRefused(t *testing.T) {
	const (
		foreign = "GET /metrics HTTP/1.1\nHost: other.example:19092\n"
		agent   = "User-Agent: Mozilla/5.0\n"
		browser = "Connection: keep-alive\n" + agent
	)
	o := options(t)
	o.Hosts = []string{"node.example"}
	f := func(status int, request string) string {
		t.Helper()
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(request + "\n")))
		require.NoError(t, err)
		w := httptest.NewRecorder()
		newServer(t, o).http.ServeHTTP(w, r)
		if w.Code != status {
			t.Errorf("%q: %d, want %d", request, w.Code, status)
		}
		return w.Body.String()
	}
	for _, page := range []string{"", agent, browser, "Connection: keep-alive\nUser-Agent: Prometheus/3\nX-Forwarded-For: 10.0.0.1\n"} {
		if text := f(403, foreign+page); !strings.Contains(text, "admin.allowed.hosts") {
			t.Error(text)
		}
	}
	for _, program := range []string{
		"User-Agent: Prometheus/3.5.0\n", "User-Agent: kube-probe/1.34\nConnection: close\n", "User-Agent: Wget/1.25\nConnection: Keep-Alive\n",
		agent + "X-Forwarded-Proto: http\n", agent + "X-Forwarded-For: 10.0.0.1\nConnection: Keep-Alive\n", browser + "Via: 1.1 proxy\n",
	} {
		f(200, foreign+program)
	}
	f(200, strings.Replace(foreign, "1.1", "1.0", 1)+agent)
	for _, host := range []string{"localhost:8000", "[::1]:1", "10.0.0.1", "node1", "a.localhost", "Node.example:1"} {
		f(200, "GET /metrics HTTP/1.1\nHost: "+host+"\n"+browser)
	}
	if text := f(200, strings.Replace(foreign, "metrics", "healthz", 1)); text != "" {
		t.Errorf("a probe's text is shown: %s", text)
	}

	o.Hosts = []string{"*"}
	f(200, foreign+browser)
	o = options(t)
	o.Listeners[0] = exposed{o.Listeners[0]}
	f(200, foreign+browser)
	o = options(t)
	o.TokenFile = certtest.Write(t, t.TempDir(), "token", "sesame")
	f(200, foreign+browser+"Authorization: Bearer sesame\n")
}
