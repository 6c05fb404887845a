package familiar

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// isoDuration matches a duration such as PT1H30M in lower case. Its groups, joined, are the duration as we write it.
var isoDuration = regexp.MustCompile(`^p(\d+d)?(?:t(\d+h)?(\d+m)?(\d+s)?)?$`)

// line is a command line in three parts.
type line struct {
	words  []string // the words before the first flag that is not global; the first is spelt as in the table
	given  []string // those words as they were typed
	global []string // the global flags among them
	rest   []string
}

func split(root *cobra.Command, args []string) (l line) {
	for len(args) > 0 {
		n := 1
		if !strings.HasPrefix(args[0], "-") {
			l.given = append(l.given, args[0])
		} else if f := lookup(root, args[0]); f != nil {
			n = min(length(f, args[0]), len(args))
			l.global = append(l.global, args[:n]...)
		} else {
			break
		}
		args = args[n:]
	}
	l.words, l.rest = slices.Clone(l.given), args
	if len(l.words) > 0 {
		l.words[0] = ScriptName(l.words[0])
	}
	return l
}

// ScriptName returns the table's name for one of Kafka's scripts, such as topics for bin/kafka-topics.sh.
func ScriptName(word string) string {
	return strings.TrimPrefix(strings.TrimSuffix(strings.TrimSuffix(path.Base(word), ".sh"), ".bat"), "kafka-")
}

// lookup returns the command's flag that a word names, or nil.
func lookup(c *cobra.Command, word string) *pflag.Flag {
	if long, ok := strings.CutPrefix(word, "--"); ok {
		name, _, _ := strings.Cut(long, "=")
		return c.Flag(name)
	}
	if len(word) < 2 || word[0] != '-' {
		return nil
	}
	if f := c.Flags().ShorthandLookup(word[1:2]); f != nil {
		return f
	}
	return c.Root().PersistentFlags().ShorthandLookup(word[1:2])
}

// length returns the number of words that a flag takes up: 2 if its value is in the next one.
func length(f *pflag.Flag, word string) int {
	if f.NoOptDefVal != "" || strings.Contains(word, "=") || word[1] != '-' && len(word) > 2 {
		return 1
	}
	return 2
}

// match is a command line whose name the table has.
type match struct {
	entry Entry
	name  string
	alias bool     // the name means exactly what ours does
	own   bool     // the name is ours, and only flags are foreign
	args  []string // the line without the name
}

// bestMatch returns the longest name in the table that the line has.
func (l line) bestMatch() (best match, found bool) {
	longest := 0
	for _, e := range Table() {
		for i, name := range slices.Concat(e.Aliases, e.Names) {
			parts := strings.Fields(name)
			if args, ok := l.without(parts); ok && len(parts) > longest {
				typed := l.given[0] + name[len(parts[0]):]
				best, longest = match{entry: e, name: typed, alias: i < len(e.Aliases), args: args}, len(parts)
			}
		}
	}
	return best, longest > 0
}

// without returns the line without the words and flags of a name, if it has all of them.
func (l line) without(name []string) (args []string, ok bool) {
	words, rest := 0, slices.Clone(l.rest)
	for _, part := range name {
		flag, value, _ := strings.Cut(part, "=")
		whole, apart := slices.Index(rest, part), slices.Index(rest, flag)
		switch {
		case words < len(l.words) && l.words[words] == part:
			words++
		case part[0] != '-', words < len(l.words): // in "topic alter orders --delete", the flag does not choose the action
			return nil, false
		case whole >= 0:
			rest = slices.Delete(rest, whole, whole+1)
		case value != "" && apart >= 0 && apart+1 < len(rest) && rest[apart+1] == value:
			rest = slices.Delete(rest, apart, apart+2)
		default:
			return nil, false
		}
	}
	return slices.Concat(l.given[words:], rest, l.global), true
}

// ownMatch returns the entry of one of our commands, if the line has one of the entry's foreign flags.
func (l line) ownMatch(own *cobra.Command) (match, bool) {
	name := strings.TrimPrefix(own.CommandPath(), own.Root().Name()+" ")
	for _, e := range Table() {
		foreign := func(word string) bool {
			flag, _, _ := strings.Cut(word, "=")
			_, ok := e.Flags[flag]
			return ok
		}
		if e.Ours == name && len(l.given) >= depth(own) && slices.ContainsFunc(l.rest, foreign) {
			return match{entry: e, name: name, alias: true, own: true, args: slices.Concat(l.given[depth(own):], l.rest, l.global)}, true
		}
	}
	return match{}, false
}

// translate returns our command line. It keeps flags that it does not know, since leaving one out could widen what the command
// applies to, but drops --yes. The result is not exact if a value is missing or ambiguous, or if the entry differs.
func (m match) translate(root *cobra.Command) (line []string, exact bool) {
	command := strings.Fields(m.entry.Ours)
	ours, always, _ := root.Find(command)
	var words, named, flags, tail []string // named are arguments that were the values of flags
	exact = !m.entry.Differs
	for args := m.args; len(args) > 0; {
		word, n := args[0], 1
		flag, value, hasValue := strings.Cut(word, "=")
		replacement, foreign := m.entry.Flags[flag]
		switch f := lookup(ours, word); {
		case word == "--":
			tail, n = args, len(args)
		case foreign:
			takesValue := strings.Contains(replacement, "VALUE")
			if takesValue && !hasValue && len(args) > 1 {
				value, hasValue, n = args[1], true, 2
			}
			replaced, ok := replace(replacement, value)
			exact = exact && ok && takesValue == hasValue
			if replacement == "VALUE" {
				named = append(named, replaced...)
			} else {
				flags = append(flags, replaced...)
			}
		case f != nil:
			n = min(length(f, word), len(args))
			if f.Name != "yes" {
				flags = append(flags, args[:n]...)
			}
		case strings.HasPrefix(word, "-"):
			flags = append(flags, word)
		default:
			words = append(words, word)
		}
		args = args[n:]
	}
	return slices.Concat(command[:depth(ours)], words, named, always, flags, tail), exact
}

// replace fills a value into the replacement of a flag. It fails for a value that would be read as something else.
func replace(replacement, value string) (words []string, ok bool) {
	if strings.Contains(replacement, "@-VALUE") {
		parts := isoDuration.FindStringSubmatch(strings.ToLower(value))
		if parts == nil {
			return nil, false
		}
		if value = strings.Join(parts[1:], ""); value == "" {
			return nil, false
		}
	}
	values := []string{value}
	replacement, isList := strings.CutSuffix(replacement, "...")
	if isList {
		values = strings.Split(value, ",")
	}
	for _, one := range values {
		for word := range strings.FieldsSeq(replacement) {
			words = append(words, strings.Replace(word, "VALUE", one, 1))
		}
	}
	// Kafka's scripts put a value with commas in brackets.
	return words, !(isList && strings.Contains(value, "[")) && !(replacement == "VALUE" && strings.HasPrefix(value, "-"))
}
