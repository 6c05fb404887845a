package printable

import (
	"fmt"
	"slices"
	"strings"
)

// Command formats a command that people paste into a shell. String arguments, which may come from anywhere, are quoted.
func Command(format string, args ...any) string {
	words := slices.Clone(args)
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			words[i] = ShellLine(text)
		}
	}
	return fmt.Sprintf(format, words...)
}

// ShellLine joins words for a shell, and quotes those that need it.
func ShellLine(words ...string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:=,"
	quoted := slices.Clone(words)
	for i, word := range words {
		if word == "" || strings.Trim(word, plain) != "" {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}
