package registry

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/maphash"
	"runtime"
	"sync"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/turns"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/schema/stored"
)

// parser parses and compares schemas, a bounded number at a time, so that the broker keeps processors for its records.
type parser struct {
	parse func(context.Context, schema.Source) (schema.Schema, error)
	turns *turns.Limit[model.Principal]
	cache serde.Cache[[sha256.Size]byte, *parsed] // by the hash of the source
	seed  maphash.Seed                            // of content.prints
}

// forms counts the values of schema.Form.
const forms = schema.Canonical + 1

// parsed is a parsed schema that prints each form once.
type parsed struct {
	schema schema.Schema
	prints [forms]func() string
}

func (p *parsed) text(form schema.Form) string { return p.prints[form]() }

func newParser(parse func(context.Context, schema.Source) (schema.Schema, error), textBytes int) *parser {
	p := &parser{parse: parse, turns: turns.New[model.Principal](max(4, runtime.GOMAXPROCS(0)/2)), seed: maphash.MakeSeed()}
	p.cache.WeightMax = min(int(forms+1)*textBytes, serde.CacheWeightMax)
	return p
}

type callerKey struct{}

// WithCaller says whose turns the parsing for a call takes. One user's slow schemas leave half of them to the others.
func WithCaller(ctx context.Context, caller *model.Principal) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// errWorkMax is why the context of bounded ends.
var errWorkMax = errors.New("the work has taken too long")

// bounded returns the context for all that one request parses and compares.
func bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, schema.WorkMax, errWorkMax)
}

// work runs a job in a turn. Its error is a refusal, or coordinator.ErrUnavailable if the caller has given up.
func (p *parser) work(ctx context.Context, job func() error) error {
	caller, _ := ctx.Value(callerKey{}).(*model.Principal)
	release, err := p.turns.Take(ctx, *cmp.Or(caller, new(model.Principal)))
	if err == nil {
		defer release()
		err = job()
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(context.Cause(ctx), errWorkMax):
		return rest.Errorf(rest.TimedOut, "Parsing and comparing has taken more than %v: try again, simplify the schema, "+
			"or delete old versions of the subject.", schema.WorkMax)
	case ctx.Err() != nil:
		return coordinator.ErrUnavailable
	case errors.Is(err, schema.ErrTooLarge):
		return rest.Errorf(rest.TooLarge, "Invalid schema: %.2000v", err)
	}
	return rest.Errorf(rest.InvalidSchema, "Invalid schema: %.2000v", err)
}

// isInvalid reports whether an error is the fault of a schema, and not of the moment.
func isInvalid(err error) bool {
	refusal, ok := errors.AsType[*rest.Error](err)
	return ok && (refusal.Code == rest.InvalidSchema || refusal.Code == rest.TooLarge)
}

func (p *parser) get(ctx context.Context, source schema.Source) (*parsed, error) {
	hash, size := sha256.New(), len(source.Text)
	_, _ = fmt.Fprintf(hash, "%s %d %s", source.Format, len(source.Text), source.Text)
	for _, i := range source.Imports {
		_, _ = fmt.Fprintf(hash, "%q %d %s", i.Name, len(i.Text), i.Text)
		size += len(i.Text)
	}
	key := [sha256.Size]byte(hash.Sum(nil))
	if found, ok := p.cache.Get(key); ok {
		return found, nil
	}
	result := new(parsed)
	if err := p.work(ctx, func() (err error) {
		result.schema, err = p.parse(ctx, source)
		return err
	}); err != nil {
		return nil, err
	}
	for form := range result.prints {
		result.prints[form] = sync.OnceValue(func() string { return result.schema.Print(schema.Form(form)) })
	}
	p.cache.Put(key, result, int(forms+1)*size) // with its prints
	return result, nil
}

// parse parses a schema of a subject, with what it refers to now.
func (r *Registry) parse(ctx context.Context, subject string, d *definition) (*parsed, error) {
	source := schema.Source{Format: d.format, Text: d.text}
	if len(d.references) > 0 {
		var err error
		source.Imports, err = read(ctx, r, func(s *state) ([]schema.Import, error) {
			return stored.Imports(subject, d.format, d.references, func(k stored.Key) *rest.Schema { return s.entry(k).Schema })
		})
		if err != nil {
			return nil, err
		}
	}
	return r.parser.get(ctx, source)
}

// Print returns the text of a version in another form.
func (r *Registry) Print(ctx context.Context, s rest.Schema, form schema.Form) (string, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	p, err := r.parse(ctx, s.Subject, new(definitionOf(&s)))
	if err != nil {
		return "", err
	}
	return p.text(form), nil
}
