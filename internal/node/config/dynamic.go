package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/properties"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

// This file derives parts of the configuration again, with dynamic settings as one more layer above those of the start.
// Each method takes the dynamic settings of its part, and returns the value of the start if there are none.

const (
	dynamicOrigin = "set at run time"
	dynamicSwitch = "dynamic.listener.config.enable"
)

// startup is what Load has read.
type startup struct {
	given     given
	providers properties.Providers
}

// Dynamic holds dynamic broker settings by name.
type Dynamic map[string]string

func (d Dynamic) where(keep func(name string) bool) Dynamic {
	part := maps.Clone(d)
	maps.DeleteFunc(part, func(name, _ string) bool { return !keep(name) })
	return part
}

// OfTLS returns the settings that bear on a listener's TLS.
func (d Dynamic) OfTLS(listener string) Dynamic { return d.ofListener(listener, "ssl.") }

// OfSASL returns the settings that bear on a listener's SASL.
func (d Dynamic) OfSASL(listener string) Dynamic { return d.ofListener(listener, "sasl.") }

// OfAdmission returns the limits on new connections.
func (d Dynamic) OfAdmission() Dynamic {
	return d.where(func(name string) bool {
		_, setting := splitName(name)
		return strings.HasPrefix(setting, "max.connection")
	})
}

// OfCleaner returns the settings of the log cleaner itself.
func (d Dynamic) OfCleaner() Dynamic {
	return d.where(func(name string) bool { return name == cleanerBackoff || name == cleanerMemory })
}

func (d Dynamic) ofListener(listener, family string) Dynamic {
	return d.where(func(name string) bool {
		owner, setting := splitName(name)
		_, noEffect := settings.LookupNoEffect(name)
		return strings.HasPrefix(setting, family) && settings.IsPerBroker(name) && !noEffect && (owner == "" || isOwner(owner, listener))
	})
}

// splitName returns the listener prefix of a name, or "", and the setting.
func splitName(name string) (owner, setting string) {
	if owner, d, ok := settings.CutListener(name); ok {
		return owner, d.Name
	}
	return "", name
}

// isOwner reports whether a listener prefix names a listener, or one of its mechanisms.
func isOwner(owner, listener string) bool {
	return owner == strings.ToLower(listener) ||
		slices.ContainsFunc(mechanisms[:], func(m string) bool { return owner == strings.ToLower(listener+"."+m) })
}

// CheckDynamic refuses a per-broker value that no listener of this node could ever use.
func (c *Config) CheckDynamic(name, text string) error {
	if _, noEffect := settings.LookupNoEffect(name); noEffect {
		return nil
	}
	owner, setting := splitName(name)
	if meant := intendedName(name, c.Listeners); meant != name {
		return fmt.Errorf("%s would do nothing; write %s", name, meant)
	}
	applies := func(l Listener) bool {
		return (owner == "" || isOwner(owner, l.Name)) &&
			(l.TLS != nil && strings.HasPrefix(setting, "ssl.") || l.SASL != nil && strings.HasPrefix(setting, "sasl."))
	}
	if owner != "" && !slices.ContainsFunc(c.Listeners, applies) {
		return fmt.Errorf("%s would do nothing: node %d has no such listener with that protocol", name, c.NodeID)
	}
	g := merge(cmp.Or(c.startup, new(startup)).given.values, layer{name: {Text: text, Origin: dynamicOrigin}})
	if why := unaskedCertificates(g, c); why != "" {
		return errors.New(why)
	}
	read := namesRead(g, slices.DeleteFunc(slices.Clone(c.Listeners), func(l Listener) bool { return !applies(l) }), setting)
	if owner == "" && len(read) > 0 && !slices.Contains(read, name) {
		return fmt.Errorf("%s would do nothing, since the node has started with %s; set that instead", name, read[0])
	}
	if setting != loginSetting {
		return nil
	}
	if _, err := jaas.Parse(text); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// namesRead returns the names under which some listeners and their mechanisms find a setting.
func namesRead(g given, listeners []Listener, setting string) (names []string) {
	for _, l := range listeners {
		of := newSecurity(g, false).of(l.Name)
		if !definition(setting).PerMechanism || l.SASL == nil {
			names = append(names, of.name(setting))
			continue
		}
		for _, of.mechanism = range l.SASL.Mechanisms {
			names = append(names, of.name(setting))
		}
	}
	return names
}

// FollowsDynamic reports whether the listeners take the settings that were set at run time.
func (c *Config) FollowsDynamic() bool {
	return boolean(cmp.Or(c.startup, new(startup)).given, dynamicSwitch)
}

// with returns the settings of the start with dynamic ones above them.
func (c *Config) with(d Dynamic) (*security, error) {
	start := cmp.Or(c.startup, new(startup))
	if !c.FollowsDynamic() && len(d.OfCleaner()) == 0 {
		return nil, errors.New("the node was started with " + dynamicSwitch + "=false")
	}
	above := make(layer, len(d))
	for _, name := range slices.Sorted(maps.Keys(d)) {
		if err := settings.ValidateDynamicBroker(map[string]string{name: d[name]}); err != nil {
			return nil, err
		}
		text, err := start.dynamicText(name, strings.TrimSpace(d[name]))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		above[name] = value{Text: text, Origin: dynamicOrigin, Rank: fromMetadata}
	}
	return newSecurity(merge(start.given.values, above), c.InImage), nil
}

// dynamicText checks a dynamic value, and fills in its placeholders. A client has chosen it, so it gets no provided text
// that an error, a description or a handshake could show: placeholders are only for passwords.
func (s *startup) dynamicText(name, text string) (string, error) {
	switch {
	case strings.HasSuffix(name, ".password"):
		return s.providers.Fill(text)
	case strings.HasSuffix(name, loginSetting): // see fillPasswords
	case s.providers.Refers(text):
		return "", errors.New("at run time, config.providers fill in only passwords; write the value itself")
	case strings.HasSuffix(name, ".location"):
		if info, err := os.Stat(text); err == nil && !info.Mode().IsRegular() && !info.IsDir() { // a pipe would block
			return "", fmt.Errorf("%s is not a regular file", text)
		}
	}
	return text, nil
}

// DynamicTLS returns a listener's TLS options.
func (c *Config) DynamicTLS(l *Listener, d Dynamic) (*certificate.Options, error) {
	if len(d) == 0 {
		return l.TLS, nil
	}
	s, err := c.with(d)
	if err != nil {
		return nil, err
	}
	altered := *l
	if altered.TLS, err = s.of(l.Name).tlsOptions(l.Protocol); err != nil {
		return nil, err
	}
	if !c.HasSecurity() && authenticates(altered) {
		return nil, errors.New("the node has started without security, so its console and HTTP listener would stay open; " +
			"set ssl.client.auth in its configuration and restart it")
	}
	return altered.TLS, s.checkSecretFiles()
}

// DynamicSASL returns a listener's SASL configuration.
func (c *Config) DynamicSASL(l *Listener, d Dynamic) (*sasl.Config, error) {
	if len(d) == 0 {
		return l.SASL, nil
	}
	s, err := c.with(d)
	if err != nil {
		return nil, err
	}
	of := s.of(l.Name)
	altered, err := of.sasl()
	if err != nil {
		return nil, err
	}
	if of.dropsMechanism(l.SASL, altered) {
		return nil, errors.New(strings.Join(s.warnings, "; "))
	}
	of.mechanism = sasl.Plain
	if v, name, _ := of.get(loginSetting); v.Rank == fromMetadata && c.startup != nil {
		if err := c.startup.fillPasswords(altered.Plain); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return altered, s.checkSecretFiles()
}

// dropsMechanism reports whether dynamic settings leave an enabled mechanism unusable. At the start that is only a warning.
func (s listenerSettings) dropsMechanism(start, altered *sasl.Config) bool {
	enabled, name, _ := s.get("sasl.enabled.mechanisms")
	for _, s.mechanism = range items(strings.ToUpper(s.given.text(name))) {
		login, _, _ := s.get(loginSetting)
		wanted := slices.Contains(start.Mechanisms, s.mechanism) || enabled.Rank == fromMetadata || login.Rank == fromMetadata
		if wanted && !slices.Contains(altered.Mechanisms, s.mechanism) {
			return true
		}
	}
	return false
}

// fillPasswords fills in the passwords of PLAIN after their line is parsed, so that provided text cannot become an option.
func (s *startup) fillPasswords(users map[string]string) (err error) {
	for user, password := range users {
		if users[user], err = s.providers.Fill(password); err != nil {
			return err
		}
	}
	return nil
}

// DynamicAdmission returns the limits on new connections.
func (c *Config) DynamicAdmission(d Dynamic) (server.Admission, error) {
	if len(d) == 0 {
		return c.Limits.Admission, nil
	}
	s, err := c.with(d)
	if err != nil {
		return server.Admission{}, err
	}
	a := s.admission(c.Listeners)
	if a.ConnectionsPerIPMax == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(a.ConnectionsPerIPOverrides)),
		func(most int) bool { return most > 0 }) {
		return a, errors.New("with max.connections.per.ip=0 nobody could connect; allow some addresses in max.connections.per.ip.overrides")
	}
	return a, nil
}

// DynamicCleaner returns the configuration of the log cleaner, as part of Storage.
func (c *Config) DynamicCleaner(d Dynamic) (Storage, error) {
	if len(d) == 0 {
		return c.Storage, nil
	}
	s, err := c.with(d)
	if err != nil {
		return Storage{}, err
	}
	return storage(s.given), nil
}
