package admin

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// visitor is the credentials that a client presents.
type visitor struct {
	authorization string
	signedBy      *certtest.Authority
}

// runTLS runs a server by TLS, and returns how to get a page's status: 0 if there is no answer.
func runTLS(t *testing.T, o Options, authority *certtest.Authority, auth tls.ClientAuthType) func(visitor, string) int {
	t.Helper()
	pair := authority.Issue(t, pkix.Name{CommonName: "node"})
	own := certificate.Source{Text: pair.Certificate + pair.Key}
	store, err := certificate.Open(certificate.Options{
		Identity: certificate.Identity{Chain: own, Key: own}, ClientAuth: auth, Trust: certificate.Source{Text: authority.PEM},
	}, o.Logger)
	require.NoError(t, err)
	o.TLS = store.Config()
	url := strings.Replace(run(t, o).url, "http:", "https:", 1)
	return func(v visitor, path string) int {
		config := &tls.Config{RootCAs: authority.Pool()}
		if v.signedBy != nil {
			pair := v.signedBy.Issue(t, pkix.Name{CommonName: "visitor"})
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				c, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
				return &c, err
			}
		}
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+path, nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", v.authorization)
		response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		io.Copy(io.Discard, response.Body)
		return response.StatusCode
	}
}

func TestPagesAskForACertificateOrTheToken(t *testing.T) {
	ours, theirs := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "theirs")
	token := certtest.Write(t, t.TempDir(), "token", "sesame\n")
	visitors := [...]visitor{{}, {authorization: "bearer sesame"}, {authorization: "Bearer sesam"}, {authorization: "Basic sesame"},
		{signedBy: ours}, {signedBy: theirs}}
	f := func(auth tls.ClientAuthType, tokenFile string, want ...int) {
		t.Helper()
		o := options(t)
		o.TokenFile = tokenFile
		get := runTLS(t, o, ours, auth)
		for i, v := range visitors {
			for _, path := range []string{"/metrics", "/debug/changes", "/debug/pprof/"} {
				if got := get(v, path); got != want[i] {
					t.Errorf("visitor %d gets %d at %s, want %d", i, got, path, want[i])
				}
			}
		}
		for _, path := range []string{"/healthz", "/readyz"} {
			if got := get(visitor{}, path); got != http.StatusOK {
				t.Errorf("a probe gets %d at %s", got, path)
			}
		}
	}
	f(tls.NoClientCert, "", 200, 200, 200, 200, 200, 200)
	f(tls.NoClientCert, token, 401, 200, 401, 401, 401, 401)
	f(tls.VerifyClientCertIfGiven, "", 403, 403, 403, 403, 200, 0)
	f(tls.RequireAndVerifyClientCert, token, 401, 200, 401, 401, 200, 0)
}

func TestAReplacedTokenIsVoid(t *testing.T) {
	o, dir := options(t), t.TempDir()
	o.TokenFile = certtest.Write(t, dir, "token", "old")
	get := runTLS(t, o, certtest.NewAuthority(t, "ca"), tls.NoClientCert)
	f := func(inFile, shown string, want int) {
		t.Helper()
		certtest.Write(t, dir, "token", inFile)
		if got := get(visitor{authorization: "Bearer " + shown}, "/"); got != want {
			t.Errorf("%d, want %d", got, want)
		}
	}
	f("new", "old", 401)
	f("", "", 401)
	f("new", "new", 200)
}

func TestAFileWithoutATokenStopsTheStart(t *testing.T) {
	o, dir := options(t), t.TempDir()
	for _, o.TokenFile = range []string{
		dir, dir + "/absent", certtest.Write(t, dir, "empty", " \n"), certtest.Write(t, dir, "lines", "sesame\nsesame"),
		certtest.Write(t, dir, "long", strings.Repeat("sesame", tokenBytesMax)),
	} {
		if _, err := New(o); err == nil || !strings.HasPrefix(err.Error(), "admin.token.file: ") ||
			strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v", o.TokenFile, err)
		}
	}
}

func TestUnauthorizedProbesGetOnlyTheStatus(t *testing.T) {
	o := options(t)
	o.TokenFile = certtest.Write(t, t.TempDir(), "token", "sesame")
	o.DiskErr = func() error { return errors.New("orders-0 is lost") }
	for _, path := range []string{"/healthz", "/readyz"} {
		if w := ask(t, o, http.MethodGet, path); w.Code != http.StatusServiceUnavailable || w.Body.Len() > 0 {
			t.Errorf("%s: %d %q", path, w.Code, w.Body)
		}
	}
}

//go:noinline
func holdKey(key [2]uint32, meanwhile func()) {
	meanwhile()
	runtime.KeepAlive(key)
}

func TestGoroutinesAreShownWithoutArguments(t *testing.T) {
	holdKey([2]uint32{0x5ec4e75e, 0x5ec4e75e}, func() {
		for _, debug := range []string{"1", "2", "99999999999999999999"} {
			page := ask(t, options(t), http.MethodGet, "/debug/pprof/goroutine?debug="+debug).Body.String()
			if !strings.Contains(page, "admin.holdKey") || strings.Contains(page, "5ec4e75e") {
				t.Errorf("debug=%s:\n%s", debug, page)
			}
		}
	})
}

func TestWithSecurityOtherMachinesGetOnlyHealthAndMetrics(t *testing.T) {
	o := options(t)
	o.DiskErr = func() error { return errors.New("orders-0 is lost") }
	get := func(peer, url string, header ...string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		r.RemoteAddr = peer + ":5000"
		r.Header.Set("User-Agent", "curl/8")
		if header != nil {
			r.Header.Set(header[0], header[1])
		}
		newServer(t, o).http.ServeHTTP(w, r)
		return w
	}
	f := func(admitted bool, peer, host string, header ...string) {
		t.Helper()
		for _, path := range []string{"/", "/groups", "/debug/partitions", "/debug/raft", "/debug/changes", "/debug/host", "/debug/pprof/heap"} {
			if w := get(peer, host+path, header...); admitted && w.Code != http.StatusOK || !admitted && w.Code != http.StatusForbidden {
				t.Errorf("%s %v gets %d at %s", peer, header, w.Code, path)
			}
		}
		for _, path := range []string{"/healthz", "/readyz", "/v1/cluster/health_overview"} {
			if w := get(peer, host+path, header...); w.Code != http.StatusServiceUnavailable || strings.Contains(w.Body.String(), "orders") != admitted {
				t.Errorf("%s %v gets %d %q at %s", peer, header, w.Code, w.Body, path)
			}
		}
		if w := get(peer, host+"/metrics", header...); w.Code != http.StatusOK || strings.Contains(w.Body.String(), "User:ann") != admitted {
			t.Errorf("%s %v gets %d at /metrics, or the wrong series", peer, header, w.Code)
		}
	}
	f(true, "192.0.2.7", "http://node1")
	o.Secured = true
	f(true, "127.0.0.1", "http://localhost:19092")
	f(true, "[::1]", "http://[::1]:19092")
	f(false, "192.0.2.7", "http://localhost")
	f(false, "127.0.0.6", "http://node1")
	f(false, "127.0.0.1", "http://localhost", "X-Forwarded-For", "192.0.2.7")
	o.TokenFile = certtest.Write(t, t.TempDir(), "token", "sesame")
	f(true, "192.0.2.7", "http://node1", "Authorization", "Bearer sesame")
}
