package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

// unknown sorts out the given names that no setting of chronik's has.
type unknown struct {
	// mistakes stop the start, all together: they look like slips of the finger, or were
	// typed for chronik alone.
	mistakes []mistake
	// foreign are of other people's software, or of other releases of Kafka's: it passes
	// over them, too.
	foreign []string
	// reasons has the names that Kafka has and chronik has no use for, by reason.
	reasons map[string][]string
}

// mistake is a name that should be another one, with what to do.
type mistake struct{ name, origin, hint string }

func (u *unknown) add(name string, v value) {
	e, today := settings.UnknownBroker(name), settings.Successor(name)
	switch {
	case today != "" && !settings.Former(name) && v.Rank == fromFlags: // a topic's
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "did you mean " + today + "?"})
	case today != "", settings.Former(name):
		u.foreign = append(u.foreign, foreignName(name, v))
	case e.Reason != "":
		if u.reasons == nil {
			u.reasons = make(map[string][]string)
		}
		u.reasons[e.Reason] = append(u.reasons[e.Reason], name)
	default:
		u.addStranger(name, v)
	}
}

// addStranger is for a name that Kafka does not have either.
func (u *unknown) addStranger(name string, v value) {
	var more []string
	if v.Rank == fromEnvironment {
		more = []string{"config", "data.dir"} // variables that no setting is called by
	}
	meant := settings.Misspelt(name, more...)
	if v.Rank == fromKafkaVariable && !hasKafkaVariable(meant) {
		meant = ""
	}
	switch {
	case meant != "" && settings.Endangers(meant, v.Text):
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "leave it out: what it resembles makes data less safe"})
	case meant != "":
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "did you mean " + meant + "?"})
	case v.Rank == fromFlags:
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "`chronik-server config describe` lists those that exist"})
	case v.Rank == fromFile && mayBeSecret(name, v):
		u.foreign = append(u.foreign, "the line "+v.Origin)
	default:
		u.foreign = append(u.foreign, foreignName(name, v))
	}
}

// foreignName is a name as the user knows it, with what to write today.
func foreignName(name string, v value) string {
	today := settings.Successor(name)
	if v.Rank == fromEnvironment || v.Rank == fromKafkaVariable {
		name = v.Origin
	}
	if today != "" {
		return name + " (write " + today + ")"
	}
	return name
}

// err names all mistakes at once; nil: there are none.
func (u *unknown) err() error {
	switch len(u.mistakes) {
	case 0:
		return nil
	case 1:
		m := u.mistakes[0]
		return fmt.Errorf("unknown setting %s in %s; %s", m.name, m.origin, m.hint)
	}
	all := make([]string, len(u.mistakes))
	for i, m := range u.mistakes {
		all[i] = fmt.Sprintf("%s in %s (%s)", m.name, m.origin, m.hint)
	}
	return errors.New("unknown settings: " + strings.Join(all, ", "))
}

// warnings lists what is foreign, once.
func (u *unknown) warnings() []string {
	if len(u.foreign) == 0 {
		return nil
	}
	slices.Sort(u.foreign)
	return []string{"these are settings of no broker, of Kafka 4.4's neither, and do nothing: " + strings.Join(slices.Compact(u.foreign), ", ")}
}

func (u *unknown) ignored() []Ignored {
	var all []Ignored
	for _, reason := range slices.Sorted(maps.Keys(u.reasons)) {
		names := u.reasons[reason]
		slices.Sort(names)
		all = append(all, Ignored{Reason: reason, Names: slices.Compact(names)})
	}
	return all
}
