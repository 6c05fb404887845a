package topic

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/tools/cli"
)

// inputBytesMax bounds the input of one record. It is Kafka's socket.request.max.bytes.
const inputBytesMax = 100 << 20

// input wraps standard input. It bounds the bytes read for one record, and with lines set, adds a missing final newline.
type input struct {
	from    io.Reader
	lines   bool
	midLine bool // the last byte was not a newline
	ended   bool // a terminal reports EOF only once
	taken   int  // bytes read since the last record
	// hadBlankLine is valid for text, which comes line by line.
	hadBlankLine bool
}

func (in *input) Read(p []byte) (n int, err error) {
	if in.taken > inputBytesMax {
		return 0, fmt.Errorf("it is larger than %d bytes; is -f right?", inputBytesMax)
	}
	if !in.ended {
		n, err = in.from.Read(p)
		in.taken += n
		if n > 0 {
			in.hadBlankLine = in.hadBlankLine || p[0] == '\n' && !in.midLine
			in.midLine = p[n-1] != '\n'
		}
		in.ended = errors.Is(err, io.EOF)
		if in.ended {
			err = nil
		}
		return n, err
	}
	if in.lines && in.midLine && len(p) > 0 {
		p[0], in.midLine = '\n', false
		return 1, nil
	}
	return 0, io.EOF
}

// source fills in the next record of the input, or returns io.EOF.
type source func(*kgo.Record) error

// The values of --encoding.
const (
	autoEncoding = "auto"
	windows1252  = "windows-1252"
	binary       = "binary"
)

// binaryLayout matches the parts of a layout that depend on exact bytes: lengths, binary numbers, and \r or \xNN.
var binaryLayout = regexp.MustCompile(`%[KVT]|\\[rx]|\r|\{(big|little|byte|\d)`)

// lineLayout matches a layout that only the end of a line ends, so that no record has an empty line in it.
var lineLayout = regexp.MustCompile(`(%[a-z]|})\n$`)

// inputOptions says how the input is interpreted.
type inputOptions struct {
	encoding   string
	tombstones bool   // an empty line deletes a key
	inSeconds  func() // called for each timestamp that is taken as seconds
	inQuotes   func() // called for each line that seems to have quoted fields of CSV
	// keys and values are told the form of each record's.
	keys, values *encoder
	skipsBlanks  func() // called once JSON values for a schema have had an empty line
	// opened, if set, is given the reader of an input that is text.
	opened func(*plaintext.Reader)
}

// text returns the input as UTF-8 with \n as the end of a line.
func (o inputOptions) text(from io.Reader, blanks plaintext.Blanks) io.Reader {
	r := plaintext.NewReader(from, plaintext.Options{Windows1252: o.encoding == windows1252, Blanks: blanks, LineBytesMax: inputBytesMax})
	if o.opened != nil {
		o.opened(r)
	}
	return r
}

// toMillis takes a timestamp of ten digits as seconds, like -o @TIME. As milliseconds it would be in 1970, and retention
// would delete the record at once.
func (o inputOptions) toMillis(timestamp float64) float64 {
	if timestamp < 1e9 || timestamp >= 1e10 {
		return timestamp
	}
	o.inSeconds()
	return timestamp * 1000
}

// setMillis sets a record's timestamp, unless that would overflow in kgo, which converts it to nanoseconds.
func setMillis(r *kgo.Record, millis float64) error {
	if math.Abs(millis) > math.MaxInt64/1_000_000 {
		return fmt.Errorf("timestamp %.0f is out of range; write milliseconds since 1970, not microseconds or nanoseconds", millis)
	}
	r.Timestamp = time.UnixMilli(int64(math.Round(millis)))
	return nil
}

// blanks says which empty lines are no records of a layout.
func (o inputOptions) blanks(layout string) plaintext.Blanks {
	switch layout = strings.ReplaceAll(layout, `\n`, "\n"); {
	case strings.Count(layout, "\n") > 1:
		return plaintext.KeepBlanks
	case lineLayout.MatchString(layout) && (strings.Count(layout, "%") > 1 || strings.Contains(layout, "{json}")):
		return plaintext.DropBlanks
	case o.tombstones:
		return plaintext.KeepBlanks
	}
	return plaintext.DropLastBlanks
}

// layoutSource returns a source that parses the input by a -f format string. Lines and JSON are text, unless the layout or
// --encoding asks for exact bytes.
func (o inputOptions) layoutSource(from io.Reader, layout string) (source, error) {
	if layout == "%v{json}" && o.encoding != binary {
		return o.jsonValueSource(from), nil
	}
	in := &input{from: from, lines: strings.HasSuffix(layout, `\n`) || strings.HasSuffix(layout, "\n")}
	isText := o.encoding != binary && in.lines && !binaryLayout.MatchString(layout)
	if isText {
		in.from = o.text(from, o.blanks(layout))
	} else if o.encoding == windows1252 {
		return nil, cli.Usagef("--encoding %s needs a layout of lines, without lengths or \\r", o.encoding)
	}
	records, err := kgo.NewRecordReader(in, layout)
	if err != nil {
		return nil, cli.Usagef("-f: %w", err)
	}
	likeCSV := isText && strings.ContainsAny(layout, ",;") && !strings.Contains(layout, `"`)
	return func(r *kgo.Record) error {
		in.taken = 0
		err := records.ReadRecordInto(r)
		if r.Value == nil { // an empty line must not become a tombstone
			r.Value = []byte{}
		}
		if likeCSV && (bytes.HasPrefix(r.Key, []byte(`"`)) || bytes.HasPrefix(r.Value, []byte(`"`))) {
			o.inQuotes()
		}
		if millis := float64(r.Timestamp.UnixMilli()); err == nil && !r.Timestamp.IsZero() {
			if isText {
				millis = o.toMillis(millis)
			}
			err = setMillis(r, millis)
		}
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("the input ends within the layout %s; is that its separator?", layout)
		case in.lines && strings.Contains(layout, "%k") && !strings.Contains(layout, "%K") && !strings.Contains(layout, "%k{") &&
			bytes.ContainsRune(r.Key, '\n'), isText && strings.HasSuffix(layout, `%k\n`) && bytes.ContainsRune(r.Value, '\n'):
			// A line without the separator would become part of the next line's first field.
			return fmt.Errorf("its line does not fit the layout %s", layout)
		}
		return err
	}, nil
}

// explainEncoding adds the remedies of flags to an error of input that is not text.
func explainEncoding(err error) error {
	const exact = "binary data needs --encoding binary, or base64 in JSON"
	switch {
	case errors.Is(err, plaintext.ErrNotUTF8):
		return fmt.Errorf("%w, or give --encoding %s; %s", err, windows1252, exact)
	case errors.Is(err, plaintext.ErrZeroBytes):
		return fmt.Errorf("%w; %s", err, exact)
	}
	return err
}
