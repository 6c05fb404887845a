package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/oidc"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl"
)

const (
	consoleURL      = "console.url"
	consoleListener = "console.listener.name"
	consoleChanges  = "console.anonymous.changes.enable"
	consoleRemote   = "console.anonymous.remote.enable"
	consoleIssuer   = "console.oidc.issuer.url"
	consoleClient   = "console.oidc.client.id"
	consoleSecret   = "console.oidc.client.secret"
	consoleScope    = "console.oidc.scope"
	consoleAudience = "console.oidc.audience"
)

// HasSecurity reports whether the node has an authorizer, or authenticates clients on any listener.
func (c *Config) HasSecurity() bool {
	return c.Authorizer != nil || slices.ContainsFunc(c.Listeners, authenticates)
}

// decideConsole returns the console's configuration, or nil if it is disabled. Only the console's own settings can
// make it fail.
func (s *security) decideConsole(c *Config) (*consoleconfig.Config, error) {
	g := s.given
	if c.Admin.Addr == "" || len(c.Listeners) == 0 || !boolean(g, "console.enable") {
		return nil, nil
	}
	decided := &consoleconfig.Config{Sessions: consoleconfig.Lifetime{Idle: duration(g, "console.session.idle.ms"),
		Max: duration(g, "console.session.max.ms")}}
	if !c.HasSecurity() {
		decided.Anonymous = &consoleconfig.Anonymous{Changes: boolean(g, consoleChanges), Remote: boolean(g, consoleRemote)}
	}
	l, err := chooseConsoleListener(g, c)
	if err != nil {
		return nil, err
	}
	if l != nil {
		decided.Listener = login.Listener{Name: l.Name, Protocol: string(l.Protocol), Passwords: passwordMechanisms(l),
			Trust: s.consoleTrust(l, c.Cluster)}
	}
	if decided.URL, err = parseConsoleURL(g); err != nil {
		return nil, err
	}
	if decided.Proxies, err = parseProxies(g, consoleProxies); err != nil {
		return nil, err
	}
	if decided.Registry, err = parseConsoleRegistry(g); err != nil {
		return nil, err
	}
	decided.OIDC, err = consoleOIDC(g, l)
	return decided, err
}

// passwordMechanisms returns a listener's password-based SASL mechanisms, the safest first.
func passwordMechanisms(l *Listener) []string {
	var offered []string
	if l.SASL != nil {
		offered = l.SASL.Mechanisms
	}
	return login.PasswordMechanisms(offered)
}

// chooseConsoleListener returns the listener that the console uses. It returns nil if logins are required and no
// listener supports them.
func chooseConsoleListener(g given, c *Config) (*Listener, error) {
	named, isNamed := g.get(consoleListener)
	var best *Listener
	for i := range c.Listeners {
		l := &c.Listeners[i]
		if isNamed && !strings.EqualFold(l.Name, g.text(consoleListener)) {
			continue
		}
		if why := whyNotForConsole(g, c, l); why != "" && isNamed {
			return nil, fmt.Errorf("%s: %s: nobody can log in to the console at listener %s, which %s; name another",
				named.Origin, consoleListener, l.Name, why)
		} else if why == "" && (best == nil || consoleRank(g, c, l) > consoleRank(g, c, best)) {
			best = l
		}
	}
	if best == nil && isNamed {
		return nil, fmt.Errorf("%s: %s: no listener for clients is called %s; name one of listeners",
			named.Origin, consoleListener, g.text(consoleListener))
	}
	return best, nil
}

func whyNotForConsole(g given, c *Config, l *Listener) string {
	switch {
	case requiresCertificate(l):
		return "requires a certificate"
	case g.hasAny(consoleIssuer) && (l.SASL == nil || l.SASL.OAuth == nil):
		return "has no OAUTHBEARER"
	case !g.hasAny(consoleIssuer) && c.HasSecurity() && len(passwordMechanisms(l)) == 0:
		return "has neither SCRAM nor PLAIN"
	}
	return ""
}

// consoleRank scores a listener for the console; higher is better. With logins, TLS counts most, and then SCRAM.
// Without logins, Kafka's inter-broker listener wins, since in containers the others are often advertised as
// localhost.
func consoleRank(g given, c *Config, l *Listener) (rank int) {
	if l.SASL == nil {
		between, _ := g.get("inter.broker.listener.name")
		if c.Cluster != nil && len(c.Cluster.Peers) > 0 && strings.EqualFold(strings.TrimSpace(between.Text), l.Name) {
			return 1
		}
		return 0
	}
	if l.TLS != nil {
		rank += 2
	}
	if m := passwordMechanisms(l); len(m) > 0 && m[0] != sasl.Plain {
		rank++
	}
	return rank
}

// consoleTrust returns the CAs that verify the listeners of other nodes.
func (s *security) consoleTrust(l *Listener, c *Cluster) []certificate.Source {
	const setting = "console.ssl.truststore.location"
	system := certificate.Source{}
	switch {
	case s.given.hasAny(setting):
		return []certificate.Source{{Setting: setting, File: s.given.text(setting),
			StorePassword: s.given.text("console.ssl.truststore.password")}}
	case l.TLS == nil || c == nil:
	case c.TLS != nil && c.TLS.Stores == nil: // the listener's truststore may then cover only clients
		return []certificate.Source{c.TLS.Trust(), system}
	default:
		if store, err := s.of(l.Name).trust(); err == nil { // the listener may have no truststore
			return []certificate.Source{store, system}
		}
	}
	return []certificate.Source{system}
}

func parseConsoleURL(g given) (*url.URL, error) {
	v, ok := g.get(consoleURL)
	if !ok {
		return nil, nil
	}
	text := strings.TrimSuffix(g.text(consoleURL), "/") + "/"
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.ContainsAny(text, "?#@") {
		return nil, fmt.Errorf("%s: %s is not an address such as https://kafka.example.com/ or http://localhost:19092/",
			v.Origin, consoleURL)
	}
	return u, nil
}

func consoleOIDC(g given, l *Listener) (*oidc.Config, error) {
	set := g.among(consoleIssuer, consoleClient, consoleSecret, consoleScope, consoleAudience)
	if len(set) == 0 {
		return nil, nil
	}
	for _, needed := range [...]string{consoleIssuer, consoleClient, consoleURL} {
		if v, ok := g.get(needed); !ok {
			return nil, fmt.Errorf("%s set without %s; set that too", namedAt(g, set), needed)
		} else if needed != consoleClient && !oidc.IsProtected(g.text(needed)) {
			return nil, fmt.Errorf("%s: %s must begin with https:// for single sign-on, or be on localhost", v.Origin, needed)
		}
	}
	if l == nil {
		return nil, fmt.Errorf("%s set, and no listener takes tokens without a certificate; add OAUTHBEARER to sasl.enabled.mechanisms",
			namedAt(g, set[:1]))
	}
	return &oidc.Config{
		Issuer: g.text(consoleIssuer), ClientID: g.text(consoleClient),
		ClientSecret: strings.TrimSpace(g.text(consoleSecret)), Scope: g.text(consoleScope),
		Audience: requestedAudience(g, l.SASL.OAuth.Audiences), SubjectClaim: l.SASL.OAuth.SubjectClaim, Trust: l.SASL.OAuth.Trust,
	}, nil
}

// requestedAudience returns the audience that the console asks for, or "". A client never has to ask for its own id.
func requestedAudience(g given, expected []string) string {
	switch named := g.text(consoleAudience); {
	case named == "none":
	case named != "":
		return named
	case len(expected) == 1 && expected[0] != g.text(consoleClient):
		return expected[0]
	}
	return ""
}

// consoleWarning warns if anonymous users on other machines can use the console, or if the anonymous settings have no effect.
func consoleWarning(g given, c *Config) string {
	switch a := c.Admin; {
	case c.Console == nil:
	case c.Console.Anonymous == nil && (boolean(g, consoleChanges) || boolean(g, consoleRemote)):
		return namedAt(g, g.among(consoleChanges, consoleRemote)) + " set without effect: security is on, so people log in to the console"
	case boolean(g, consoleRemote) && isReachable(a.Addr, a.ProxyProtocol) && a.TokenFile == "" && (a.TLS == nil || !a.TLS.Trust.Given()):
		may := "read all records"
		if boolean(g, consoleChanges) {
			may = "read, write and delete everything"
		}
		return fmt.Sprintf("%s set: whoever reaches %s may %s in the console, without a login",
			namedAt(g, []string{consoleRemote}), a.Addr, may)
	}
	return ""
}
