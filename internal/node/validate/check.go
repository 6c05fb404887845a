package validate

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// reportedMax is how many records of a batch are reported to the producer one by one.
	reportedMax = 100
	// idBytes is the length of a schema's id at the start of a key or a value, with the byte before it.
	idBytes = 5
	// clockEveryBytes is how much is checked between two looks at the clock. With a large JSON Schema, 20 bytes can take 0.2 s.
	clockEveryBytes = 512
	// smallBytesMax is the size above which a JSON payload waits for a turn. Checking takes up to 12 times its size.
	smallBytesMax = 32 << 10
)

var errTooSlow = fmt.Errorf("checking its schemas takes more than %v; send smaller batches, or simplify the schema", schema.WorkMax)

// check is the work on one batch.
type check struct {
	*Validator
	batch Batch
	began time.Time
	// unclocked counts the bytes since the last look at the clock.
	unclocked int
	// next is the index of the record that is being checked.
	next     int
	invalid  int
	reported []record.RecordError
	// unknown has the ids that the registry was asked for in vain.
	unknown map[lookup]finding
	// failed counts the fields that have added to unknown, and have not passed. One may add each message that it could be.
	failed int
}

// side is the keys or the values of a batch. It remembers the last schema that has passed, since most batches use no other.
type side struct {
	settings.FieldValidation
	name, headerName string
	isKey            bool

	// passed is its type. prefix is the bytes that named it, in a header or at the start of the data, and nil until one has passed.
	passed   schema.Type
	isJSON   bool
	prefix   []byte
	inHeader bool
	// ambiguous says that the prefix may also name another type than passed.
	ambiguous bool
}

// run fails if it cannot come to a verdict.
func (c *check) run(ctx context.Context) (err error) {
	c.began = time.Now()
	rules := &c.batch.Values.Validation
	keys := side{FieldValidation: rules.Key, name: "key", headerName: serde.HeaderName(true), isKey: true}
	values := side{FieldValidation: rules.Value, name: "value", headerName: serde.HeaderName(false)}
	damaged := c.batch.Visit(LimitsOf(c.batch.Values), func(key, value []byte, headers record.RawHeaders) bool {
		var problem string
		if keys.ID && key != nil {
			problem, err = c.field(ctx, &keys, key, headers.Last(keys.headerName))
		}
		if values.ID && value != nil && problem == "" && err == nil {
			problem, err = c.field(ctx, &values, value, headers.Last(values.headerName))
		}
		if err != nil {
			return false
		}
		if problem != "" {
			c.invalid++
			if len(c.reported) < reportedMax {
				c.reported = append(c.reported, record.RecordError{Index: c.next, Msg: problem})
			}
		}
		c.next++
		return true
	})
	if damaged != nil {
		return damaged
	}
	return err
}

// field returns what is wrong with a key or a value, or "".
func (c *check) field(ctx context.Context, s *side, data, header []byte) (problem string, err error) {
	payload, same := s.cutPrefix(data, header)
	if same && !s.Payload {
		return "", nil
	} else if same {
		problem, err = c.validate(ctx, s, payload, serde.Field{Data: data, Header: header})
		if problem == "" || !s.ambiguous {
			return problem, err
		}
	}
	if payload, problem, err = c.identify(ctx, s, data, header); problem != "" || err != nil || !s.Payload {
		return problem, err
	}
	return c.validate(ctx, s, payload, serde.Field{Data: data, Header: header})
}

// cutPrefix returns the payload if the field names its schema by the same bytes as the last one that has passed.
func (s *side) cutPrefix(data, header []byte) (payload []byte, same bool) {
	switch {
	case s.prefix == nil || s.inHeader != (header != nil):
		return nil, false
	case s.inHeader:
		return data, bytes.Equal(header, s.prefix)
	}
	return bytes.CutPrefix(data, s.prefix)
}

// identify checks a field's schema id. If that passes, the side remembers it.
func (c *check) identify(ctx context.Context, s *side, data, header []byte) (payload []byte, problem string, err error) {
	frame, err := serde.Field{Key: s.isKey, Data: data, Header: header}.Frame()
	if err != nil {
		return nil, fmt.Sprintf("the %s is refused by %[1]s.schema.validation: %s", s.name, err), nil
	}
	if time.Since(c.began) > schema.WorkMax {
		return nil, "", errTooSlow
	}
	unknown := len(c.unknown)
	asked := lookup{topic: c.batch.Topic, key: s.isKey, id: frame.ID, strategy: s.Strategy}
	found, err := c.find(ctx, asked)
	if err != nil {
		return nil, "", err
	}
	var t schema.Type
	switch {
	case found.problem != "":
	case found.invalid != nil && s.Payload:
		found.problem = fmt.Sprintf("cannot be used: %.300s", found.invalid)
	case found.invalid != nil: // the id is all that is checked
		payload = data[min(len(data), idBytes):]
	default:
		if t, payload, err = frame.Open(found.schema); err != nil {
			return nil, misfit(s, frame.ID, err), nil
		}
	}
	_, ambiguous := t.(schema.Ambiguous)
	if found.problem == "" && s.Strategy != settings.TopicNameStrategy {
		if t, found, err = c.findByRecord(ctx, asked, s.typesOf(t, payload)); err != nil {
			return nil, "", err
		}
		asked = asked.of(t)
	}
	if found.problem != "" {
		if len(c.unknown) > unknown {
			c.failed++
		}
		return nil, fmt.Sprintf("the %s has schema %s, which %s", s.name, frame.ID, found.problem), nil
	}
	if s.Payload {
		c.reportUnchecked(asked, found.schema)
	}
	s.passed, s.ambiguous, s.isJSON, s.inHeader = t, ambiguous, found.schema.Entity.Format() == schema.JSON, header != nil
	if !s.inHeader {
		header = data[:len(data)-len(payload)]
	}
	s.prefix = append(s.prefix[:0], header...)
	return payload, "", nil
}

// typesOf returns the types that a field may have. If payloads are checked and it fits some of them, it has one of those.
func (s *side) typesOf(t schema.Type, payload []byte) []schema.Type {
	several, ok := t.(schema.Ambiguous)
	switch {
	case !ok:
		return []schema.Type{t}
	case !s.Payload || t.Validate(payload) != nil:
		return several.Types()
	}
	return slices.DeleteFunc(several.Types(), func(one schema.Type) bool { return one.Validate(payload) != nil })
}

// reportUnchecked logs the constraints of a schema that are not checked, once for each topic that uses it.
func (c *check) reportUnchecked(l lookup, s *serde.Registered) {
	if s.Entity.Format() != schema.JSON {
		return
	}
	if _, done := c.reportedUnchecked.Get(l); done {
		return
	}
	c.reportedUnchecked.Put(l, struct{}{}, 0)
	if unchecked := schema.Unchecked(s.Schema); len(unchecked) > 0 {
		c.logger.Warn("The topic checks payloads, but not all constraints of this schema", "topic", l.topic, "schema", l.id.String(),
			"unchecked", strings.Join(unchecked, "; "))
	}
}

// validate checks a field's payload against the type that has last passed.
func (c *check) validate(ctx context.Context, s *side, payload []byte, f serde.Field) (problem string, err error) {
	c.unclocked += len(payload) + len(s.prefix)
	if c.unclocked >= clockEveryBytes {
		c.unclocked = 0
		if time.Since(c.began) > schema.WorkMax {
			return "", errTooSlow
		}
	}
	if s.isJSON && len(payload) > smallBytesMax {
		if err := c.takeTurn(ctx); err != nil {
			return "", err
		}
		defer func() { <-c.turns }()
	}
	if err := s.passed.Validate(payload); err != nil {
		frame, _ := f.Frame() // it has passed
		return misfit(s, frame.ID, err), nil
	}
	return "", nil
}

func misfit(s *side, id serde.ID, err error) string {
	return fmt.Sprintf("the %s does not fit schema %s: %.500s", s.name, id, err)
}

// takeTurn does not count the wait as the batch's work.
func (c *check) takeTurn(ctx context.Context) error {
	worked := time.Since(c.began)
	select {
	case c.turns <- struct{}{}:
		c.began = time.Now().Add(-worked)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
