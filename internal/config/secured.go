package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

// secured are the settings as one listener has them: those of its mechanism, or else its own, or
// else all listeners'.
type secured struct {
	*security
	listener  string
	mechanism string // "": the listener as a whole
}

func (s *security) of(listener string) secured { return secured{security: s, listener: listener} }

// own is the nearest name of a setting.
func (s secured) own(setting string) string {
	if s.mechanism == "" {
		return settings.ListenerName(s.listener, setting)
	}
	return settings.ListenerName(s.listener+"."+s.mechanism, setting)
}

// get finds a setting, and the name that it was given by.
func (s secured) get(setting string) (v value, name string, ok bool) {
	for _, name := range [...]string{s.own(setting), settings.ListenerName(s.listener, setting), setting} {
		if v, ok := s.given.get(name); ok {
			s.used[name] = true
			return v, name, true
		}
	}
	return value{}, setting, false
}

// name is the name by which a setting counts.
func (s secured) name(setting string) string {
	_, name, _ := s.get(setting)
	return name
}

// text is the value that counts: what was given, or the default.
func (s secured) text(setting string) string { return s.given.text(s.name(setting)) }

// checkClass refuses a class other than those of Kafka's whose work chronik does. They are named
// without kafkaSecurity.
func (s secured) checkClass(setting, instead string, served ...string) error {
	v, name, ok := s.get(setting)
	if !ok || isClassOf(strings.TrimSpace(v.Text), served) {
		return nil
	}
	return fmt.Errorf("%s: %s is %s, and chronik runs no Java classes; leave it out: %s", v.Origin, name, strings.TrimSpace(v.Text), instead)
}

func isClassOf(class string, served []string) bool {
	rest, kafkas := strings.CutPrefix(class, kafkaSecurity)
	return kafkas && slices.Contains(served, rest)
}

// settingError says where a value was given that another package refuses.
func settingError(v value, name string, err error) error {
	return fmt.Errorf("%s: %s: %w", v.Origin, name, err)
}
