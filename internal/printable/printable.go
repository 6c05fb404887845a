package printable

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Text is text that somebody else has chosen, on one line, as it can be shown to a
// person: what a terminal would obey, and what nobody would see, stands there as an
// escape of Go's, such as \x1b. Nothing else is changed.
func Text(s string) string { return escape(s, "") }

// Lines is Text of text that may have several lines and columns.
func Lines(s string) string { return escape(s, "\n\t") }

func escape(s, keep string) string {
	plain := func(r rune) bool { return strconv.IsPrint(r) || strings.ContainsRune(keep, r) }
	if utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return s
	}
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1: // no character at all
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case plain(r):
			b.WriteRune(r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
		s = s[size:]
	}
	return b.String()
}

// JSON is the same JSON with what Text escapes as JSON's own escapes: whoever
// reads it by a program gets the same text. In a JSON value such characters stand in
// strings only, but for the white space between its parts.
func JSON(json []byte) []byte {
	plain := func(r rune) bool { return r < utf8.RuneSelf && r != '\x7f' || strconv.IsPrint(r) }
	if !slices.ContainsFunc(json, func(b byte) bool { return b >= '\x7f' }) { // most JSON is plain ASCII
		return json
	}
	if !bytes.ContainsFunc(json, func(r rune) bool { return !plain(r) }) {
		return json
	}
	var b strings.Builder
	for _, r := range string(json) {
		switch {
		case plain(r):
			b.WriteRune(r)
		case r > 0xffff: // two of UTF-16, as JSON has them
			fmt.Fprintf(&b, `\u%04x\u%04x`, 0xd800+(r-0x10000)>>10, 0xdc00+(r-0x10000)&0x3ff)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return []byte(b.String())
}
