// Package familiar understands the commands and flags that users know from rpk and from Kafka's scripts.
//
// Table has all of them. A command line runs only if it means exactly what ours means, and our command is not destructive.
// Any other is answered with our command line, for the user to read and paste.
package familiar

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/platform/printable"
)

// secret matches a command line that must not be repeated, since it may hold a secret.
var secret = regexp.MustCompile(`(?i)pass|secret|jaas|\.key=`)

// Resolve returns the command line to run. That is the given one, unless it has a name or a flag of the table. If such a line is
// not to be run, the error says what to type instead.
func Resolve(root *cobra.Command, args []string, destructive func(*cobra.Command) bool) ([]string, error) {
	own, rest, _ := root.Find(args)
	if words, err := check(own, rest); err == nil && (len(words) == 0 || !own.HasSubCommands()) {
		return args, nil
	}
	l := split(root, args)
	m, found := l.bestMatch()
	if !found {
		if m, found = l.ownMatch(own); !found {
			return args, l.listRelated(own)
		}
	}
	if m.entry.Ours == "" {
		return nil, fmt.Errorf("there is no command %q. %s", m.name, m.entry.Note)
	}
	line, exact := m.translate(root)
	ours, rest, _ := root.Find(line)
	_, err := check(ours, rest)
	if m.alias && exact && err == nil && !destructive(ours) {
		return line, nil
	}
	text := fmt.Sprintf("%q is not a command here.", m.name)
	if m.own {
		text = fmt.Sprintf("%s has other flags than in rpk or Kafka's scripts.", m.name)
	}
	return nil, errors.New(text + " " + m.suggest(root, line, exact))
}

// Equivalent says what to type instead of a command line of one of Kafka's scripts. It returns "" if the table lacks the line.
func Equivalent(root *cobra.Command, args []string) string {
	m, found := split(root, args).bestMatch()
	if !found || m.entry.Ours == "" {
		return m.entry.Note
	}
	line, exact := m.translate(root)
	return m.suggest(root, line, exact)
}

// check reports whether a command has the flags in args, and returns the other arguments. It sets no flag.
func check(c *cobra.Command, args []string) ([]string, error) {
	c.InitDefaultHelpFlag()
	c.InitDefaultVersionFlag()
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetNormalizeFunc(c.Flags().GetNormalizeFunc())
	set.SetOutput(io.Discard)
	set.AddFlagSet(c.Flags())
	err := set.ParseAll(args, func(*pflag.Flag, string) error { return nil })
	return set.Args(), err
}

// suggest returns the text that shows our command line. If the translation is not exact, or is no valid command line, it shows
// advice, and then examples. It sets the command's flags, so the command cannot run afterwards.
func (m match) suggest(root *cobra.Command, line []string, exact bool) string {
	ours, rest, _ := root.Find(line)
	err := ours.ParseFlags(rest)
	if err == nil {
		err = errors.Join(ours.ValidateArgs(ours.Flags().Args()), ours.ValidateRequiredFlags(), ours.ValidateFlagGroups())
	}
	if err == nil && exact && !secret.MatchString(strings.Join(line, " ")) {
		return strings.TrimSpace("Use:\n  " + root.Name() + " " + printable.Command("%s", line) + "\n" + m.entry.Note)
	}
	lines := []string{"Use " + ours.CommandPath() + ".", m.entry.Note}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		flag := "--" + unknown.GetSpecifiedName()
		if unknown.GetSpecifiedShortnames() != "" {
			flag = flag[1:]
		}
		if advice := FlagAdvice(ours, unknown.GetSpecifiedName()); advice != "" {
			lines = slices.Insert(lines, 1, "It has no flag "+flag+"; "+advice+".")
		} else {
			lines = append(lines, "It has no flag "+flag+".")
		}
	}
	lines = append(lines, "For example:", cmp.Or(m.entry.Example, ours.Example))
	return strings.Join(slices.DeleteFunc(lines, func(l string) bool { return l == "" }), "\n")
}

// listRelated returns an error that lists the names which begin as the line does, such as all of "registry", with our commands.
// It returns nil if no name has more of the line's words than our own command has.
func (l line) listRelated(own *cobra.Command) error {
	for n := len(l.words); n > depth(own) && own.HasSubCommands(); n-- {
		begin, width := strings.Join(l.words[:n], " "), 0
		var rows [][2]string
		for _, e := range Table() {
			names := slices.Concat(e.Aliases, e.Names)
			if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, begin+" ") }); i >= 0 && e.Ours != "" {
				rows, width = append(rows, [2]string{names[i], e.Ours}), max(width, len(names[i]))
			}
		}
		if len(rows) == 0 {
			continue
		}
		var text strings.Builder
		fmt.Fprintf(&text, "%q is not a command here. These take its place:", strings.Join(l.given[:n], " "))
		for _, row := range rows {
			fmt.Fprintf(&text, "\n  %-*s  %s %s", width, row[0], own.Root().Name(), row[1])
		}
		return errors.New(text.String())
	}
	return nil
}

// depth returns the number of words that name a command.
func depth(c *cobra.Command) int { return strings.Count(c.CommandPath(), " ") }
