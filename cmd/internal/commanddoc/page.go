package commanddoc

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/tools/flaghelp"
)

var (
	indented   = regexp.MustCompile(`(?m)(^[ \t].*\n)+`)
	listStart  = regexp.MustCompile(`^  (-|1\.) `)
	markup     = regexp.MustCompile("[\\\\`*<\\[\\]|~$&]|\\b_+|_+\\b")
	blockStart = regexp.MustCompile(`(?m)^(\d*)([.)] |[-+=#>])`)
	flagName   = regexp.MustCompile(`(^|[\s(])(--format (?:json|yaml)|--[a-z][a-z0-9-]*(?:=[a-z]+)?|-[a-zA-Z])\b`)
)

// page returns a command's page. The notes go on the page of the program itself.
func page(c *cobra.Command, notes string) string {
	parts := []string{"# " + c.CommandPath(), `<!-- Generated from the help text by "make commands". -->`, inline(c.Short) + "."}
	section := func(title, body string) {
		if body != "" {
			parts = append(parts, "## "+title, strings.TrimSpace(body))
		}
	}
	parts = append(parts, usage(c))
	section("Description", prose(c.Long))
	section("Examples", examples(c.Example))
	section("Commands", commandTable(subcommands(c), ""))
	global := c.Root().PersistentFlags()
	own := flagTable(func(f *pflag.Flag) bool { return global.Lookup(f.Name) != f }, c.LocalFlags(), c.InheritedFlags())
	if !c.HasParent() {
		section("Flags", own)
		section("Global flags", flagTable(func(*pflag.Flag) bool { return true }, global))
		section("Notes", prose(notes))
		return strings.Join(append(parts, "See also [all commands](../README.md).\n"), "\n\n")
	}
	if global.HasFlags() {
		own += fmt.Sprintf("\nThe command takes the [global flags of `%s`](README.md#global-flags).", c.Root().Name())
	}
	section("Flags", own)
	return strings.Join(append(parts, "See also "+link(c.Parent(), "")+" and [all commands](../README.md).\n"), "\n\n")
}

func usage(c *cobra.Command) string {
	var lines, aliases string
	if c.Runnable() {
		lines = c.UseLine() + "\n"
	}
	if c.HasAvailableSubCommands() {
		lines += c.CommandPath() + " COMMAND\n"
	}
	if len(c.Aliases) > 0 {
		aliases = "\n\nInstead of `" + c.Name() + "`, you can write `" + strings.Join(c.Aliases, "` or `") + "`."
	}
	return "```text\n" + lines + "```" + aliases
}

// prose turns a help text into Markdown. Indented lines are a list, or else are aligned by hand and become a block.
func prose(text string) string {
	var parts []string
	text += "\n"
	blocks := indented.FindAllString(text, -1)
	for i, between := range indented.Split(text, -1) {
		if between = strings.TrimSpace(between); between != "" {
			parts = append(parts, blockStart.ReplaceAllString(inline(between), `$1\$2`))
		}
		switch {
		case i == len(blocks):
		case listStart.MatchString(blocks[i]):
			parts = append(parts, inline(strings.TrimRight(blocks[i], "\n")))
		default:
			parts = append(parts, "```text\n"+blocks[i]+"```")
		}
	}
	return strings.Join(parts, "\n\n")
}

// inline escapes what Markdown would take for markup, and sets flags as code.
func inline(text string) string {
	text = markup.ReplaceAllStringFunc(text, func(s string) string { return `\` + strings.Join(strings.Split(s, ""), `\`) })
	return flagName.ReplaceAllString(text, "$1`$2`")
}

// examples turns comments into text, and gives each command a block of its own, because a command may ask a question or
// keep running. The blocks are not marked sh, since test/pages would run those: the programs' own tests run the examples.
func examples(text string) string {
	var parts []string
	var command string
	for line := range strings.Lines(text) {
		line = strings.TrimPrefix(strings.TrimRight(line, " \n"), "  ")
		comment, isComment := strings.CutPrefix(line, "# ")
		switch {
		case line == "":
		case isComment:
			if first, _, _ := strings.Cut(comment, " "); !strings.HasPrefix(first, "chronik") {
				comment = strings.ToUpper(comment[:1]) + comment[1:]
			}
			parts = append(parts, prose(strings.TrimRight(comment, ".:")+":"))
		case strings.HasSuffix(line, `\`):
			command += line + "\n"
		default:
			parts, command = append(parts, "```shell\n"+command+line+"\n```"), ""
		}
	}
	return strings.Join(parts, "\n\n")
}

func link(c *cobra.Command, folder string) string {
	return fmt.Sprintf("[`%s`](%s%s)", c.CommandPath(), folder, fileName(c))
}

func commandTable(commands []*cobra.Command, folder string) string {
	var rows strings.Builder
	for _, c := range commands {
		fmt.Fprintf(&rows, "| %s | %s |\n", link(c, folder), inline(c.Short))
	}
	return table("Command", rows.String())
}

// flagTable lists the wanted flags in the words of the help, which has pflag's rules for placeholders and defaults.
func flagTable(wanted func(*pflag.Flag) bool, sets ...*pflag.FlagSet) string {
	var rows strings.Builder
	for _, set := range sets {
		set.VisitAll(func(f *pflag.Flag) {
			if f.Hidden || !wanted(f) {
				return
			}
			alone := pflag.NewFlagSet("", pflag.ContinueOnError)
			alone.AddFlag(new(*f))
			flaghelp.Simplify(alone)
			name, meaning, _ := strings.Cut(strings.TrimSpace(alone.FlagUsages()), "   ")
			fmt.Fprintf(&rows, "| `%s` | %s |\n", strings.ReplaceAll(name, "|", `\|`), inline(strings.Join(strings.Fields(meaning), " ")))
		})
	}
	return table("Flag", rows.String())
}

func table(subject, rows string) string {
	if rows == "" {
		return ""
	}
	return "| " + subject + " | Description |\n|---|---|\n" + rows
}
