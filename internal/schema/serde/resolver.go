// Package serde reads and writes keys and values as Confluent's serializers do: the id of a schema is in front of the
// payload, or in a header. A Resolver finds that schema in a registry, and remembers it.
package serde

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// keepFound is how long a schema is remembered. After a hard delete, an import may give its id to another.
	keepFound = time.Minute
	// keepFailed is how long a failure is remembered, so that a million records do not cause a million requests.
	keepFailed = 10 * time.Second
	// unknownMax is how many unknown ids are looked up for one subject within keepFailed. Binary data that begins with a
	// zero seems to have another id in each record.
	unknownMax = 50
)

// Resolver decodes and encodes with the schemas of one registry. It belongs to one user, whose rights its transport has.
// It may be used concurrently.
type Resolver struct {
	transport rest.Transport
	work      Work
	shared    *Shared
	number    uint64 // tells its entries from those of other resolvers
}

// Work calls a function that parses a schema or decodes a value, unless ctx ends first. It can bound how many run at a time.
type Work func(ctx context.Context, work func()) error

func atOnce(_ context.Context, work func()) error {
	work()
	return nil
}

// Shared is the memory of several resolvers. None of them sees what another remembers. It may be used concurrently.
type Shared struct {
	resolvers atomic.Uint64
	schemas   Cache[lookup, result]
	failures  Cache[lookup, failures] // without an id
	names     Cache[lookup, names]
}

// NewShared returns a Shared whose caches have that Cache.WeightMax.
func NewShared(weightMax int) *Shared {
	s := new(Shared)
	s.schemas.WeightMax, s.failures.WeightMax, s.names.WeightMax = weightMax, weightMax, weightMax
	return s
}

// Resolver returns a resolver that knows no schema yet.
func (s *Shared) Resolver(t rest.Transport, work Work) *Resolver {
	return &Resolver{transport: t, work: work, shared: s, number: s.resolvers.Add(1)}
}

type lookup struct {
	resolver uint64
	subject  string
	id       ID
}

type result struct {
	schema *Registered
	err    error
	until  time.Time
}

// failures counts a subject's failed look-ups until a time. err is the last one's.
type failures struct {
	count int
	err   error
	until time.Time
}

// New returns a resolver with a memory of its own.
func New(t rest.Transport) *Resolver { return new(Shared).Resolver(t, atOnce) }

// Decoded is a key or a value as JSON.
type Decoded struct {
	JSON []byte
	// ID is 0 if the record names its schema by GUID, and GUID is empty otherwise.
	ID     int32
	GUID   string
	Format schema.Format
	// Type is the name of the Avro type or the Protobuf message, or the title of the JSON schema.
	Type string
	// Message is what a Choice needs for that type: its name, unless it is the schema's first.
	Message string
}

// Decode appends a field to dst as JSON. It returns ErrNoID for a field that names no schema. With any other error, the
// result has as much as is known of the schema.
func (r *Resolver) Decode(ctx context.Context, dst []byte, f Field) (Decoded, error) {
	frame, err := f.Frame()
	if err != nil {
		return Decoded{}, err
	}
	d := Decoded{ID: frame.ID.Number}
	if frame.ID.IsGUID() {
		d.GUID = frame.ID.String()
	}
	s, err := r.find(ctx, lookup{r.number, f.Subject(), frame.ID})
	if err != nil {
		return d, fmt.Errorf("schema %s: %w", frame.ID, err)
	}
	d.Format = s.Format()
	t, payload, err := frame.Open(s)
	if several, ok := t.(schema.Ambiguous); ok {
		t = several.Preferring(r.recordNames(ctx, f, frame.ID, s), payload)
	}
	if err == nil {
		d.Type = t.Name()
		if late := r.work(ctx, func() { d.JSON, err = t.AppendJSON(dst, payload) }); late != nil {
			return d, late
		}
	}
	if err != nil {
		d.JSON, err = nil, fmt.Errorf("it does not fit schema %s: %w", frame.ID, err)
	} else if s.first != nil && d.Type != s.first.Name() {
		d.Message = d.Type
	}
	return d, err
}

func (r *Resolver) find(ctx context.Context, key lookup) (*Registered, error) {
	now := time.Now()
	known, _ := r.shared.schemas.Get(key)
	if now.Before(known.until) {
		return known.schema, known.err
	}
	subject := lookup{resolver: r.number, subject: key.subject}
	failed, _ := r.shared.failures.Get(subject)
	if !now.Before(failed.until) {
		failed = failures{}
	}
	if failed.count >= unknownMax && known.schema == nil {
		return nil, fmt.Errorf("it was not looked up, after earlier failures: %w", failed.err)
	}
	bounded, cancel := context.WithTimeout(ctx, 2*schema.WorkMax)
	defer cancel()
	s, err := load(bounded, r.transport, r.work, key.id, key.subject)
	now = time.Now()
	switch {
	case err == nil:
		r.remember(key, s)
		return s, nil
	case ctx.Err() != nil:
		return nil, err
	case IsFinal(err):
		failed.count++
	case known.schema != nil: // the registry is away, and has answered before
		r.remember(key, known.schema)
		return known.schema, nil
	default:
		failed.count = unknownMax
	}
	failed.err = err
	if failed.until.IsZero() {
		failed.until = now.Add(keepFailed)
	}
	r.shared.failures.Put(subject, failed, len(key.subject))
	r.shared.schemas.Put(key, result{err: err, until: now.Add(keepFailed)}, len(key.subject))
	return nil, err
}

func (r *Resolver) remember(key lookup, s *Registered) {
	weight := len(key.subject) + s.SourceBytes + len(s.Entity.Metadata) + len(s.Entity.RuleSet)
	r.shared.schemas.Put(key, result{schema: s, until: time.Now().Add(keepFound)}, weight)
}

// IsFinal reports whether an error is the registry's answer about a schema, rather than the lack of an answer.
func IsFinal(err error) bool {
	_, invalid := errors.AsType[*InvalidError](err)
	status := rest.StatusOf(err)
	return invalid || status == 403 || status == 404 || status == 422
}

// Parse parses a schema, and asks the registry for its references.
func (r *Resolver) Parse(ctx context.Context, entity *rest.Schema) (schema.Schema, error) {
	s, err := parse(ctx, r.transport, r.work, entity)
	if err != nil {
		return nil, err
	}
	return s.Schema, nil
}
