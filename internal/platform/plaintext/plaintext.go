// Package plaintext reads text as editors, spreadsheets and shells save it, and returns UTF-8 with \n as the end of a
// line. A byte order mark says that the text is UTF-8 or UTF-16; without one, it is UTF-8. Other bytes are refused, never
// guessed at or replaced. Decode is for whole files, and a Reader for streams.
package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/transform"
)

// The reasons why input is not text.
var (
	ErrZeroBytes = errors.New("holds zero bytes, as binary data does, or UTF-16 without a byte order mark")
	ErrNotUTF8   = errors.New("is not UTF-8")
	ErrHalfPair  = errors.New("holds half of a UTF-16 character, as text does that was cut")
)

// LineError names the first line that is not text. It does not quote the line, which may be a secret.
type LineError struct {
	Line   int // from 1
	Reason error
}

func (e *LineError) Error() string {
	return fmt.Sprintf("line %d %v; save the text as UTF-8", e.Line, e.Reason)
}

func (e *LineError) Unwrap() error { return e.Reason }

// Decode converts a file. Its error is a *LineError.
func Decode(raw []byte) ([]byte, error) { return decode(raw, transform.Nop) }

// DecodeProperties is Decode with Java's rule for .properties files: one that has no byte order mark and is not UTF-8 is
// Latin-1.
func DecodeProperties(raw []byte) ([]byte, error) {
	if utf8.Valid(raw) {
		return Decode(raw)
	}
	return decode(raw, charmap.ISO8859_1.NewDecoder())
}

func decode(raw []byte, unmarked transform.Transformer) ([]byte, error) {
	text, _, halfPair := transform.Bytes(byMark(unmarked), raw) // text ends before half a character
	text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	for i, line := range bytes.Split(text, []byte("\n")) {
		if reason := whyNotText(line); reason != nil {
			return nil, &LineError{i + 1, reason}
		}
	}
	if halfPair != nil {
		return nil, &LineError{bytes.Count(text, []byte("\n")) + 1, halfPair}
	}
	return text, nil
}

func whyNotText(line []byte) error {
	switch {
	case bytes.IndexByte(line, 0) >= 0:
		return ErrZeroBytes
	case !utf8.Valid(line):
		return ErrNotUTF8
	}
	return nil
}

// FromWindows1252 converts text that is said to be in that encoding. It refuses the bytes that the encoding lacks, and text
// that is UTF-8 beyond ASCII: that is far more often mislabeled than meant.
func FromWindows1252(raw []byte) ([]byte, error) {
	text, err := charmap.Windows1252.NewDecoder().Bytes(raw)
	switch {
	case err != nil:
		return nil, err
	case len(text) > len(raw) && utf8.Valid(raw):
		return nil, errors.New("seems to be UTF-8, not Windows-1252 or Latin-1")
	case bytes.ContainsRune(text, utf8.RuneError):
		return nil, errors.New("holds a byte that is no character of Windows-1252")
	}
	return text, nil
}
