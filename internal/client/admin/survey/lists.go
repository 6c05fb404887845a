package survey

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/printable"
)

// NamedMax is how many things a message names. The others are counted.
const NamedMax = 5

// Some formats the first items of a list, and counts the rest.
func Some[T any](items []T) string {
	var words []string
	for _, item := range items[:min(len(items), NamedMax)] {
		words = append(words, fmt.Sprint(item))
	}
	if len(items) > NamedMax {
		return fmt.Sprintf("%s and %d more", strings.Join(words, ", "), len(items)-NamedMax)
	}
	return strings.Join(words, ", ")
}

// Named is Some after a noun, as in "topics a, b and 3 more".
func Named[T any](noun string, items []T) string {
	if len(items) > 1 {
		noun += "s"
	}
	return noun + " " + Some(items)
}

// Commands returns a command for each of the first items, in their order. Equal neighbours count once.
func Commands[T comparable](format string, items []T) (commands []string) {
	items = slices.Compact(slices.Clone(items))
	for _, item := range items[:min(len(items), NamedMax)] {
		commands = append(commands, printable.Command(format, item))
	}
	return commands
}
