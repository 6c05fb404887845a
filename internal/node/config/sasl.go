package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
	"github.com/chronik/chronik/internal/security/sasl/oauth"
)

// oauthPrefix is the prefix of the settings of OAUTHBEARER.
const oauthPrefix = "sasl.oauthbearer."

// mechanisms lists the supported SASL mechanisms.
var mechanisms = [...]string{sasl.Plain, "SCRAM-SHA-256", "SCRAM-SHA-512", sasl.OAuthBearer, sasl.GSSAPI}

// sasl returns a listener's SASL configuration. PLAIN without users, with which nobody could log in, is dropped with a
// warning as long as another mechanism remains.
func (s listenerSettings) sasl() (*sasl.Config, error) {
	served := strings.Join(mechanisms[:], ", ")
	v, name, ok := s.get("sasl.enabled.mechanisms")
	if !ok {
		v.Text = sasl.GSSAPI
	}
	c := &sasl.Config{ReauthMax: make(map[string]time.Duration)}
	var useless error
	for _, mechanism := range settings.SplitList(strings.ToUpper(v.Text)) {
		s.mechanism = mechanism
		switch {
		case slices.Contains(c.Mechanisms, mechanism), mechanism == "" && len(c.Mechanisms) > 0:
			continue
		case !slices.Contains(mechanisms[:], mechanism):
			return nil, fmt.Errorf("%s: %s: %q is not one of %s, with commas between them", v.Origin, name, mechanism, served)
		}
		switch err := s.prepareMechanism(c); {
		case err != nil && !ok:
			return nil, fmt.Errorf("it speaks SASL and has no mechanism; set %s to some of %s (the default is GSSAPI, where %w)", name, served, err)
		case err != nil && mechanism == sasl.GSSAPI:
			return nil, fmt.Errorf("GSSAPI: %w (or take GSSAPI out of %s)", err, name)
		case err != nil:
			return nil, err
		}
		if mechanism == sasl.Plain && len(c.Plain) == 0 {
			useless = fmt.Errorf(`PLAIN has no users; write %s=%s required user_NAME="PASSWORD";`,
				s.own(loginSetting), kafkaSecurity+plainModule)
			continue
		}
		c.Mechanisms = append(c.Mechanisms, mechanism)
		if session := duration(s.given, s.name("connections.max.reauth.ms")); session > 0 {
			c.ReauthMax[mechanism] = session
		}
	}
	if len(c.Mechanisms) == 0 {
		return nil, useless
	}
	if useless != nil {
		s.warn("listener %s offers only %s: %v", s.listener, strings.Join(c.Mechanisms, ", "), useless)
	}
	return c, nil
}

// builtInChecksHint tells users of custom handler classes how chronik checks passwords and tokens instead.
const builtInChecksHint = "PLAIN has its users in " + loginSetting +
	", SCRAM has those of kafka-configs, and OAUTHBEARER takes tokens that a key of " + oauthPrefix + "jwks.endpoint.url has signed"

// prepareMechanism adds the mechanism's users, keytab or token configuration to c.
func (s listenerSettings) prepareMechanism(c *sasl.Config) (err error) {
	if s.mechanism == sasl.GSSAPI {
		c.Kerberos, err = s.kerberos()
		return err
	}
	if err := s.checkClass("sasl.server.callback.handler.class", builtInChecksHint,
		"plain.internals.PlainServerCallbackHandler", "scram.internals.ScramServerCallbackHandler",
		"oauthbearer.OAuthBearerValidatorCallbackHandler", "oauthbearer.secured.OAuthBearerValidatorCallbackHandler"); err != nil {
		return err
	}
	modules, err := s.loginModules()
	switch {
	case err != nil:
	case s.mechanism == sasl.Plain:
		c.Plain = plainUsers(modules)
	case s.mechanism == sasl.OAuthBearer:
		c.OAuth, err = s.oauth(modules)
	}
	return err
}

// oauth returns the configuration for validating tokens.
func (s listenerSettings) oauth(modules []jaas.Module) (*oauth.Config, error) {
	if err := s.checkClass(oauthPrefix+"jwt.validator.class", builtInChecksHint, "oauthbearer.DefaultJwtValidator",
		"oauthbearer.BrokerJwtValidator"); err != nil {
		return nil, err
	}
	trust, err := s.providerTrust(modules)
	if err != nil {
		return nil, err
	}
	c := &oauth.Config{
		JWKSURL:         s.text(oauthPrefix + "jwks.endpoint.url"),
		Refresh:         duration(s.given, s.name(oauthPrefix+"jwks.endpoint.refresh.ms")),
		RetryBackoff:    duration(s.given, s.name(oauthPrefix+"jwks.endpoint.retry.backoff.ms")),
		RetryBackoffMax: duration(s.given, s.name(oauthPrefix+"jwks.endpoint.retry.backoff.max.ms")),
		ClockSkew:       seconds(s.given, s.name(oauthPrefix+"clock.skew.seconds")),
		Issuer:          s.text(oauthPrefix + "expected.issuer"),
		Audiences:       items(s.text(oauthPrefix + "expected.audience")),
		RequiredScopes:  items(s.text(oauthPrefix + "required.scope")),
		SubjectClaim:    s.text(oauthPrefix + "sub.claim.name"),
		ScopeClaim:      s.text(oauthPrefix + "scope.claim.name"),
		GroupsClaim:     s.text(groupsClaimSetting),
		GroupsDelimiter: s.text(oauthPrefix + "groups.claim.delimiter"),
		Trust:           trust,
	}
	if c.JWKSURL == "" {
		return nil, fmt.Errorf("OAUTHBEARER has no keys, and unsecured tokens, which everybody can make, are not supported; "+
			"set %[1]sjwks.endpoint.url, %[1]sexpected.issuer and %[1]sexpected.audience", oauthPrefix)
	}
	for _, claim := range [...]string{"issuer", "audience"} {
		expected, waiver := oauthPrefix+"expected."+claim, oauthPrefix+"allow.unverified."+claim
		if len(items(s.text(expected))) == 0 && !boolean(s.given, s.name(waiver)) {
			return nil, fmt.Errorf("OAUTHBEARER would take tokens of any %s; set %s, or else %s=true", claim, expected, waiver)
		}
	}
	if u, err := url.Parse(c.JWKSURL); err == nil && u.Scheme == "http" && !isLocalOnly(u.Hostname()) {
		s.warn("%s has no TLS: whoever can answer in place of %s can log in as anybody; use https",
			s.name(oauthPrefix+"jwks.endpoint.url"), u.Host)
	}
	return c, nil
}

// items returns the non-empty items of a list.
func items(list string) []string {
	return slices.DeleteFunc(settings.SplitList(list), func(item string) bool { return item == "" })
}
