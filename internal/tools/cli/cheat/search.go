package cheat

import (
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/cli/familiar"
)

// A word counts by where a command has it. One that only a long description has is often an aside.
const (
	inDescription = 1
	inExample     = 2
	inSummary     = 4
	inOtherName   = 8
	inName        = 16
	isOtherName   = 64 // for the whole query
)

// search returns the examples of c and its subcommands that have all the words, the best match first. It leaves out commands that
// have the words only in their descriptions, unless there are no others.
func search(c *cobra.Command, query []string) (sheet []entry) {
	phrase := strings.Join(query, " ")
	if strings.HasPrefix(phrase, "kafka-") {
		phrase = familiar.ScriptName(phrase)
	}
	words, otherNames := stems(phrase), map[string][]string{}
	for _, e := range familiar.Table() {
		ours, _, _ := c.Root().Find(strings.Fields(e.Ours))
		otherNames[ours.CommandPath()] = slices.Concat(otherNames[ours.CommandPath()], e.Aliases, e.Names)
	}
	scores, best := map[string]int{}, 0
	for _, leaf := range leaves(c) {
		path := leaf.CommandPath()
		if n, ok := score(leaf, otherNames[path], words); ok {
			if slices.Contains(otherNames[path], phrase) {
				n += isOtherName
			}
			example := strings.NewReplacer("\n\n  ", "\n", "\n  ", "\n").Replace(strings.TrimSpace(leaf.Example))
			sheet, scores[path], best = append(sheet, entry{path, leaf.Short, example}), n, max(best, n)
		}
	}
	if weak := len(words) * inDescription; best > weak {
		sheet = slices.DeleteFunc(sheet, func(e entry) bool { return scores[e.Command] == weak })
	}
	slices.SortStableFunc(sheet, func(a, b entry) int { return scores[b.Command] - scores[a.Command] })
	return sheet
}

// leaves returns the commands at and below c that have examples and no subcommands.
func leaves(c *cobra.Command) (all []*cobra.Command) {
	if c.Example != "" && !c.HasSubCommands() {
		return []*cobra.Command{c}
	}
	for _, below := range c.Commands() {
		all = append(all, leaves(below)...)
	}
	return all
}

// score says how well a command matches some stems, and whether it has all of them.
func score(c *cobra.Command, otherNames, words []string) (total int, ok bool) {
	places := map[int][]string{
		inName: stems(c.CommandPath()), inOtherName: stems(otherNames...), inSummary: stems(c.Short),
		inExample: stems(c.Example), inDescription: stems(c.Long, c.LocalFlags().FlagUsages()),
	}
	if c.Name() == "cheat" { // its examples have the words of other commands
		delete(places, inExample)
	}
	for _, word := range words {
		before := total
		for weight, has := range places {
			if slices.Contains(has, word) {
				total += weight
			}
		}
		if total == before {
			return 0, false
		}
	}
	return total, true
}

// stems splits texts into words, in lower case and without common endings, so that "reassigning" finds "reassignments".
func stems(texts ...string) (all []string) {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for _, word := range strings.FieldsFunc(strings.ToLower(strings.Join(texts, " ")), isSeparator) {
		if before, ok := strings.CutSuffix(word, "ies"); ok {
			word = before + "y"
		}
		for _, ending := range []string{"s", "ment", "ing", "ed", "e"} {
			if stem := strings.TrimSuffix(word, ending); len(stem) >= 3 {
				word = stem
			}
		}
		all = append(all, synonym(word))
	}
	return all
}

// synonym returns the stem that the help uses for another.
func synonym(stem string) string {
	if ours, ok := map[string]string{
		"broker": "nod", "messag": "record", "event": "record", "purg": "trim", "truncat": "trim", "tail": "consum", "rewind": "seek",
		"replay": "seek", "permission": "acl", "search": "grep", "txn": "transaction", "ssl": "tls",
	}[stem]; ok {
		return ours
	}
	return stem
}
