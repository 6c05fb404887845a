package scripts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// arguments is a parsed command line.
type arguments struct {
	values map[string][]string // by the first name of each flag that is given
	words  []string            // the other arguments, which most of Kafka's scripts ignore
}

// parse parses a command line as Kafka's scripts do: a flag has one dash or two, its value follows after = or as the next
// argument, and it cannot be abbreviated.
//
// flags has a word for each flag: its names with | between them, and then = if it takes a value, =* if it may also be repeated,
// or =? if the value is optional.
func parse(flags string, args []string) (arguments, error) {
	a, specs := arguments{values: map[string][]string{}}, strings.Fields(flags)
	for ; len(args) > 0; args = args[1:] {
		flag, isFlag := strings.CutPrefix(args[0], "-")
		if !isFlag || flag == "" {
			a.words = append(a.words, args[0])
			continue
		}
		given, value, hasValue := strings.Cut(strings.TrimPrefix(flag, "-"), "=")
		if len(given) > 1 && flag[0] != '-' && strings.Trim(given[1:], "0123456789") == "" { // -p3
			given, value, hasValue = given[:1], given[1:], true
		}
		i := slices.IndexFunc(specs, func(spec string) bool { return slices.Contains(namesOf(spec), given) })
		if i < 0 && given == "zookeeper" {
			return a, kafkaErrorf("zookeeper is not a recognized option\nWrite --bootstrap-server with a broker's address instead.")
		} else if i < 0 {
			return a, unsupportedf("%s is not a recognized option", given)
		}
		name := namesOf(specs[i])[0]
		omitted := strings.HasSuffix(specs[i], "?") && (len(args) == 1 || strings.HasPrefix(args[1], "-"))
		if strings.Contains(specs[i], "=") && !hasValue && !omitted {
			if len(args) == 1 {
				return a, kafkaErrorf("Option %s requires an argument", given)
			}
			value, args = args[1], args[1:]
		}
		if strings.HasSuffix(specs[i], "=") && a.has(name) {
			return a, kafkaErrorf("Found multiple arguments for option %s, but you asked for only one", given)
		}
		a.values[name] = append(a.values[name], value)
	}
	return a, nil
}

func namesOf(spec string) []string { return strings.Split(strings.TrimRight(spec, "=*?"), "|") }

// listFlags lists flags for the user.
func listFlags(flags string) string {
	var all []string
	for spec := range strings.FieldsSeq(flags) {
		all = append(all, "--"+namesOf(spec)[0])
	}
	return strings.Join(all, ", ")
}

// kafkaErrorf returns an error in the words of Kafka's scripts, which are capitalized unlike Go's.
func kafkaErrorf(format string, args ...any) error { return fmt.Errorf(format, args...) }

func (a arguments) has(flag string) bool { return a.values[flag] != nil }

// value returns a flag's value, or "" if it is not given.
func (a arguments) value(flag string) string { return a.valuesOr(flag, "")[0] }

// valuesOr returns a flag's values, or absent if it is not given.
func (a arguments) valuesOr(flag, absent string) []string {
	if !a.has(flag) {
		return []string{absent}
	}
	return a.values[flag]
}

// number returns a flag's value, or absent if it is not given.
func (a arguments) number(flag string, absent int32) (int32, error) {
	if !a.has(flag) {
		return absent, nil
	}
	n, err := strconv.ParseInt(a.value(flag), 10, 32)
	if err != nil {
		return 0, kafkaErrorf("Cannot parse argument '%s' of option %s", a.value(flag), flag)
	}
	return int32(n), nil
}

// require fails unless all of the flags are given.
func (a arguments) require(flags ...string) error {
	for _, flag := range flags {
		if !a.has(flag) {
			return kafkaErrorf(`Missing required argument "[%s]"`, flag)
		}
	}
	return nil
}

// oneOf returns the only one of the flags that is given, or "" if none or several are.
func (a arguments) oneOf(flags ...string) string {
	if given := slices.DeleteFunc(flags, func(flag string) bool { return !a.has(flag) }); len(given) == 1 {
		return given[0]
	}
	return ""
}
