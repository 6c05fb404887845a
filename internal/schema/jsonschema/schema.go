package jsonschema

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// parsed is a schema, and its only type.
type parsed struct {
	text value
	root *node
	// title is the type's name, as it is for Confluent's strategies that name a subject after its record.
	title string
	// nodes is the number of its subschemas.
	nodes int
	// unchecked names the constraints that validation does not check.
	unchecked []string
	lenient   bool
}

// Parse parses a JSON Schema. A $ref may name one of the imports, or its $id.
func Parse(ctx context.Context, source schema.Source) (schema.Schema, error) {
	c := compiler{ctx: ctx, nodes: map[value]*node{}, patterns: map[string]*pattern{},
		scopes: map[value]*scope{}, byURI: map[string]*scope{}, byName: map[string]*scope{},
		importNames: map[value]string{}, children: map[value]map[string]value{}, dynamicAnchors: map[string]int{}}
	text, err := parseText(source.Text)
	if err != nil {
		return nil, err
	}
	c.addDocument("", text)
	for _, imported := range source.Imports {
		root, err := parseText(imported.Text)
		if err != nil {
			return nil, fmt.Errorf("reference %q: %w", brief(imported.Name), err)
		}
		c.addDocument(imported.Name, root)
	}
	p := &parsed{text: text}
	if p.root, err = c.compile(); err != nil {
		return nil, err
	}
	p.nodes, p.unchecked = len(c.nodes), c.unchecked()
	if title := c.child(text, "title"); title.Is(jsondoc.String) {
		p.title = string(title.Content())
	}
	return p, nil
}

// parseText parses a schema's text. It reads it as it would be stored, so that the two cannot differ in meaning.
func parseText(text string) (value, error) {
	root, err := new(jsondoc.Document).Parse([]byte(text))
	if errors.Is(err, jsondoc.ErrTooDeep) {
		return value{}, fmt.Errorf("%w: %w", schema.ErrTooLarge, err)
	} else if err != nil {
		return value{}, err
	}
	printed := root.Append(nil, jsondoc.Stored)
	if len(printed) > schema.TextBytesMax {
		return value{}, fmt.Errorf("%w: as it is stored it has %d bytes, and may have %d", schema.ErrTooLarge, len(printed), schema.TextBytesMax)
	}
	return new(jsondoc.Document).Parse(printed)
}

// Lenient returns a reader to which optional properties may be added, and from which they may be removed, in open and closed
// objects alike, also by patterns. It takes writers to write only what they declare, and readers to skip what they do not.
// Other formats stay as they are.
func Lenient(reader schema.Schema) schema.Schema {
	p, ok := reader.(*parsed)
	if !ok {
		return reader
	}
	lenient := *p
	lenient.lenient = true
	return &lenient
}

func (p *parsed) Format() schema.Format { return schema.JSON }
func (p *parsed) Name() string          { return p.title }
func (p *parsed) Indexes() []int        { return nil }

func (p *parsed) Print(form schema.Form) string {
	switch form {
	case schema.Normalized:
		return string(p.text.Append(nil, jsondoc.Sorted))
	case schema.Canonical:
		return string(p.text.Append(nil, jsondoc.Key))
	default:
		return string(p.text.Raw())
	}
}

// Unchecked implements schema.PartlyChecked. Each entry is a JSON pointer, a colon and a reason.
func (p *parsed) Unchecked() []string { return slices.Clone(p.unchecked) }

// HasField reports whether the root schema has a name among its properties.
func (p *parsed) HasField(name string) bool {
	if !p.text.Is(jsondoc.Object) {
		return false
	}
	properties := p.text.Member("properties")
	return properties.Is(jsondoc.Object) && properties.Member(name).Present()
}

func (p *parsed) TypeAt(indexes []int) (schema.Type, error) {
	if len(indexes) > 0 {
		return nil, errors.New("a JSON Schema has one type, and no message indexes")
	}
	return p, nil
}

func (p *parsed) TypeNamed(name string) (schema.Type, error) {
	if name != "" && name != p.title {
		return nil, fmt.Errorf("the schema has no type %q: a JSON Schema has one type, which needs no name", brief(name))
	}
	return p, nil
}

func (p *parsed) Incompatibilities(ctx context.Context, writer schema.Schema) ([]string, error) {
	other, ok := writer.(*parsed)
	if !ok {
		return nil, fmt.Errorf("a JSON Schema cannot be compared with a schema in %s", writer.Format())
	}
	return compare(ctx, p.root, other.root, p.lenient)
}

func (p *parsed) Validate(payload []byte) error { return jsondoc.ReadVerbatim(payload, p.validate) }

// AppendJSON does not validate. Serializers by default do not either, and their records have to be readable.
// It replaces needless escapes, such as Python writes for all but ASCII, so that a search for text finds it.
func (p *parsed) AppendJSON(dst, payload []byte) ([]byte, error) {
	err := jsondoc.ReadVerbatim(payload, func(root value) error {
		dst = root.AppendCompact(dst, true)
		return nil
	})
	return dst, err
}

func (p *parsed) AppendPayload(dst, json []byte) ([]byte, error) {
	err := jsondoc.ReadVerbatim(json, func(root value) (err error) {
		if err = p.validate(root); err == nil {
			dst = root.AppendCompact(dst, false)
		}
		return err
	})
	return dst, err
}
