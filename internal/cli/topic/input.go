package topic

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/cli"
)

// inputBytesMax bounds the input of one record. It is Kafka's socket.request.max.bytes.
const inputBytesMax = 100 << 20

// input bounds what is read for one record, and can end a last line that has no newline.
type input struct {
	from     io.Reader
	lines    bool
	unclosed bool // the last byte was no newline
	ended    bool // a terminal tells its end only once
	taken    int  // since the last record
}

func (in *input) Read(p []byte) (n int, err error) {
	if in.taken > inputBytesMax {
		return 0, fmt.Errorf("it is larger than %d bytes; is -f right?", inputBytesMax)
	}
	if !in.ended {
		n, err = in.from.Read(p)
		if in.taken += n; n > 0 {
			in.unclosed = p[n-1] != '\n'
		}
		if in.ended = errors.Is(err, io.EOF); in.ended {
			err = nil
		}
		return n, err
	}
	if in.lines && in.unclosed && len(p) > 0 {
		p[0], in.unclosed = '\n', false
		return 1, nil
	}
	return 0, io.EOF
}

// source fills in the next record of the input, or returns io.EOF.
type source func(*kgo.Record) error

func layoutSource(from io.Reader, layout string) (source, error) {
	in := &input{from: from, lines: strings.HasSuffix(layout, `\n`) || strings.HasSuffix(layout, "\n")}
	records, err := kgo.NewRecordReader(in, layout)
	if err != nil {
		return nil, cli.Usagef("-f: %w", err)
	}
	return func(r *kgo.Record) error {
		in.taken = 0
		err := records.ReadRecordInto(r)
		if r.Value == nil { // an empty line must not delete a key
			r.Value = []byte{}
		}
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("the input ends within the layout %s", layout)
		case in.lines && strings.Contains(layout, "%k") && !strings.Contains(layout, "%K") && !strings.Contains(layout, "%k{") && bytes.ContainsRune(r.Key, '\n'):
			// A line without the separator would become part of the next line's key.
			return fmt.Errorf("its line does not fit the layout %s", layout)
		}
		return err
	}, nil
}

func jsonSource(from io.Reader) source {
	in := &input{from: from}
	decoder := json.NewDecoder(in)
	decoder.DisallowUnknownFields() // or any object would be a tombstone
	return func(r *kgo.Record) error {
		in.taken = 0
		d := document{Partition: -1}
		if err := decoder.Decode(&d); err != nil {
			return err
		}
		return d.fill(r)
	}
}
