package validate

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/schema/stored"
)

const (
	// keepFound is how long a schema passes without asking the registry again, and so how long after its deletion.
	keepFound = 30 * time.Second
	// askMax is how long a connection waits for the registry, and askAgainMax the same for a schema that has passed before.
	askMax      = 2 * time.Second
	askAgainMax = 250 * time.Millisecond
	// unknownMax is how many ids of one batch are looked up in vain.
	unknownMax = 10
)

// lookup asks whether a schema may be used in a topic. If the subject's name depends on the record's type, that takes two
// look-ups: one for the schema, and one for each of its types that is used.
type lookup struct {
	topic    string
	key      bool
	id       serde.ID
	strategy settings.SubjectStrategy
	byRecord bool
	typeName string
}

// of returns the second look-up, for a type.
func (l lookup) of(t schema.Type) lookup {
	l.typeName, l.byRecord = t.Name(), true
	return l
}

// subject returns the subject that must have the schema, or "" if that depends on the record's type.
func (l lookup) subject() string {
	switch {
	case l.strategy == settings.TopicNameStrategy:
		return serde.Field{Topic: l.topic, Key: l.key}.Subject()
	case !l.byRecord:
		return ""
	case l.strategy == settings.TopicRecordNameStrategy:
		return l.topic + "-" + l.typeName
	}
	return l.typeName
}

// finding is the answer to a lookup: a schema, or else the problem.
type finding struct {
	schema  *serde.Registered
	problem string
	// invalid is why the schema has only its Entity: an import can bring what chronik cannot parse.
	invalid error
	until   time.Time
}

// find fails if the registry does not answer about a schema that has not passed before.
func (c *check) find(ctx context.Context, l lookup) (finding, error) {
	known, _ := c.known.Get(l)
	if c.began.Before(known.until) {
		return known, nil
	}
	if failed, asked := c.unknown[l]; asked {
		return failed, nil
	}
	limit := askMax
	if known.schema != nil {
		limit = askAgainMax
	} else if c.failed >= unknownMax {
		return finding{problem: fmt.Sprintf("was not looked up, after %d others of the batch had failed", unknownMax)}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	found, err := c.ask(ctx, l)
	switch {
	case err != nil && known.schema == nil:
		return finding{}, err
	case err != nil:
		found = known
	case found.problem != "":
		if c.unknown == nil {
			c.unknown = make(map[lookup]finding)
		}
		c.unknown[l] = found
		if known.schema != nil {
			c.known.Put(l, finding{}, 0)
		}
		return found, nil
	}
	found.until = time.Now().Add(keepFound)
	c.known.Put(l, found, found.schema.SourceBytes)
	return found, nil
}

// findByRecord returns one of some types whose subject has the schema, or else the first type with its problem. It begins with
// one that has passed before, so that the registry is not asked for the others in each batch.
func (c *check) findByRecord(ctx context.Context, l lookup, types []schema.Type) (schema.Type, finding, error) {
	for i, t := range types {
		if known, _ := c.known.Get(l.of(t)); known.schema != nil {
			types[0], types[i] = t, types[0]
			break
		}
	}
	var first finding
	for i, t := range types {
		if i > 0 && time.Since(c.began) > schema.WorkMax {
			return nil, finding{}, errTooSlow
		}
		found, err := c.find(ctx, l.of(t))
		if found.problem == "" {
			return t, found, err
		} else if i == 0 {
			first = found
		}
	}
	return types[0], first, nil
}

func (c *check) ask(ctx context.Context, l lookup) (finding, error) {
	subject := l.subject()
	if l.byRecord && l.typeName == "" {
		return finding{problem: fmt.Sprintf("has no name, and the topic's %s needs one", l.strategy)}, nil
	}
	s, err := serde.Load(ctx, c.registry, l.id, subject)
	var invalid error
	if _, is := errors.AsType[*serde.InvalidError](err); is && l.strategy == settings.TopicNameStrategy {
		invalid, s = err, new(serde.Registered)
		s.Entity, err = serde.Fetch(ctx, c.registry, l.id, subject)
		s.SourceBytes = len(s.Entity.Text)
	}
	switch {
	case rest.StatusOf(err) == 404:
		return finding{problem: "is not in this cluster's registry; `chronik schema import` copies another registry's ids"}, nil
	case serde.IsFinal(err):
		return finding{problem: fmt.Sprintf("cannot be used: %.300s", err)}, nil
	case err != nil || subject == "":
		return finding{schema: s}, err
	}
	registered, err := c.isRegistered(ctx, s, l.id, subject)
	if err != nil && !serde.IsFinal(err) {
		return finding{}, err
	} else if !registered {
		return finding{problem: fmt.Sprintf("is not registered under the subject %.300q", subject)}, nil
	}
	return finding{schema: s, invalid: invalid}, nil
}

// isRegistered reports whether a schema is a version that is not deleted, of a subject or of the one that it is an alias of.
func (c *check) isRegistered(ctx context.Context, s *serde.Registered, id serde.ID, subject string) (bool, error) {
	if !id.IsGUID() { // this needs no parser, and knows all ids of a schema that was imported with several
		subjects, err := rest.Get[[]string](ctx, c.registry, "/schemas/ids/"+id.String()+"/subjects?subject="+url.QueryEscape(subject))
		if err != nil || slices.Contains(subjects, subject) {
			return err == nil, err
		}
	}
	e := &s.Entity
	asked := rest.Schema{Type: e.Type, Text: e.Text, References: e.References, Metadata: e.Metadata, RuleSet: e.RuleSet}
	found, err := rest.Call[rest.Schema](ctx, c.registry, "POST", rest.SubjectPath(stored.Exact(subject)), asked)
	// The look-up also finds another spelling of the schema, and one with other rules.
	return err == nil && found.GUID == e.GUID && (id.IsGUID() || found.ID == id.Number), err
}
