package plaintext

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/transform"
)

// Blanks says which empty lines a Reader drops.
type Blanks int

// The values of Blanks.
const (
	KeepBlanks     Blanks = iota
	DropLastBlanks        // those at the end, unless the input has nothing else
	DropBlanks            // all, and lines of white space too
)

// Options says how a Reader interprets its input.
type Options struct {
	Windows1252  bool // text that has no byte order mark is Windows-1252, not UTF-8
	Blanks       Blanks
	LineBytesMax int
}

// Reader converts a stream line by line, and ends the last line of text too. It drops a byte order mark at the start of any line,
// where concatenated files have it. A lone \r ends a line only if the input has no \n. A line that is not text is a *LineError.
type Reader struct {
	options Options
	from    *bufio.Reader
	number  int    // of the last line read
	blanks  int    // empty lines that have not been returned yet
	hasText bool   // a line was not empty
	line    []byte // the buffer of rest
	rest    []byte // what Read returns after the blanks
	err     error  // what Read returns after rest
}

// NewReader returns a Reader. It reads nothing before the first Read.
func NewReader(r io.Reader, o Options) *Reader {
	return &Reader{options: o, from: bufio.NewReaderSize(r, 64<<10)}
}

// Line returns the number of the last line that was read, counting those that were dropped.
func (r *Reader) Line() int { return r.number }

// Read returns at most one line, so that it never waits for input while it has some.
func (r *Reader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.err != nil {
			return r.readLastBlanks(p)
		}
		r.rest, r.err = r.next()
		switch {
		case r.options.Blanks == DropLastBlanks && len(r.rest) == 1:
			r.rest = nil
			r.blanks++
		case r.options.Blanks == DropBlanks && len(bytes.TrimSpace(r.rest)) == 0:
			r.rest = nil
		}
		r.hasText = r.hasText || len(r.rest) > 0
	}
	if r.blanks > 0 {
		return r.readBlank(p), nil
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *Reader) readBlank(p []byte) int {
	n := copy(p, "\n")
	r.blanks -= n
	return n
}

func (r *Reader) readLastBlanks(p []byte) (int, error) {
	if r.blanks > 0 && !r.hasText {
		return r.readBlank(p), nil
	}
	return 0, r.err
}

// next returns the next line with its \n.
func (r *Reader) next() ([]byte, error) {
	if r.number == 0 {
		if start, err := r.from.Peek(2); errors.Is(err, io.EOF) { // a terminal reports it only once; other errors come again
			r.from = bufio.NewReader(bytes.NewReader(start))
		} else if beginsWithUnit(start, '\ufeff') {
			r.from, r.options.Windows1252 = bufio.NewReader(transform.NewReader(r.from, byMark(transform.Nop))), false
		}
	}
	r.number++
	line, err := r.readLine()
	if errors.Is(err, ErrHalfPair) {
		return nil, &LineError{r.number, err}
	} else if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	text, reason := r.decode(line)
	switch {
	case reason != nil:
		return nil, &LineError{r.number, reason}
	case len(text) == 0:
		return nil, err
	}
	text = bytes.TrimSuffix(bytes.TrimSuffix(text, []byte("\n")), []byte("\r"))
	if r.number == 1 && err != nil {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return append(text, '\n'), err
}

// decode returns a line in UTF-8, without a byte order mark.
func (r *Reader) decode(line []byte) ([]byte, error) {
	if after, marked := bytes.CutPrefix(line, []byte(byteOrderMark)); marked {
		line, r.options.Windows1252 = after, false
	}
	reason := whyNotText(line)
	if r.options.Windows1252 && !errors.Is(reason, ErrZeroBytes) {
		return FromWindows1252(line)
	}
	return line, reason
}

func (r *Reader) readLine() ([]byte, error) {
	for r.line = r.line[:0]; len(r.line) <= r.options.LineBytesMax; {
		part, err := r.from.ReadSlice('\n')
		r.line = append(r.line, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return r.line, err
		}
	}
	return nil, fmt.Errorf("line %d is longer than %d bytes", r.number, r.options.LineBytesMax)
}
