package serde

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// Choice names the schema to encode with: by ID, or else by Subject.
type Choice struct {
	ID      int32
	Subject string
	// Version is 0 for the latest.
	Version int32
	// Message is the name of a Protobuf message, or "" for the one that a value names, or else the first.
	Message string
}

// Encoder encodes values of one type. It may be used concurrently.
type Encoder struct {
	// Schema is the one that was chosen. Its subject and version are set if the choice had no id.
	Schema rest.Schema
	// SourceBytes is the length of its text and that of its imports.
	SourceBytes int
	parsed      schema.Schema
	typ         schema.Type
	named       bool // the choice has named the type
	prefix      []byte
}

// Encoder returns the encoder for a schema. A subject is looked up anew each time.
func (r *Resolver) Encoder(ctx context.Context, c Choice) (*Encoder, error) {
	s, err := r.choose(ctx, c)
	if err != nil {
		return nil, err
	}
	t, err := s.TypeNamed(c.Message)
	if err != nil {
		return nil, &InvalidError{err}
	}
	return &Encoder{
		Schema: s.Entity, SourceBytes: s.SourceBytes, parsed: s.Schema, typ: t, named: c.Message != "", prefix: prefix(s.Entity.ID, s.Format(), t),
	}, nil
}

func (r *Resolver) choose(ctx context.Context, c Choice) (*Registered, error) {
	key := lookup{r.number, c.Subject, ID{Number: c.ID}}
	if c.ID != 0 {
		if known, _ := r.shared.schemas.Get(key); known.schema != nil && time.Now().Before(known.until) {
			return known.schema, nil
		}
		s, err := load(ctx, r.transport, r.work, key.id, c.Subject) // not find: the schema may be newer than a failure
		if err == nil {
			r.remember(key, s)
		}
		return s, err
	}
	version := "latest"
	if c.Version != 0 {
		version = strconv.Itoa(int(c.Version))
	}
	entity, err := rest.Get[rest.Schema](ctx, r.transport, rest.SubjectPath(c.Subject)+"/versions/"+version)
	if err != nil {
		return nil, err
	}
	key.id.Number = entity.ID
	if known, _ := r.shared.schemas.Get(key); known.schema != nil && known.schema.Entity.Text == entity.Text && time.Now().Before(known.until) {
		s := *known.schema
		s.Entity = entity
		return &s, nil
	}
	s, err := parse(ctx, r.transport, r.work, &entity)
	if err == nil {
		r.remember(key, s)
	}
	return s, err
}

// IDIn returns the id that a subject has for the schema of a GUID, or else of an id. The error has the status 404 if that
// schema is no version of the subject.
func (r *Resolver) IDIn(ctx context.Context, subject string, id int32, guid string) (int32, error) {
	given := ID{Number: id}
	if guid != "" {
		var err error
		if given.GUID, err = stored.ParseGUID(guid); err != nil {
			return 0, &InvalidError{err}
		}
	}
	s, err := r.find(ctx, lookup{r.number, subject, given})
	if err != nil {
		return 0, err
	}
	e := s.Entity
	if e.Subject != subject || e.ID == 0 {
		e, err = rest.Call[rest.Schema](ctx, r.transport, "POST", rest.SubjectPath(subject)+"?deleted=true",
			&rest.Schema{Type: e.Type, Text: e.Text, References: e.References, Metadata: e.Metadata, RuleSet: e.RuleSet})
	}
	return e.ID, err
}

// For returns the encoder for a value that is known to be of a named type. In Protobuf that is the schema's message of
// that name. It fails if the value would become another type. Namespaces may differ.
func (e *Encoder) For(name string) (*Encoder, error) {
	own := e.typ.Name()
	if name == own || name == "" || own == "" {
		return e, nil
	}
	simple := name[strings.LastIndexByte(name, '.')+1:]
	if e.parsed.Format() != schema.Protobuf {
		if !strings.HasSuffix("."+own, "."+simple) {
			return nil, fmt.Errorf("it is a %.200s, and would become a %.200s", name, own)
		}
		return e, nil
	}
	t, err := e.parsed.TypeNamed(name)
	if err != nil {
		t, err = e.parsed.TypeNamed(simple)
	}
	switch {
	case err != nil:
		return nil, err
	case e.named && t.Name() != own:
		return nil, fmt.Errorf("it is a %.200s, and would become a %.200s", name, own)
	}
	return e.withMessage(t), nil
}

func (e *Encoder) withMessage(t schema.Type) *Encoder {
	other := *e
	other.typ, other.named, other.prefix = t, true, prefix(e.Schema.ID, schema.Protobuf, t)
	return &other
}

// Append appends the schema's id and the payload for a value in JSON. A value that does not fit is a *schema.FieldError.
func (e *Encoder) Append(dst, json []byte) ([]byte, error) {
	if e.named || e.parsed.Format() != schema.Protobuf {
		return e.appendAsType(dst, json)
	}
	if name := messageOf(json); name != "" {
		if own, err := e.For(name); err == nil {
			return own.appendAsType(dst, json)
		}
	}
	dst, err := e.appendAsType(dst, json)
	if err != nil && hasSeveralMessages(e.parsed) {
		err = fmt.Errorf("%w (%.200s is the schema's first message; name another if that is meant)", err, e.typ.Name())
	}
	return dst, err
}

// appendAsType encodes a value as the encoder's type. One that Decode has shown as several messages gets the indexes of the
// last of them in the text, if they are read as this type again. Those are its record's if the text's own count fits, so
// a copy does not turn Decode's guess into a fact.
func (e *Encoder) appendAsType(dst, json []byte) ([]byte, error) {
	out, err := e.typ.AppendPayload(append(dst, e.prefix...), json)
	chooser, ok := e.parsed.(typeChooser)
	if err != nil || !ok || !bytes.Contains(json, []byte(`"`+schema.OtherKey+`"`)) {
		return out, err
	}
	payload := out[len(dst)+len(e.prefix):]
	last := e.lastMessageOf(json)
	if read, err := chooser.TypeOf(last.Indexes(), payload); err == nil && read.Name() == e.typ.Name() {
		out = slices.Replace(out, len(dst), len(dst)+len(e.prefix), prefix(e.Schema.ID, schema.Protobuf, last)...)
	}
	return out, nil
}

// lastMessageOf returns the message with the highest indexes, of the encoder's own and those under a value's schema.OtherKey.
func (e *Encoder) lastMessageOf(json []byte) schema.Type {
	last := e.typ
	_ = jsondoc.Read(json, func(root jsondoc.Value) error { // it has been read before
		if !root.Is(jsondoc.Object) || !root.Member(schema.OtherKey).Is(jsondoc.Object) {
			return nil
		}
		for name := range root.Member(schema.OtherKey).Members() {
			t, err := e.parsed.TypeNamed(string(name.Content()))
			if err != nil || t.Name() != string(name.Content()) {
				break // the value is from another schema
			} else if slices.Compare(t.Indexes(), last.Indexes()) > 0 {
				last = t
			}
		}
		return nil
	})
	return last
}

// Recognize returns the encoder for the Protobuf message that Decode would print as exactly this JSON, or nil if there is
// none, or the choice has named one. Decode says which message it is wherever that could be several.
func (e *Encoder) Recognize(json []byte) *Encoder {
	for i := 1; !e.named && e.parsed.Format() == schema.Protobuf; i++ {
		t, err := e.parsed.TypeAt([]int{i})
		if err != nil {
			break
		}
		if payload, err := t.AppendPayload(nil, json); err == nil {
			if printed, err := t.AppendJSON(nil, payload); err == nil && bytes.Equal(printed, json) {
				return e.withMessage(t)
			}
		}
	}
	return nil
}

// messageOf returns the name in the member by which a value says what Protobuf message it is, or "".
func messageOf(json []byte) (name string) {
	if bytes.Contains(json, []byte(`"@type"`)) {
		_ = jsondoc.Read(json, func(root jsondoc.Value) error { // the format's encoder reports what is not JSON
			if root.Is(jsondoc.Object) && root.Member("@type").Is(jsondoc.String) {
				name = string(root.Member("@type").Content())
			}
			return nil
		})
	}
	return name
}

func hasSeveralMessages(s schema.Schema) bool {
	_, err := s.TypeAt([]int{1})
	return err == nil
}
