package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const providerTrustSetting = oauthPrefix + "jwks.endpoint.truststore.location"

// providerTrust returns the CAs of the OAuth provider: those of chronik's own setting, or else, as in Kafka, those of
// the JAAS line. It warns of the line's other ssl.* options.
func (s listenerSettings) providerTrust(modules []jaas.Module) certificate.Source {
	const (
		location, password = "ssl.truststore.location", "ssl.truststore.password"
		text, format       = "ssl.truststore.certificates", "ssl.truststore.type"
		line               = " in the JAAS line of OAUTHBEARER"
	)
	options := make(map[string]string)
	for _, m := range modules {
		if isClassOf(m.Class, []string{"oauthbearer.OAuthBearerLoginModule"}) {
			maps.Copy(options, m.Options)
		}
	}
	own := certificate.Source{Setting: providerTrustSetting, File: s.text(providerTrustSetting)}
	var unused []string
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if strings.HasPrefix(name, "ssl.") && (own.Given() || !slices.Contains([]string{location, password, text, format}, name)) {
			unused = append(unused, LeadingName(name))
		}
	}
	if unused != nil {
		s.warn("listener %s: %s%s: no effect; only ssl.truststore.* is read there, and only without %s",
			s.listener, strings.Join(unused, ", "), line, providerTrustSetting)
	}
	trust := certificate.Source{
		Setting: location + line, File: options[location], StorePassword: options[password], PasswordSetting: password + line,
	}
	if trust.File == "" {
		trust = certificate.Source{Setting: text + line, Text: options[text]}
	}
	if own.Given() || !trust.Given() {
		return own
	}
	return trust
}
