package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/plaintext"
)

// Variables of Bitnami's image.
const (
	usersVariable       = kafkaPrefix + "CLIENT_USERS"
	passwordsVariable   = kafkaPrefix + "CLIENT_PASSWORDS"
	mountedConfVariable = kafkaPrefix + "MOUNTED_CONF_DIR"
)

// bitnamiVariables matches the variables of Bitnami's image that are not named after a setting, and that chronik's image reads.
var bitnamiVariables = regexp.MustCompile(`^KAFKA_(CLIENT_(USERS|PASSWORDS)|(INTER_BROKER_|CONTROLLER_|BROKER_)(USER|PASSWORD)|` +
	`CERTIFICATE_PASSWORD|TLS_TYPE|MOUNTED_CONF_DIR)$`)

// fileVariables matches the variables with which Bitnami's image takes the value of another one from a file.
var fileVariables = regexp.MustCompile(`^(KAFKA_(CLIENT_(USERS|PASSWORDS)|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD)|CERTIFICATE_PASSWORD|` +
	`TLS_(TYPE|CLIENT_AUTH|TRUSTSTORE_FILE)|MOUNTED_CONF_DIR|(KRAFT_)?CLUSTER_ID|INITIAL_CONTROLLERS|OPTS|` +
	`CFG_(SASL_ENABLED_MECHANISMS|CONTROLLER_QUORUM_BOOTSTRAP_SERVERS))|JAVA_TOOL_OPTIONS)_FILE=(.+)`)

// withFileVariables returns the surroundings in which each of fileVariables has given way to the variable that it stands for.
func (s Surroundings) withFileVariables() (Surroundings, error) {
	environ := slices.Clone(s.Environ)
	for _, entry := range s.Environ {
		m := fileVariables.FindStringSubmatch(entry)
		if m == nil {
			continue
		}
		variable := m[1]
		text, err := readText(m[len(m)-1], plaintext.Decode)
		if errors.As(err, new(*plaintext.LineError)) {
			return s, fmt.Errorf("%s_FILE: %w", variable, err)
		}
		if err != nil || strings.TrimSpace(string(text)) == "" { // err has the file's name, where people often write the password itself
			return s, fmt.Errorf("%s_FILE names no file that has a value and can be read: mount one there, or set %[1]s instead", variable)
		}
		environ = slices.DeleteFunc(environ, func(other string) bool { return other == entry || strings.HasPrefix(other, variable+"=") })
		environ = append(environ, variable+"="+strings.TrimRight(string(text), "\r\n"))
	}
	s.Environ = environ
	return s, nil
}

// variable returns the first of some variables that is not blank, as a default.
func (s Surroundings) variable(names ...string) value {
	for _, name := range names {
		if text := lookupEnvironment(s.Environ, name); strings.TrimSpace(text) != "" {
			return value{Text: text, Origin: name, Rank: fromDefault}
		}
	}
	return value{}
}

// bitnamiFile returns the path of a file in a configuration directory of Bitnami's image, or "" if there is none.
func (s Surroundings) bitnamiFile(name string) string {
	for _, dir := range [...]string{cmp.Or(s.variable(mountedConfVariable).Text, "/bitnami/kafka/config"), "/opt/bitnami/kafka/config"} {
		if file := path.Join(dir, name); s.has(file) {
			return file
		}
	}
	return ""
}

// bitnamiDefaults returns the settings that Bitnami's image derives from its own variables and files. g has those that the user
// has named, which override them.
func (s Surroundings) bitnamiDefaults(g given) (layer, error) {
	const scripts = "docker-entrypoint-initdb.d"
	if s.has(scripts) {
		if found, _ := fs.Glob(s.Root, scripts+"/*.sh"); len(found) > 0 { // the pattern is valid
			return nil, fmt.Errorf("/%s may change any setting, and chronik does not run it: take it away, give its settings as "+
				"KAFKA_ variables, and run its other commands in an init container", found[0])
		}
	}
	var hasPlaintext, hasTLS, hasSASL bool
	l := make(layer)
	for _, name := range listenerNames(g) {
		p := g.protocolOf(name)
		hasPlaintext = hasPlaintext || p == "PLAINTEXT"
		hasTLS = hasTLS || p.HasTLS()
		hasSASL = hasSASL || p.HasSASL()
	}
	const allow = "ALLOW_PLAINTEXT_LISTENER"
	if v := s.variable(allow); hasPlaintext && !slices.Contains([]string{"", "yes", "true", "1"}, strings.ToLower(v.Text)) {
		return nil, fmt.Errorf("%s is not yes, and a listener speaks PLAINTEXT: give each listener SSL or SASL in "+
			"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP, or set %[1]s=yes", allow)
	}
	if hasTLS {
		if err := l.addBitnamiTLS(s, g); err != nil {
			return nil, err
		}
	} else if v := s.variable(kafkaPrefix + "CERTIFICATE_PASSWORD"); v.Text != "" {
		l["ssl.key.password"] = v // which no listener uses
	}
	return l, l.addBitnamiLogins(s, g, hasSASL)
}

// listenerNames returns the names in a value of listeners that is not validated yet.
func listenerNames(g given) []string {
	names := items(strings.ToUpper(g.values["listeners"].Text))
	for i := range names {
		names[i], _, _ = strings.Cut(names[i], "://")
	}
	return names
}
