package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/security/sasl/jaas"
)

const (
	loginSetting     = "sasl.jaas.config"
	loginFileSetting = "java.security.auth.login.config"
	plainModule      = "plain.PlainLoginModule"
)

// loginSections holds the sections of a JAAS file, by name.
type loginSections map[string][]jaas.Module

// loginModules returns the JAAS modules of a mechanism, in Kafka's order of precedence: the mechanism's own
// sasl.jaas.config, the listener's section of the file, and the section for all listeners. A sasl.jaas.config without
// the mechanism comes last: Kafka ignores it, so it must not replace the file's users.
func (s listenerSettings) loginModules() ([]jaas.Module, error) {
	if v, ok := s.given.get(loginFileSetting); ok && !s.given.hasAny(s.own(loginSetting)) {
		modules, err := s.loginSection()
		if err != nil {
			return nil, settingError(v, loginFileSetting, err)
		}
		if len(modules) > 0 {
			return modules, nil
		}
	}
	v, name, ok := s.get(loginSetting)
	if !ok {
		return nil, nil
	}
	module, err := jaas.Parse(v.Text)
	if err == nil {
		err = checkModule(module)
	}
	if err != nil {
		return nil, settingError(v, name, err)
	}
	return []jaas.Module{module}, nil
}

// loginSection returns the listener's modules from the JAAS file, if any.
func (s listenerSettings) loginSection() ([]jaas.Module, error) {
	path := jaas.Path(s.text(loginFileSetting))
	if s.loginFile == nil {
		text, err := readText(path, plaintext.Decode)
		if err != nil {
			return nil, err
		}
		if s.loginFile, err = jaas.ParseFile(string(text)); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if assignsSecret(string(text)) {
			s.addSecretFile(loginFileSetting, path)
		}
	}
	modules, ok := s.loginFile[strings.ToLower(s.listener)+".KafkaServer"]
	if !ok {
		modules = s.loginFile["KafkaServer"]
	}
	for _, m := range modules {
		if err := checkModule(m); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return modules, nil
}

// checkModule rejects a custom login module.
func checkModule(m jaas.Module) error {
	if isClassOf(m.Class, []string{plainModule, "scram.ScramLoginModule", "oauthbearer.OAuthBearerLoginModule"}) || m.IsKerberos() {
		return nil
	}
	return fmt.Errorf("a login module is none of Kafka's own, such as %s, and chronik runs no Java classes; %s",
		kafkaSecurity+plainModule, builtInChecksHint)
}

// plainUsers returns the passwords by user; the first module that has a user wins. The options username and password
// define no user: a Kafka broker uses them to log in to other brokers.
func plainUsers(modules []jaas.Module) map[string]string {
	users := make(map[string]string)
	for _, m := range slices.Backward(modules) {
		for option, password := range m.Options {
			if user, ok := strings.CutPrefix(option, "user_"); ok && m.Class == kafkaSecurity+plainModule {
				users[user] = password
			}
		}
	}
	return users
}
