package topic

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

const jsonHint = `a record is like {"key": "a", "value": {"id": 1}, "headers": [{"key": "h", "value": "1"}]}; ` +
	"-f %v{json} takes each document as a value"

var errNotJSON = errors.New("not JSON")

// givenDocument is a document in the input, where the timestamp has several forms, and the key and value may be decoded.
type givenDocument struct {
	document
	schemas
	Offset    *int64          `json:"offset"`
	Timestamp json.RawMessage `json:"timestamp"`
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
}

// take converts a given key or value, and notes its form. One that consume has decoded stays JSON, for the schema of a flag.
func (e *encoder) take(raw json.RawMessage, encoding *string, from usedSchema, failure string) (p *payload, err error) {
	e.given = given{schema: from, failed: failure != ""}
	part, prefix := e.words()
	switch {
	case raw == nil, *encoding != jsonEncoding && string(raw) == "null":
		return nil, nil
	case *encoding == jsonEncoding && e.schema == "":
		return nil, fmt.Errorf("it was decoded; encode it with --%sschema, or copy its bytes by reading it with --decode=false", prefix)
	case *encoding == jsonEncoding:
		e.given.form, *encoding = asJSON, "utf8"
		return new(payload(raw)), nil
	case raw[0] != '"' && *encoding == "base64":
		return nil, fmt.Errorf("the %s is in base64, and so must be a string", part)
	case raw[0] != '"':
		e.given.form = asJSON
		if isScalar := raw[0] != '{' && raw[0] != '['; isScalar {
			e.given.form = asText
		}
	case *encoding == "":
		e.given.form = asString
	default:
		e.given.form = asBytes
	}
	err = json.Unmarshal(raw, &p)
	return p, err
}

// UnmarshalJSONFrom reads a string's content, and any other JSON value as its compact text.
func (t *payload) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var raw jsontext.Value
	if err := jsonv2.UnmarshalDecode(d, &raw); err != nil {
		return err
	}
	if raw[0] == '"' {
		return json.Unmarshal(raw, (*string)(t))
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, raw)
	*t = payload(compact.String())
	return err
}

// jsonSource returns a source that reads records as "consume --format json" writes them, or one array of them.
func (o inputOptions) jsonSource(from io.Reader) source {
	in := &input{from: o.text(from, plaintext.KeepBlanks)}
	start := bufio.NewReader(in)
	decoder := json.NewDecoder(start)
	var began, inArray bool
	return func(r *kgo.Record) error {
		in.taken = 0
		if !began {
			began = true
			var err error
			if inArray, err = beginsArray(start); inArray {
				_, err = decoder.Token()
			}
			if err != nil {
				return err
			}
		}
		if inArray && !decoder.More() {
			if _, err := decoder.Token(); err != nil {
				return explainJSON(err, true)
			}
			inArray = false
		}
		var text json.RawMessage
		if err := decoder.Decode(&text); err != nil {
			return explainJSON(err, inArray)
		}
		return o.readDocument(text, r)
	}
}

func (o inputOptions) readDocument(text []byte, r *kgo.Record) error {
	d := &givenDocument{Partition: -1}
	if err := plaintext.UnmarshalJSON(text, &d); errors.As(err, new(*plaintext.ShapeError)) {
		return fmt.Errorf("%w; %s", err, jsonHint)
	} else if err != nil {
		return err
	}
	if d == nil {
		return errors.New("it is null; " + jsonHint)
	}
	if err := o.setTimestamp(r, d); err != nil {
		return err
	}
	var keyErr, valueErr error
	d.pair.Key, keyErr = o.keys.take(d.Key, &d.KeyEncoding, d.KeySchema, d.KeyError)
	d.pair.Value, valueErr = o.values.take(d.Value, &d.ValueEncoding, d.ValueSchema, d.ValueError)
	return cmp.Or(keyErr, valueErr, d.fill(r))
}

// jsonValueSource returns a source of JSON documents as values. kgo's reader fails on white space after the last one.
func (o inputOptions) jsonValueSource(from io.Reader) source {
	in := &input{from: o.text(from, plaintext.KeepBlanks)}
	decoder := json.NewDecoder(in)
	return func(r *kgo.Record) error {
		in.taken = 0
		var raw json.RawMessage
		err := decoder.Decode(&raw)
		if in.hadBlankLine && o.values.schema != "" {
			o.skipsBlanks()
		}
		if err != nil {
			return explainJSON(err, false)
		}
		if err := o.checkEnd(raw, decoder); err != nil {
			return err
		}
		var compact bytes.Buffer
		err = json.Compact(&compact, raw)
		r.Value = compact.Bytes()
		return err
	}
}

// checkEnd refuses a number or a word that is only the beginning of a text. The decoder would make three values of 007, and
// five of 2026-01-01. For a schema, such a value has to end its line.
func (o inputOptions) checkEnd(value []byte, d *json.Decoder) error {
	if bytes.IndexAny(value, `{["`) == 0 {
		return nil
	}
	var buffer [50]byte
	n, _ := d.Buffered().Read(buffer[:]) // at the end, it reads nothing
	rest, _, _ := bytes.Cut(buffer[:n], []byte("\n"))
	if len(bytes.TrimSpace(rest)) == 0 || o.values.schema == "" && (rest[0] == ' ' || rest[0] == '\t') {
		return nil
	}
	return fmt.Errorf("%.50q is %w: write a number as 7 or 12.5, and a string in quotes", slices.Concat(value, rest), errNotJSON)
}

// beginsArray skips white space, and reports whether an array follows.
func beginsArray(r *bufio.Reader) (bool, error) {
	for {
		b, err := r.ReadByte()
		if err != nil {
			return false, err
		}
		if !strings.ContainsRune(" \t\r\n", rune(b)) {
			return b == '[', r.UnreadByte()
		}
	}
}

func explainJSON(err error, inArray bool) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF) || inArray && (errors.Is(err, io.EOF) || err.Error() == "unexpected end of JSON input"):
		return errors.New("the input ends within the JSON")
	case errors.As(err, new(*json.SyntaxError)):
		return fmt.Errorf("it is %w: %w", errNotJSON, err)
	}
	return err
}

// setTimestamp reads milliseconds or seconds since 1970, or a date and time. What consume or the console has written,
// which always has an offset, is milliseconds in any case, so that a copy is exact.
func (o inputOptions) setTimestamp(r *kgo.Record, d *givenDocument) error {
	raw := string(d.Timestamp)
	if raw == "" || raw == "null" {
		return nil
	}
	millis, err := strconv.ParseFloat(raw, 64)
	if err != nil {
		t, err := position.ParseTimeStrictly(strings.Trim(raw, `"`), time.Now())
		if err != nil {
			return fmt.Errorf("timestamp: %w", err)
		}
		millis = float64(t.UnixMilli())
	} else if d.Offset == nil {
		millis = o.toMillis(millis)
	}
	return setMillis(r, millis)
}
