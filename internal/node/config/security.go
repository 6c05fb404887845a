package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate"
)

// kafkaSecurity is the package prefix of Kafka's authentication classes.
const kafkaSecurity = "org.apache.kafka.common.security."

// security derives a node's security configuration, and collects the warnings about it.
type security struct {
	given given
	// inImage is set in the container image.
	inImage bool

	used        map[string]bool // the names that a listener has read
	secretFiles []secretFile
	loginFile   loginSections // nil until it is read
	warnings    []string
	ignored     []Ignored
}

func newSecurity(g given, inImage bool) *security {
	return &security{given: g, inImage: inImage, used: make(map[string]bool)}
}

// warn adds a warning, once.
func (s *security) warn(format string, args ...any) {
	if w := fmt.Sprintf(format, args...); !slices.Contains(s.warnings, w) {
		s.warnings = append(s.warnings, w)
	}
}

// decide adds the security configuration to the listeners, the cluster port, the HTTP listeners and the console of c.
func (s *security) decide(c *Config, from sources) (err error) {
	s.addSecretFile("the configuration has a secret", from.secretFile)
	s.addSecretFile(remoteCredentials, s.given.text(remoteCredentials))
	for i := range c.Listeners {
		l := &c.Listeners[i]
		if l.Proxies, err = s.proxyProtocol(s.of(l.Name).name(settings.TrustedProxies)); err != nil {
			return err
		}
		if err := s.of(l.Name).protect(l); err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	if c.Authorizer, err = s.authorizer(); err != nil {
		return err
	}
	if err := s.protectNodes(c); err != nil {
		return err
	}
	if err := s.protectAdmin(&c.Admin); err != nil {
		return err
	}
	if c.Console, err = s.decideConsole(c); err != nil {
		return err
	}
	if c.HTTP, err = s.decideHTTP(c); err != nil {
		return err
	}
	c.Limits.Admission = s.admission(c.Listeners)
	s.listUnused()
	return cmp.Or(checkKeySizes(s.given), s.checkSecretFiles())
}

// protect configures the TLS and SASL that a listener's protocol requires.
func (s listenerSettings) protect(l *Listener) (err error) {
	const builder = "principal.builder.class"
	if err := s.checkClass(builder, "ssl.principal.mapping.rules make users of certificates",
		"authenticator.DefaultKafkaPrincipalBuilder"); err != nil {
		return err
	}
	if l.Protocol.HasTLS() {
		l.Succession = certificate.Succession{
			OtherSubject: boolean(s.given, s.name("ssl.allow.dn.changes")), FewerNames: boolean(s.given, s.name("ssl.allow.san.changes")),
		}
		if l.TLS, err = s.tlsOptions(l.Protocol); err != nil {
			return err
		}
	}
	if l.Protocol.HasSASL() {
		l.SASL, err = s.sasl()
	} else if l.Protocol.HasTLS() {
		l.MappingRules, err = s.mappingRules()
	}
	return err
}

const unusedReason = "no listener uses it: the listeners have another protocol or mechanism, do not need it, or override it"

// listUnused records the listener settings that no listener has read.
func (s *security) listUnused() {
	unused := slices.DeleteFunc(s.given.names(), func(name string) bool {
		d, ok := lookup(name)
		return !ok || !s.given.hasAny(name) || s.used[name] || !d.PerListener && name != loginFileSetting
	})
	if len(unused) > 0 {
		s.ignored = append(s.ignored, Ignored{Reason: unusedReason, Names: unused})
	}
}

// intendedName corrects the case and the separators of the listener and the mechanism in a name.
func intendedName(name string, listeners []Listener) string {
	owner, d, ok := settings.CutListener(name)
	if !ok {
		return name
	}
	plain := strings.NewReplacer("_", ".", "-", ".").Replace
	for _, l := range listeners {
		if strings.EqualFold(plain(owner), plain(l.Name)) {
			return settings.ListenerName(l.Name, d.Name)
		}
		for _, mechanism := range mechanisms {
			switch both := l.Name + "." + mechanism; {
			case !strings.EqualFold(plain(owner), plain(both)):
			case d.PerMechanism:
				return settings.ListenerName(both, d.Name)
			default:
				return settings.ListenerName(l.Name, d.Name)
			}
		}
	}
	return name
}
