package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/certificate"
)

const secretFilesSetting = "secret.files.check.enable"

// Secret is a text that is not printed.
type Secret string

func (Secret) String() string { return "(secret)" }

// HasSecrets reports whether the node will have keys, passwords or tokens in its memory.
func (c *Config) HasSecrets() bool {
	return c.Remote.hasSecrets() || c.MirrorSecretKey != "" ||
		c.Tokens.Enabled() || c.Admin.TLS != nil || c.Admin.TokenFile != "" || c.HasSecureListener() ||
		c.Cluster != nil && (c.Cluster.TLS != nil || c.Cluster.Secrets != nil)
}

// secretFile is a file that other users must not read.
type secretFile struct{ why, path string }

// addSecretFile records a file once. An empty path is ignored.
func (s *security) addSecretFile(why, path string) {
	if path != "" && !slices.ContainsFunc(s.secretFiles, func(f secretFile) bool { return f.path == path }) {
		s.secretFiles = append(s.secretFiles, secretFile{why, path})
	}
}

// checkSecretFiles reports all secret files that other users can read, in one message.
func (s *security) checkSecretFiles() error {
	if !boolean(s.given, secretFilesSetting) {
		return nil
	}
	var open []string
	for _, f := range s.secretFiles {
		if err := certificate.CheckPrivate(f.path); err != nil {
			open = append(open, f.why+": "+err.Error())
		}
	}
	if open == nil {
		return nil
	}
	return s.unlessMounted(fmt.Errorf("%s; or set %s=false", strings.Join(open, "; "), secretFilesSetting))
}

// unlessMounted returns the error about an open secret file. In the image it only warns, unless the check is asked for: a mounted
// file belongs to the node's user just because the host's first user has the same id.
func (s *security) unlessMounted(err error) error {
	if !s.inImage || s.given.hasAny(secretFilesSetting) {
		return err
	}
	s.warn("%v (the node starts anyway)", err)
	return nil
}

func (l layer) hasSecret() bool {
	for name, v := range l {
		if isSecret(name, v.literal()) {
			return true
		}
	}
	return false
}

// isSecret reports whether a setting's value is a credential. It goes by the end of the name, since files contain the
// secrets of other software too. A truststore's password is not a secret.
func isSecret(name, text string) bool {
	ends := func(end string) bool { return strings.HasSuffix(name, end) }
	switch {
	case strings.TrimSpace(text) == "", ends("truststore.password"):
		return false
	case ends(loginSetting), ends(firstUsersSetting):
		return assignsSecret(text)
	}
	return slices.ContainsFunc([]string{".password", ".passphrase", ".secret", ".secret.key", ".master.key", ".keystore.key"}, ends)
}

// assignsSecret reports whether a text has something like password=... in it.
func assignsSecret(text string) bool {
	names := strings.ToLower(text[:strings.LastIndexByte(text, '=')+1])
	return slices.ContainsFunc([]string{"password", "secret", "user_", "keystore.key"}, func(word string) bool {
		return strings.Contains(names, word)
	})
}

// joinsSecret reports whether a value contains the line of a secret setting, as it does after a stray backslash.
func joinsSecret(text string) bool {
	return slices.ContainsFunc([]string{".password=", ".secret.key=", ".secret=", ".keystore.key=", loginSetting + "="},
		func(end string) bool { return strings.Contains(text, end) })
}

func joinedError(name string, v value) error {
	return fmt.Errorf("%s: %s has another setting in its value; give each a line of its own, without a backslash before it", v.Origin, name)
}

// mayBeSecret reports whether a line of a file does not look like a setting. The continuation lines of a key or
// password are parsed as names if the backslash before them is missing.
func mayBeSecret(name string, v value) bool {
	return strings.Trim(v.Text, "= \t") == "" || !strings.Contains(name, ".") || LeadingName(name) != name
}

// LeadingName returns the name that a text begins with. The rest may be a secret.
func LeadingName(text string) string {
	text = strings.TrimSpace(text)
	if end := strings.IndexFunc(text, func(r rune) bool { return !isListenerName(string(r)) }); end >= 0 {
		return text[:end]
	}
	return text
}

// knownName returns the known setting that a text begins with, or else "...".
func knownName(text string) string {
	if d, ok := lookup(LeadingName(text)); ok {
		return d.Name
	}
	return "..."
}

// HasSecureListener reports whether a listener has TLS or SASL. Without one, all clients are the same user.
func (c *Config) HasSecureListener() bool {
	return slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.TLS != nil || l.SASL != nil })
}
