package client

import (
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
)

// The settings that limit what a connection may negotiate.
const (
	enabledProtocols = "ssl.enabled.protocols"
	cipherSuites     = "ssl.cipher.suites"
)

// knownTLSSettings are the ssl.* names that are applied, and then those without which a connection is no less safe: Java's
// providers and formats, the highest version, a way to check less, and a broker's own settings.
var knownTLSSettings = []string{
	hostnameAlgorithm, keyPassword, keystoreFile, keystoreChain, keystoreKey, keystorePassword, truststoreFile, truststoreText,
	truststorePassword, enabledProtocols, cipherSuites, kcatCAFile, kcatCAText, kcatCertificateFile, kcatCertificateText, kcatKeyFile, kcatKeyText,

	"ssl.keystore.type", "ssl.truststore.type", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.provider", "ssl.providers",
	"ssl.secure.random.implementation", "ssl.protocol", "ssl.ca.certificate.stores",
	"ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.dn.changes", "ssl.allow.san.changes",
}

// limitTLS applies the versions and cipher suites. It refuses an ssl.* setting that nothing applies: with a misspelt
// truststore, for example, all the system's CAs would be trusted.
func (s settings) limitTLS(c *tls.Config) error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if strings.HasPrefix(name, "ssl.") && s.get(name) != "" && !slices.Contains(knownTLSSettings, name) {
			return fmt.Errorf("%.100q is not supported, so the connection would be less safe than it reads; correct the name, or remove it", name)
		}
	}
	list := func(name string) []string { return strings.Fields(strings.ReplaceAll(s[name], ",", " ")) }
	if versions := list(enabledProtocols); slices.Contains(versions, "TLSv1.3") && !slices.Contains(versions, "TLSv1.2") {
		c.MinVersion = tls.VersionTLS13
	}
	return certificate.LimitSuites(c, list(cipherSuites))
}

// refuseUnusedSecurity fails if the settings have certificates or a login, but do not say how to connect. Kafka's clients
// then use neither, and connect in plaintext.
func (s settings) refuseUnusedSecurity() error {
	for _, name := range []string{truststoreFile, truststoreText, kcatCAFile, keystoreFile, keystoreChain, kcatCertificateFile, jaasLine, kcatUser} {
		if s.get(name) != "" && s.get(protocol) == "" {
			return fmt.Errorf("%s is set, but %s is not, so the connection would have neither TLS nor a login; "+
				"add %[2]s=SSL, SASL_SSL or SASL_PLAINTEXT, or PLAINTEXT if that is meant", name, protocol)
		}
	}
	return nil
}
