package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/pasted"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema"
	fields "github.com/chronik/chronik/internal/schema/filter"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// lookUpTimeMax lets a page show its records while the registry does not answer.
	lookUpTimeMax = 4 * time.Second
	// parsesMax bounds the pasted schemas that are parsed at once.
	parsesMax, parsesPerUserMax = 2, 1
	problemRunesMax             = 500
)

// readings are what schemas make of a record. A part has none if it names no schema, and the user has given none.
type readings struct {
	KeyDecoded   *reading `json:"key_decoded,omitempty"`
	ValueDecoded *reading `json:"value_decoded,omitempty"`
}

// reading is a key or a value as JSON, or the reason why it is not.
type reading struct {
	JSON    string `json:"json,omitempty"` // a string, so that the browser rounds no number
	Cut     bool   `json:"cut,omitempty"`
	Problem string `json:"problem,omitempty"`

	Format schema.Format `json:"format,omitempty"` // empty if the schema was not found
	Type   string        `json:"type,omitempty"`
	Pasted bool          `json:"pasted,omitempty"` // it was read with the user's schema, whichever it names

	ID          int32  `json:"id,omitempty"`
	GUID        string `json:"guid,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
}

// decoder decodes the records of one request. Nothing is cached beyond it, so each request is subject to the user's rights.
// A nil decoder decodes nothing. It is not for concurrent use.
type decoder struct {
	ctx      context.Context // of the request
	topic    string
	registry *serde.Resolver
	account  *memory.Account
	// copies is how often the JSON of a key or value is in memory at a time.
	copies     int
	key, value part
	columns    *fields.Columns // nil if the request names none
}

// part is how keys, or values, are decoded.
type part struct {
	key     bool
	pasted  *pasted.Schema // nil: by the registry
	mistake error          // in the pasted schema
	buffer  []byte
}

func (p *part) isPasted() bool { return p.pasted != nil || p.mistake != nil }

// openDecoding is like open. The source decodes by the registry, or by the schemas in the request's body.
func (s *service) openDecoding(ctx context.Context, c endpoint.Call) (*source, error) {
	var given struct{ Key, Value *pasted.Source }
	from, err := s.open(ctx, c)
	if err == nil && len(c.Body) > 0 {
		given, err = endpoint.Decode[struct{ Key, Value *pasted.Source }](c.Body)
	}
	if err != nil {
		return nil, err
	}
	columns, err := parseColumns(c.Query["column"])
	if err != nil {
		return nil, err
	}
	registry := c.Registry()
	d := &decoder{ctx: ctx, topic: from.topic.Topic, key: part{key: true}, account: c.Memory, copies: 1, columns: columns}
	d.registry = c.Memory.Resolver(func(ctx context.Context, r rest.Request) (rest.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, lookUpTimeMax)
		defer cancel()
		return registry(ctx, r)
	})
	if given.Key != nil {
		d.key.pasted, d.key.mistake = s.parse(ctx, c, *given.Key)
	}
	if given.Value != nil {
		d.value.pasted, d.value.mistake = s.parse(ctx, c, *given.Value)
	}
	from.decoder = d
	return from, nil
}

func (s *service) parse(ctx context.Context, c endpoint.Call, given pasted.Source) (*pasted.Schema, error) {
	free := s.parses.Take(ctx, c.User(), schema.WorkMax)
	if free == nil {
		return nil, endpoint.Unavailable("The console is busy parsing other schemas. Try again.")
	}
	defer free()
	parsed, err := pasted.Parse(ctx, given)
	if err != nil {
		return nil, endpoint.Invalid("The schema cannot be read: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return parsed, nil
}

// types checks a pasted schema, and lists its types.
func (s *service) types(ctx context.Context, c endpoint.Call, given pasted.Source) ([]string, error) {
	parsed, err := s.parse(ctx, c, given)
	if err != nil {
		return nil, err
	}
	return parsed.Types, nil
}

func (d *decoder) field(p *part, r *kgo.Record) serde.Field {
	f := serde.Field{Topic: d.topic, Key: p.key, Data: r.Value}
	if p.key {
		f.Data = r.Key
	}
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == serde.HeaderName(p.key) {
			f.Header = h.Value
			break
		}
	}
	return f
}

// applies reports, at little cost, whether a record may have anything to decode.
func (d *decoder) applies(r *kgo.Record) bool {
	to := func(p *part) bool {
		_, err := d.field(p, r).Frame()
		return err == nil || p.isPasted()
	}
	return d != nil && (to(&d.key) || to(&d.value))
}

// decode returns a part of a record as JSON, which is valid until the next call for that part. It returns serde.ErrNoID if
// there is nothing to decode.
func (d *decoder) decode(p *part, r *kgo.Record) (pasted.Decoded, error) {
	var err error
	buffer := p.buffer
	p.buffer = nil
	out, refusal := memory.Build(d.ctx, d.account, p, func() (out pasted.Decoded, bytes int) {
		out, err = d.decodeInto(buffer[:0], p, r)
		buffer = nil
		return out, d.copies * cap(out.JSON)
	})
	p.buffer = out.JSON
	return out, cmp.Or(refusal, err)
}

func (d *decoder) decodeInto(buffer []byte, p *part, r *kgo.Record) (out pasted.Decoded, err error) {
	switch f := d.field(p, r); {
	case f.Data == nil:
		return out, serde.ErrNoID
	case p.mistake != nil:
		return out, p.mistake
	case p.pasted != nil:
		if late := d.account.Work(d.ctx, func() { out, err = p.pasted.Decode(buffer, f) }); late != nil {
			return out, late
		} else if err != nil {
			err = fmt.Errorf("it does not fit the schema that you gave: %w", err)
		}
	default:
		out.Decoded, err = d.registry.Decode(d.ctx, buffer, f)
		if p.key && len(f.Data) == 8 && f.Header == nil && err != nil { // more likely a number than a schema id
			return pasted.Decoded{}, serde.ErrNoID
		}
	}
	return out, err
}

// read returns the readings of a record, with at most so many bytes of JSON.
func (d *decoder) read(r *kgo.Record, keyBytes, valueBytes int) readings {
	if d == nil {
		return readings{}
	}
	return readings{d.readPart(&d.key, r, keyBytes), d.readPart(&d.value, r, valueBytes)}
}

func (d *decoder) readPart(p *part, r *kgo.Record, bytesMax int) *reading {
	out, err := d.decode(p, r)
	if errors.Is(err, serde.ErrNoID) {
		return nil
	}
	read := &reading{
		Format: out.Format, Type: fmt.Sprintf("%.*s", problemRunesMax, out.Type), Pasted: p.isPasted(),
		ID: out.ID, GUID: out.GUID, Fingerprint: out.Fingerprint,
	}
	if refusal, ok := errors.AsType[*rest.Error](err); ok && refusal.Code == rest.SchemaNotFound {
		err = errors.New("the registry has no such schema, or none that you may read")
	}
	if err != nil {
		read.Problem = fmt.Sprintf("%.*s", problemRunesMax, endpoint.Explain(err))
		return read
	}
	read.JSON, read.Cut = strings.ToValidUTF8(string(out.JSON[:min(len(out.JSON), bytesMax)]), ""), len(out.JSON) > bytesMax
	return read
}
