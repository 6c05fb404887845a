package publish

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/output"
)

// A page marks each place for figures with two lines, and all between them is replaced:
//
//	<!-- figures NAME -->
//	<!-- end figures -->
const (
	opening = "<!-- figures "
	closing = "<!-- end figures -->"
)

// ErrNoBlock means that a page has no block of the wanted name.
var ErrNoBlock = errors.New("no such block")

// ReplaceBlock returns the page with content in the named block. Empty lines surround the content, which a table needs.
func ReplaceBlock(page, name, content string) (string, error) {
	mark := opening + name + " -->"
	before, rest, found := strings.Cut(page, mark)
	if !found {
		return "", fmt.Errorf("%w: add the lines %s and %s", ErrNoBlock, mark, closing)
	}
	old, after, closed := strings.Cut(rest, closing)
	switch {
	case !closed || strings.Contains(old, opening):
		return "", fmt.Errorf("%s has no end: add the line %s", mark, closing)
	case strings.Contains(after, mark):
		return "", fmt.Errorf("%s is there twice: remove one", mark)
	}
	return before + mark + "\n\n" + strings.Trim(content, "\n") + "\n\n" + closing + after, nil
}

// WriteBlock replaces the named block of a Markdown file, atomically.
func WriteBlock(path, name, content string) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page, err := ReplaceBlock(string(old), name, content)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return output.WriteFile(path, func(w io.Writer) error {
		_, err := io.WriteString(w, page)
		return err
	})
}
