package serde

import (
	"context"
	"fmt"
	"net/url"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// Registered is a parsed schema of a registry.
type Registered struct {
	schema.Schema
	// Entity is what the registry has answered.
	Entity rest.Schema
	// SourceBytes is the length of its text and that of its imports.
	SourceBytes int
	// first is nil for a Protobuf file without messages.
	first schema.Type
}

// InvalidError says that a schema of the registry cannot be used. Asking again does not help.
type InvalidError struct{ Err error }

func (e *InvalidError) Error() string { return e.Err.Error() }
func (e *InvalidError) Unwrap() error { return e.Err }

// Load asks a registry for a schema, and parses it. The subject is a hint for the id's context.
func Load(ctx context.Context, t rest.Transport, id ID, subject string) (*Registered, error) {
	return load(ctx, t, atOnce, id, subject)
}

func load(ctx context.Context, t rest.Transport, work Work, id ID, subject string) (*Registered, error) {
	entity, err := Fetch(ctx, t, id, subject)
	if err != nil {
		return nil, err
	}
	return parse(ctx, t, work, &entity)
}

// Fetch is Load without parsing.
func Fetch(ctx context.Context, t rest.Transport, id ID, subject string) (rest.Schema, error) {
	target := "/schemas/guids/" + id.String()
	if !id.IsGUID() {
		target = "/schemas/ids/" + id.String() + "?subject=" + url.QueryEscape(subject)
	}
	entity, err := rest.Get[rest.Schema](ctx, t, target)
	if !id.IsGUID() {
		entity.ID = id.Number
	}
	return entity, err
}

// parse parses a schema with its references.
func parse(ctx context.Context, t rest.Transport, work Work, entity *rest.Schema) (*Registered, error) {
	imports := importer{transport: t, seen: map[string]bool{}, bytes: len(entity.Text)}
	if err := imports.add(ctx, entity); err != nil {
		return nil, err
	}
	var parsed schema.Schema
	var err error
	source := schema.Source{Format: entity.Format(), Text: entity.Text, Imports: imports.found}
	if late := work(ctx, func() { parsed, err = formats.Parse(ctx, source) }); late != nil {
		return nil, late
	}
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err()
	} else if err != nil {
		return nil, &InvalidError{err}
	}
	s := &Registered{Schema: parsed, Entity: *entity, SourceBytes: imports.bytes}
	if first, err := parsed.TypeNamed(""); err == nil {
		s.first = first
	} else if entity.Format() != schema.Protobuf {
		return nil, &InvalidError{err}
	}
	return s, nil
}

// importer collects references. Another registry may answer with a cycle, or without end.
type importer struct {
	transport rest.Transport
	seen      map[string]bool
	found     []schema.Import
	bytes     int
}

func (m *importer) add(ctx context.Context, of *rest.Schema) error {
	for _, r := range of.References {
		if m.seen[r.Name] {
			continue
		}
		m.seen[r.Name] = true
		if len(m.seen) > schema.ImportsMax || m.bytes > schema.SourceBytesMax {
			return &InvalidError{fmt.Errorf("%w: it may have %d references, of %d bytes in all",
				schema.ErrTooLarge, schema.ImportsMax, schema.SourceBytesMax)}
		}
		subject := stored.Qualify(of.Subject, r.Subject)
		target := fmt.Sprintf("%s/versions/%d?deleted=true", rest.SubjectPath(subject), r.Version)
		imported, err := rest.Get[rest.Schema](ctx, m.transport, target)
		if stored.FoundElsewhere(subject, imported.Subject) { // that is another schema
			err = rest.Errorf(rest.VersionNotFound, "%v does not exist", stored.Target(of.Subject, r))
		}
		if err != nil {
			return fmt.Errorf("reference %.200q: %w", r.Name, err)
		}
		imported.Subject, m.bytes = subject, m.bytes+len(imported.Text)
		if err := m.add(ctx, &imported); err != nil {
			return err
		}
		m.found = append(m.found, schema.Import{Name: r.Name, Text: imported.Text})
	}
	return nil
}
