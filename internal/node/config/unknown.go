package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// unknownNames classifies the given names that are not chronik settings.
type unknownNames struct {
	// mistakes stop startup, and are reported together. They look like typos, or were given as flags.
	mistakes []mistake
	// foreign names belong to other software or other Kafka releases. Kafka ignores them too.
	foreign []string
	// reasons holds Kafka's settings that have no effect in chronik, by reason.
	reasons map[string][]string
}

// mistake is a wrong name, with a hint on how to fix it.
type mistake struct{ name, origin, hint string }

func (u *unknownNames) add(name string, v value) {
	e, successor := settings.UnknownBroker(name), settings.Successor(name)
	const atRunTime = "it is set while the cluster runs, with chronik cluster config set"
	switch meant := settings.MisspeltForListener(name); {
	case meant != "":
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "did you mean " + meant + "?"})
	case successor == name && v.Rank == fromFlags: // a topic setting whose default is stored in the metadata
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, atRunTime})
	case successor == name:
		u.foreign = append(u.foreign, name+" ("+atRunTime+")")
	case successor != "" && !settings.IsObsolete(name) && v.Rank == fromFlags: // a topic setting
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "did you mean " + successor + "?"})
	case successor != "", settings.IsObsolete(name):
		u.foreign = append(u.foreign, foreignName(name, v))
	case e.Reason != "":
		if u.reasons == nil {
			u.reasons = make(map[string][]string)
		}
		u.reasons[e.Reason] = append(u.reasons[e.Reason], name)
	default:
		u.addNonKafka(name, v)
	}
}

// addNonKafka classifies a name that Kafka does not have either.
func (u *unknownNames) addNonKafka(name string, v value) {
	var more []string
	if v.Rank == fromEnvironment {
		more = []string{"config", "data.dir"} // variables that are not named after a setting
	}
	meant := settings.Misspelt(name, more...)
	switch {
	case meant != "" && settings.RisksDataLoss(meant, v.Text):
		u.mistakes = append(u.mistakes, mistake{name, v.Origin, "leave it out: the setting that it resembles makes data less safe"})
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

// foreignName returns a name as the user gave it, with its replacement if it has one.
func foreignName(name string, v value) string {
	successor := settings.Successor(name)
	if v.Rank == fromEnvironment || v.Rank == fromKafkaVariable {
		name = v.Origin
	}
	if successor != "" {
		return name + " (write " + successor + ")"
	}
	return name
}

// err reports all mistakes in one error, or returns nil.
func (u *unknownNames) err() error {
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

// warnings returns one warning that lists all foreign names.
func (u *unknownNames) warnings() []string {
	if len(u.foreign) == 0 {
		return nil
	}
	slices.Sort(u.foreign)
	return []string{"these settings are unknown, also to Kafka 4.4, and do nothing: " + strings.Join(slices.Compact(u.foreign), ", ")}
}

func (u *unknownNames) ignored() []Ignored {
	var all []Ignored
	for _, reason := range slices.Sorted(maps.Keys(u.reasons)) {
		names := u.reasons[reason]
		slices.Sort(names)
		all = append(all, Ignored{Reason: reason, Names: slices.Compact(names)})
	}
	return all
}
