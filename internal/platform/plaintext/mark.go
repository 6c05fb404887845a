package plaintext

import (
	"bufio"
	"bytes"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\ufeff"

// Unmarked returns a stream without its byte order mark, and in UTF-8 if the mark is that of UTF-16, which it reports. It
// reads the first bytes at once. Unlike a Reader, the result does not wait for the end of a line. from must repeat its errors.
func Unmarked(from *bufio.Reader) (_ io.Reader, wasUTF16 bool) {
	// The library waits for three bytes, which would hold back a first line such as "a\n".
	if first, _ := from.Peek(1); len(first) == 0 || first[0] < utf8.RuneSelf { // the next read meets the error
		return from, false
	}
	start, _ := from.Peek(2)
	return transform.NewReader(from, byMark(transform.Nop)), beginsWithUnit(start, '\ufeff')
}

// byMark returns the decoder of the encoding that a byte order mark names, or else unmarked.
func byMark(unmarked transform.Transformer) transform.Transformer {
	return &wholeCharacters{Transformer: unicode.BOMOverride(unmarked)}
}

// wholeCharacters fails with ErrHalfPair where the library's decoder writes a U+FFFD that its input in UTF-16 does not have.
type wholeCharacters struct {
	transform.Transformer
	began, isUTF16 bool
}

// Transform implements transform.Transformer.
func (w *wholeCharacters) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, read, err = w.Transformer.Transform(dst, src, atEOF)
	at := 0 // in src
	if !w.began && read > 0 {
		w.began, w.isUTF16, at = true, beginsWithUnit(src, '\ufeff'), 2
	}
	if w.isUTF16 {
		for i, r := range string(dst[:written]) {
			if r == utf8.RuneError && !beginsWithUnit(src[at:], utf8.RuneError) {
				return i, at, ErrHalfPair
			}
			at += 2 * utf16.RuneLen(r)
		}
	}
	return written, read, err
}

// beginsWithUnit reports whether raw begins with a unit of UTF-16, in either byte order.
func beginsWithUnit(raw []byte, unit uint16) bool {
	high, low := byte(unit>>8), byte(unit)
	return bytes.HasPrefix(raw, []byte{high, low}) || bytes.HasPrefix(raw, []byte{low, high})
}
