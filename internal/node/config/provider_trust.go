package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const providerTrustSetting = oauthPrefix + "jwks.endpoint.truststore.location"

// harmlessOptions matches the ssl.* options of a JAAS line without which the provider is verified no less. Most are for the broker's own login.
var harmlessOptions = regexp.MustCompile(`^ssl\.(keystore\..*|key\.password|protocol|endpoint\.identification\.algorithm|` +
	`truststore\.(type|password))$`)

// providerTrust returns the CAs of the OAuth provider: those of chronik's own setting, or else, as in Kafka, those of
// the JAAS line. It refuses the line's other options about the provider's TLS.
func (s listenerSettings) providerTrust(modules []jaas.Module) (certificate.Source, error) {
	const (
		location, password, text = "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates"
		line                     = " in the JAAS line of OAUTHBEARER"
	)
	options := make(map[string]string)
	for _, m := range modules {
		if isClassOf(m.Class, []string{"oauthbearer.OAuthBearerLoginModule"}) {
			maps.Copy(options, m.Options)
		}
	}
	trust := certificate.Source{Setting: providerTrustSetting, File: s.text(providerTrustSetting)}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		switch {
		case !strings.HasPrefix(name, "ssl.") || options[name] == "" || harmlessOptions.MatchString(name):
		case name != location && name != text:
			return trust, fmt.Errorf("%s%s would be ignored, since only the truststore is read there; leave it out", LeadingName(name), line)
		case trust.Given():
			return trust, fmt.Errorf("%s and %s%s both name the provider's CAs; leave one of them out", trust.Setting, name, line)
		case name == location:
			trust = certificate.Source{Setting: name + line, File: options[name], StorePassword: options[password], PasswordSetting: password + line}
		default:
			trust = certificate.Source{Setting: name + line, Text: options[name]}
		}
	}
	return trust, nil
}
