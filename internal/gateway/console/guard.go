package console

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/platform/loopback"
)

const (
	// pageHeader is set on every request of the page. Another site cannot add it without a CORS preflight, which is never granted.
	pageHeader = "X-Chronik-Console"
	// background is the value of pageHeader for automatic refreshes, as opposed to user actions.
	background = "background"

	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
)

// protect sets the security headers of every response.
func protect(h http.Header) {
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// checkSite rejects requests that the console's own page has not sent (CSRF).
func (c *Console) checkSite(r *http.Request) error {
	// A GET is checked like a POST, because a search costs work, and its duration leaks information.
	if r.Header.Get(pageHeader) == "" || c.origins.Check(&http.Request{Method: http.MethodPost, Host: r.Host, Header: r.Header}) != nil {
		return endpoint.Forbidden("The console answers only its own page. Behind a proxy, set console.url to the address that people use.")
	}
	return nil
}

// whyClosed returns why a browser can neither use the console nor log in, or "" if it can.
func (c *Console) whyClosed(r *http.Request, admitted bool) string {
	switch o := &c.options; {
	case o.Anonymous == nil && o.Listener.Name == "":
		return "This cluster has security on, and no listener at which the console can log you in. " +
			"Add a SASL_SSL listener with SCRAM-SHA-512 in sasl.enabled.mechanisms, or one with OAUTHBEARER and set " +
			"console.oidc.issuer.url."
	case o.Anonymous == nil && !c.isEncrypted(r) && !login.IsLocal(r):
		return "A login from here would cross the network without TLS. " +
			"Set admin.ssl.keystore.location, or run an HTTPS proxy on the node's machine and set console.url to its address."
	case o.Anonymous == nil:
	case !admitted:
		return "This cluster has no logins, so the console asks for what the other admin pages ask for: " +
			"the token of admin.token.file, or a certificate that admin.ssl.truststore.location accepts. " +
			"Add a SASL listener to log in with a password."
	case !o.Anonymous.Remote && !login.IsLocal(r):
		return "This cluster has no logins, so the console opens only at localhost on the node's own machine, or through an SSH tunnel. " +
			"For a container, a proxy or another machine, set console.anonymous.remote.enable=true. " +
			"Everybody who reaches this port can then read all records."
	case !c.knowsHost(hostOf(r.Host)):
		return "The console does not know this host name. Set console.url to the address in your browser, or use the node's IP address."
	}
	return ""
}

// knowsHost reports whether host is a known name of this node. Another site may have pointed any other name at it (DNS rebinding).
func (c *Console) knowsHost(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || loopback.Is(host) || host == hostOf(c.options.Self.Advertised) ||
		c.options.URL != nil && host == hostOf(c.options.URL.Host)
}

// isProxied reports whether a request comes through the proxy of console.url, on this machine.
func (c *Console) isProxied(r *http.Request) bool {
	host := hostOf(r.Host)
	return c.options.URL != nil && login.PeerOf(r).IsLoopback() && (host == hostOf(c.options.URL.Host) || loopback.Is(host) && login.IsForwarded(r))
}

// isEncrypted reports whether a request has had TLS all the way to this machine.
func (c *Console) isEncrypted(r *http.Request) bool {
	return r.TLS != nil || c.isProxied(r) && c.options.URL.Scheme == "https" && r.Header.Get("X-Forwarded-Proto") != "http"
}

func hostOf(address string) string { return strings.ToLower((&url.URL{Host: address}).Hostname()) }

// originOf returns a URL's origin as browsers write it in the Origin header.
func originOf(u *url.URL) string {
	usual := ":80"
	if u.Scheme == "https" {
		usual = ":443"
	}
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), usual)
}
