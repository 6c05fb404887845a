package admin

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/platform/bounded"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

// tokenBytesMax bounds the file of the token, which has to fit into a header.
const tokenBytesMax = 4 << 10

// readToken reads the token, without the space around it.
func readToken(path string) ([]byte, error) {
	text, err := bounded.ReadFile(path, tokenBytesMax)
	if err == nil {
		text, err = plaintext.Decode(text)
	}
	if err != nil && !errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("admin.token.file: %w", err)
	}
	token := bytes.TrimSpace(text)
	if len(token) == 0 || bytes.ContainsAny(token, "\r\n") {
		return nil, fmt.Errorf("admin.token.file: %s is not one line of at most %d bytes; `openssl rand -hex 32` makes a token", path,
			tokenBytesMax)
	}
	return token, nil
}

func (o *Options) asksForCertificate() bool {
	return o.TLS != nil && o.TLS.ClientAuth != tls.NoClientCert
}

// certificateOptional returns a configuration whose handshakes succeed without a client certificate. Probes have none,
// nor do clients that use the token.
func certificateOptional(c *tls.Config) *tls.Config {
	if c == nil || c.ClientAuth == tls.NoClientCert {
		return c
	}
	c = c.Clone()
	c.ClientAuth = tls.VerifyClientCertIfGiven
	if current := c.GetConfigForClient; current != nil {
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			now, err := current(hello)
			return certificateOptional(now), err
		}
	}
	return c
}

// isAuthorized reports whether a request may see all pages.
func (s *Server) isAuthorized(r *http.Request) bool {
	switch {
	case r.TLS != nil && len(r.TLS.VerifiedChains) > 0:
		return true
	case s.options.TokenFile != "":
		return s.hasToken(r)
	}
	return !s.options.asksForCertificate() && (!s.options.Secured || login.IsLocal(r))
}

// hasToken reports whether a request carries the token. It reads the file each time, so that a replaced token is
// invalid at once.
func (s *Server) hasToken(r *http.Request) bool {
	scheme, shown, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	token, err := readToken(s.options.TokenFile)
	if known := s.tokenUnusable.Swap(err != nil); err != nil {
		if !known {
			s.options.Logger.Warn("the admin listener accepts no token", "error", err)
		}
		return false
	}
	// Hashes have a fixed length, so the timing does not reveal the token's length either.
	got, want := sha256.Sum256([]byte(strings.TrimSpace(shown))), sha256.Sum256(token)
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// requireAuthorization lets unauthorized clients reach only the pages of isProbe and isForMonitoring, so a new page is
// closed to them. They see only the status code of a probe, because the body may name topics and files.
func (s *Server) requireAuthorization(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		takesCredentials := s.options.TokenFile != "" || s.options.asksForCertificate()
		if s.isAuthorized(r) || !takesCredentials && isForMonitoring(r) {
			pages.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Connection", "close") // the number of connections is limited
		switch {
		case isProbe(r):
			pages.ServeHTTP(statusOnly{w}, r)
		case s.options.TokenFile != "":
			w.Header().Set("WWW-Authenticate", `Bearer realm="chronik"`)
			text(w, http.StatusUnauthorized, "send the token of admin.token.file in the header Authorization: Bearer\n")
		case takesCredentials:
			text(w, http.StatusForbidden, "show a certificate that admin.ssl.truststore.location accepts\n")
		default:
			text(w, http.StatusForbidden, "security is on, so this page opens only at localhost on the node's machine, without a proxy; "+
				"to read it from elsewhere, set admin.token.file and send that token\n")
		}
	})
}

func isProbe(r *http.Request) bool { return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" }

// isForMonitoring reports whether a request is for a page that stays open until a token or a certificate is required.
func isForMonitoring(r *http.Request) bool {
	return slices.Contains([]string{"/metrics", "/v1/status/ready", "/v1/cluster/health_overview"}, r.URL.Path)
}

// statusOnly drops the body of a response.
type statusOnly struct{ http.ResponseWriter }

func (statusOnly) Write(body []byte) (int, error) { return len(body), nil }
