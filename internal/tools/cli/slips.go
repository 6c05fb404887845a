package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The keys of our annotations on commands and flags.
const (
	destructiveKey = "chronik_destructive"
	mayBeEmptyKey  = "chronik_may_be_empty"
)

// placeFlags say which registry or other cluster is reached. An empty one would reach a default, so every command refuses it.
var placeFlags = []string{"schema-registry", "source", "source-config"}

// octal matches a number that pflag would read in base 8, with another value than in base 10.
var octal = regexp.MustCompile(`^[+-]?0+[1-9]\d+$`)

// MarkDestructive marks a command as one that can delete or overwrite something. Such a command refuses a command line or an
// environment that leaves any doubt about what it applies to.
func MarkDestructive(c *cobra.Command) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[destructiveKey] = "true"
}

// IsDestructive reports whether MarkDestructive has marked a command.
func IsDestructive(c *cobra.Command) bool { return c.Annotations[destructiveKey] != "" }

// AllowEmpty exempts flags whose empty value has a meaning of its own from the check for empty values.
func AllowEmpty(set *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := set.SetAnnotation(name, mayBeEmptyKey, []string{"true"}); err != nil {
			panic(err) // the flag does not exist
		}
	}
}

// checkSlips refuses what an alias or an unset shell variable makes of a command line, and what pflag would accept without a
// word. line is the whole command line, and args has the command's arguments.
func checkSlips(c *cobra.Command, line, args []string) error {
	// An empty group id is a valid one, which selects no other group.
	if IsDestructive(c) && slices.Contains(args, "") && !strings.Contains(c.Use, "GROUP") {
		return Usagef("an argument is empty; is a shell variable not set?")
	}
	// The flags keep only their last or their joined values, so the line is read again.
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetNormalizeFunc(c.Flags().GetNormalizeFunc())
	set.SetOutput(io.Discard)
	set.AddFlagSet(c.Flags())
	given := map[*pflag.Flag]string{}
	return set.ParseAll(line, func(f *pflag.Flag, value string) error {
		earlier, repeated := given[f]
		given[f] = value
		switch {
		case !IsDestructive(c) && !slices.Contains(placeFlags, f.Name):
			return nil
		case isFlag(set, value) && slices.Contains(line, value):
			return Usagef("--%s has no value, and would take %s as one; is a shell variable not set? If it is meant, write --%[1]s=%[2]s",
				f.Name, value)
		case IsDestructive(c) && repeated && value != earlier && !isRepeatable(f):
			return Usagef("--%s is given twice with different values, as by an alias; give it once", f.Name)
		}
		return checkValue(f, value)
	})
}

// isFlag reports whether a word is the name of a flag, with its dashes.
func isFlag(set *pflag.FlagSet, word string) bool {
	if long, ok := strings.CutPrefix(word, "--"); ok {
		name, _, _ := strings.Cut(long, "=")
		return set.Lookup(name) != nil
	}
	return len(word) == 2 && word[0] == '-' && set.ShorthandLookup(word[1:]) != nil
}

// isRepeatable reports whether a flag's values add up, or only decide how the command runs, so that the last one may count.
// Connect compares the values of --brokers.
func isRepeatable(f *pflag.Flag) bool {
	_, isList := f.Value.(pflag.SliceValue)
	return isList && !isAddressList(f) || f.Value.Type() == "stringToString" ||
		slices.Contains([]string{"format", "timeout", "brokers"}, f.Name)
}

// isAddressList reports whether a flag lists the brokers of one cluster. Two such lists may be of two clusters.
func isAddressList(f *pflag.Flag) bool {
	name, _ := pflag.UnquoteUsage(f)
	return name == "host:port,..."
}

// checkValue refuses a value that is empty, has an empty item, or would be read as an octal number.
func checkValue(f *pflag.Flag, value string) error {
	items := []string{value}
	if isAddressList(f) {
		items[0] = strings.ReplaceAll(value, ",", "")
	} else if strings.HasSuffix(f.Value.Type(), "Slice") {
		items = strings.Split(value, ",")
	}
	// findTarget decides about these, since another flag may name the cluster.
	leftToTarget := f.Name == "profile" || f.Name == "command-config"
	for _, item := range items {
		switch item = strings.TrimSpace(item); {
		case strings.HasPrefix(strings.TrimPrefix(f.Value.Type(), "u"), "int") && octal.MatchString(item):
			return Usagef("--%s %s would be read as an octal number; leave out the leading zero", f.Name, item)
		case item != "", leftToTarget, value == "" && f.Annotations[mayBeEmptyKey] != nil:
		case len(items) > 1:
			return Usagef("--%s has an empty item; is a shell variable not set?", f.Name)
		default:
			return Usagef("--%s is empty; is a shell variable not set? Give it a value, or leave it out", f.Name)
		}
	}
	return nil
}
