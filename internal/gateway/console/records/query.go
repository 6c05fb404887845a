package records

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/url"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/search"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	fields "github.com/chronik/chronik/internal/schema/filter"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// absent is the value of a numeric parameter that the query does not have.
	absent = -1
	// Matching costs up to one step for each instruction and byte, and cannot be stopped within a record.
	patternBytesMax        = 500
	patternInstructionsMax = 600
	stepsMax               = 1 << 27 // for one record: a second or two
)

// filter is a search query with the cost of matching it.
type filter struct {
	search.Query
	instructions int64 // the size of its compiled patterns, not counting plain text, which is matched fast
	// guessedKey is the text of the main search field. Users paste ids there, so the partitions for that key are read first.
	guessedKey []byte
}

// matches reports whether a record matches the filter, as it is stored or as it is decoded. If matching could take too long, it
// counts the record as oversized instead.
func (s *source) matches(f *filter, r *kgo.Record) bool {
	switch {
	case !s.affords(f, r, r.Key, r.Value):
		return false
	case !f.readsContent() || !s.decoder.applies(r):
		return f.Matches(r)
	case f.Where == nil && f.Matches(r):
		return true
	}
	decoded, compared := f.Query, true
	decoded.Decode = func(r *kgo.Record) (key, value fields.Part) {
		key, keyFailed := s.decoder.searched(&s.decoder.key, r, r.Key)
		value, valueFailed := s.decoder.searched(&s.decoder.value, r, r.Value)
		if (keyFailed || valueFailed) && f.Where != nil {
			s.undecoded++
		}
		if compared = s.affords(f, r, key.Data, value.Data); !compared {
			return fields.Part{}, fields.Part{}
		}
		return key, value
	}
	return decoded.Matches(r) && compared
}

// searched returns a key or a value as JSON if it can be decoded, and else as it is stored. failed says that it has a schema,
// and could not be decoded.
func (d *decoder) searched(p *part, r *kgo.Record, stored []byte) (_ fields.Part, failed bool) {
	out, err := d.decode(p, r)
	if err != nil {
		return fields.Part{Data: stored}, !errors.Is(err, serde.ErrNoID)
	}
	return fields.Part{Data: out.JSON, Format: out.Format}, false
}

func (f *filter) readsContent() bool {
	return f.Where != nil || f.Key != nil || cmp.Or(f.Anywhere, f.KeyPattern, f.Value) != nil
}

func (s *source) affords(f *filter, r *kgo.Record, key, value []byte) bool {
	size := len(key) + len(value)
	for _, h := range r.Headers {
		size += len(h.Value)
	}
	if int64(size)*f.instructions > stepsMax {
		s.oversized++
		return false
	}
	return true
}

// number parses a non-negative query parameter, or returns absent.
func number(query url.Values, name string) (int64, error) {
	if query.Get(name) == "" {
		return absent, nil
	}
	n, err := strconv.ParseUint(query.Get(name), 10, 62)
	if err != nil {
		return 0, endpoint.Invalid("%q must be a whole number, 0 or more.", name)
	}
	return int64(n), nil
}

// filtered reports whether a query has any condition.
func filtered(query url.Values) bool {
	return cmp.Or(query.Get("q"), query.Get("key"), query.Get("value"), query.Get("header"), query.Get("where"),
		query.Get("since"), query.Get("until")) != ""
}

// parseFilter parses the search conditions of a query.
func parseFilter(query url.Values) (q filter, mistake error) {
	written := search.Syntax{Fixed: query.Get("regexp") != "1", IgnoreCase: query.Get("ignore_case") == "1"}
	pattern := func(text string) *regexp.Regexp {
		compiled, err := q.compile(written, text)
		mistake = cmp.Or(mistake, err)
		return compiled
	}
	when := func(name string) time.Time {
		ms, err := number(query, name)
		mistake = cmp.Or(mistake, err)
		if ms == absent {
			return time.Time{}
		}
		return time.UnixMilli(ms)
	}
	q.Query = search.Query{
		Anywhere: pattern(query.Get("q")), Value: pattern(query.Get("value")), Since: when("since"), Until: when("until"),
	}
	if where := query.Get("where"); where != "" {
		var err error
		if q.Where, err = fields.Compile(where); err != nil {
			return q, endpoint.Invalid(`"Where" is not valid: %w`, err)
		}
		q.instructions += int64(q.Where.Steps())
	}
	if header := query.Get("header"); header != "" {
		name, value, _ := strings.Cut(header, "=")
		q.Headers = []search.Header{{Name: name, Value: pattern(value)}}
	}
	switch key, match := query.Get("key"), query.Get("key_match"); {
	case key == "":
	case match == "contains":
		q.KeyPattern = pattern(key)
	case match == "hex":
		var err error
		if q.Key, err = hex.DecodeString(strings.Join(strings.Fields(key), "")); err != nil {
			return q, endpoint.Invalid("The key is not hex. Write two digits for each byte, such as 00 ff 2a.")
		}
	default:
		q.Key = []byte(key)
	}
	if q.Anywhere != nil && written.Fixed && q.Key == nil && q.Since.IsZero() && q.Until.IsZero() {
		q.guessedKey = []byte(query.Get("q"))
	}
	if mistake == nil && !q.Until.IsZero() && !q.Since.Before(q.Until) {
		mistake = endpoint.Invalid(`"Since" must be earlier than "Until".`)
	}
	return q, mistake
}

// compile compiles a pattern within the size limits, and adds its cost to the filter.
func (f *filter) compile(written search.Syntax, text string) (*regexp.Regexp, error) {
	if len(text) > patternBytesMax {
		return nil, endpoint.Invalid("The text to search for is longer than %d bytes. Search for a part of it.", patternBytesMax)
	}
	if parsed, err := syntax.Parse(text, syntax.Perl); err == nil && !written.Fixed && text != "" {
		program, err := syntax.Compile(parsed.Simplify())
		if err != nil || len(program.Inst) > patternInstructionsMax {
			return nil, endpoint.Invalid("The regular expression is too large for the console. " +
				"Use smaller counts in {}, or chronik topic grep.")
		}
		f.instructions += int64(len(program.Inst))
	} else if written.IgnoreCase {
		f.instructions += int64(len(text))
	}
	compiled, err := written.Compile(text)
	if err != nil {
		return nil, endpoint.Invalid("The regular expression is not valid: %s", strings.TrimPrefix(err.Error(), "error parsing regexp: "))
	}
	return compiled, nil
}
