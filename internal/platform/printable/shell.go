package printable

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Command formats a command that people paste into a shell. The format is ours, and the arguments may come from anyone:
// each word of the format that has verbs reaches the program as one argument, whatever text fills it.
//
//	Command("chronik group describe %s --members", "$(id)")  chronik group describe '$(id)' --members
//	Command("chronik group describe %s --members", "-x")     chronik group describe --members -- -x
//	Command("chronik mirror promote dr --accept %s", list)   chronik mirror promote dr --accept a --accept b
//
// A word that follows a flag is that flag's value. So write "--" between a flag without a value and an operand; it is
// printed only if it is needed. A []string repeats its word, with the flag if there is one, and an empty one leaves both
// out. The format "%s" only quotes: it is for one word, or for a whole list of arguments. Verbs have no indexes.
func Command(format string, args ...any) string {
	var line, operands []string // operands: from the first that the program would take for a flag
	fields := strings.Split(format, " ")
	for i, field := range fields {
		verbs := min(strings.Count(field, "%"), len(args))
		words := fill(field, args[:verbs])
		args = args[verbs:]
		switch {
		case field == "--":
		case i == 0 || strings.HasPrefix(field, "-"):
			line = append(line, words...)
		case strings.HasPrefix(fields[i-1], "-") && fields[i-1] != "--" && !strings.Contains(fields[i-1], "="):
			line = line[:len(line)-1]
			for _, word := range words {
				line = append(line, fields[i-1], word)
			}
		case operands != nil || slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(strings.TrimLeft(word, "$'"), "-") }):
			operands = append(operands, words...)
		default:
			line = append(line, words...)
		}
	}
	if operands != nil {
		line = append(append(line, "--"), operands...)
	}
	return strings.Join(line, " ")
}

// List returns the argument of Command for a flag that takes names with commas between them. Such a flag reads CSV, so a
// name may itself have a comma. Without names, the flag is left out.
func List(names ...string) []string {
	if len(names) == 0 {
		return nil
	}
	var b strings.Builder
	_ = csv.NewWriter(&b).WriteAll([][]string{names}) // a Builder cannot fail
	return []string{strings.TrimSuffix(b.String(), "\n")}
}

// fill returns the quoted words that one word of a format stands for.
func fill(field string, args []any) (words []string) {
	if len(args) == 0 {
		return []string{field}
	}
	list, isList := args[0].([]string)
	if !isList {
		return []string{quote(fmt.Sprintf(field, args...))}
	}
	for _, item := range list {
		words = append(words, quote(fmt.Sprintf(field, item)))
	}
	return words
}

// quote makes a text one word for a POSIX shell. What cannot be shown, or would end the quotes, is written by its number
// within $'…'. Unlike the usual way to write an apostrophe, that stays one word after a log has doubled the backslashes.
func quote(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:=,@+"
	// No argument can hold a zero byte. A shell would cut the name there, and the rest may be another's name.
	text = strings.ReplaceAll(text, "\x00", `\x00`)
	switch {
	case text != "" && text[0] != '=' && strings.Trim(text, plain) == "": // zsh expands =name
		return text
	case Text(text) == text && !strings.Contains(text, "'"):
		return "'" + text + "'"
	}
	var b strings.Builder
	for char := range strings.SplitSeq(text, "") {
		if r, _ := utf8.DecodeRuneInString(char); strconv.IsPrint(r) && !strings.ContainsRune("'\\!\uFFFD", r) {
			b.WriteString(char)
			continue
		}
		for _, one := range []byte(char) {
			fmt.Fprintf(&b, `\%03o`, one)
		}
	}
	return "$'" + b.String() + "'"
}
