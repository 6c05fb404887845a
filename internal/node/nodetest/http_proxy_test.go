package nodetest_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const proxies = "proxy.protocol.trusted.proxies=127.0.0.1"

func headerOf(client string) string { return "PROXY TCP4 " + client + " 10.0.0.2 1000 80\r\n" }

// after returns a caller whose connections begin with a text.
func (c httpCaller) after(first string, secured *tls.Config) httpCaller {
	c.client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secured,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err == nil {
				_, err = io.WriteString(conn, first)
			}
			return conn, err
		}}}
	return c
}

// connect opens a connection to the caller's listener, and sends nothing.
func (c httpCaller) connect() net.Conn {
	u, err := url.Parse(c.url)
	require.NoError(c.t, err)
	conn, err := net.Dial("tcp", u.Host)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	return conn
}

func TestAProxyOnThisMachineMakesNoClientLocal(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), securedHTTP("http."+proxies, proxies)...)
	c := httpCallerOf(t, b).as("root", "secret")
	c.connect() // it delays nobody
	c.after(headerOf("192.0.2.9"), nil).expect(subjects, "", 403, "without TLS")
	c.after("PROXY UNKNOWN\r\n", nil).expect(subjects, "", 403, "without TLS")
	// Records pass through the Kafka listener, which takes this node for a proxy too.
	c.after(headerOf("127.0.0.1"), nil).expect("GET /topics", "", 200)
}

func TestTheConsoleOpensOnlyForAProxysLocalClients(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, "admin."+proxies)
	c.url = b.ConsoleURL()
	c = c.with("X-Chronik-Console", "1")
	c.after(headerOf("127.0.0.1"), nil).expect("GET console/api/topics", "", 200, `"t"`)
	c.after(headerOf("192.0.2.9"), nil).expect("GET console/api/topics", "", 403, "only at localhost")
	c.after("PROXY UNKNOWN\r\n", nil).expect("GET console/api/topics", "", 403, "only at localhost")
}

func TestBehindAProxyAnyHostNameWorksForOtherMachines(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t, "http."+proxies)
	c = c.with("Host", "registry.example.org")
	c.after(headerOf("192.0.2.9"), nil).expect(subjects, "", 200)
	c.after(headerOf("127.0.0.1"), nil).expect(subjects, "", 403, "localhost")
}

func TestFailedLoginsCountForTheProxysClient(t *testing.T) {
	t.Parallel()
	authority, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	pair, keystore, log := authority.Issue(t, pkix.Name{CommonName: "node"}), filepath.Join(dir, "node.pem"), filepath.Join(dir, "audit")
	require.NoError(t, os.WriteFile(keystore, []byte(pair.Key+pair.Certificate), 0o600))
	b := brokertest.Start(t, t.TempDir(),
		securedHTTP("http."+proxies, "http.ssl.keystore.location="+keystore, "audit.log.destination=file", "audit.log.file="+log)...)
	trust := &tls.Config{RootCAs: authority.Pool(), ServerName: "localhost"}
	guesser, other := httpCallerOf(t, b).after(headerOf("192.0.2.1"), trust), httpCallerOf(t, b).after(headerOf("192.0.2.2"), trust)
	for i, status := 0, 0; status != 429; i++ {
		status, _, _ = guesser.as("root", fmt.Sprint(i)).ask(subjects, "")
		if i > 30 {
			t.Fatal("guesses are not limited")
		}
	}
	other.as("root", "secret").expect(subjects, "", 200)
	b.Stop()
	text, err := os.ReadFile(log)
	require.NoError(t, err)
	if !hasInOrder(string(text), []string{"failure", "192.0.2.1:1000", "success", "192.0.2.2:1000"}) {
		t.Error(string(text))
	}
}

func TestHTTPListenersCountTheHeadersThatTheyRefuse(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t, "admin."+proxies)
	admin := c
	admin.url = b.ConsoleURL()
	require.NoError(t, admin.connect().Close())
	c.after(headerOf("192.0.2.9"), nil).expect(subjects, "", 0)
	c.expect("PROPFIND /subjects", "", 405)
	admin.expect("GET metrics", "", 0)
	admin.after(headerOf("host"), nil).expect("GET metrics", "", 0)
	metrics := admin.after(headerOf("192.0.2.9"), nil).expect("GET metrics", "", 200)
	for _, cause := range []string{"not trusted", "missing", "malformed"} {
		if line := `chronik_connections_closed_total{reason="PROXY header ` + cause + `"} 1` + "\n"; !strings.Contains(metrics, line) {
			t.Errorf("no %s", line)
		}
	}
}
