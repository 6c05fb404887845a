package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// AppendPayload takes what AppendJSON gives, and Protobuf's JSON mapping. It writes fields in the order of their numbers, as
// the libraries of Java, C++ and Python do, and entries in that of their keys.
func (m *message) AppendPayload(dst, text []byte) ([]byte, error) {
	e := encoder{out: dst}
	if err := jsondoc.Read(text, func(root jsondoc.Value) error { return e.root(m, root) }); err != nil {
		return dst, err
	}
	// This gives the path of a required field that is missing.
	if err := m.Validate(e.out[len(dst):]); err != nil {
		return dst, err
	}
	return e.out, nil
}

// encoder writes JSON as a payload. Its errors are of the type *schema.FieldError.
type encoder struct {
	out   []byte
	depth int
}

func refuse(v jsondoc.Value, format string, args ...any) error {
	return &schema.FieldError{Path: v.Path(), Reason: fmt.Sprintf(format, args...)}
}

func mismatch(v jsondoc.Value, want string) error {
	return refuse(v, "expected %s, but found %.50s", want, v.Raw())
}

// root writes the whole value, which may say what message it is.
func (e *encoder) root(m *message, v jsondoc.Value) error {
	if !v.Is(jsondoc.Object) || m.form == asTypedValue || m.form == asStruct || m.form == asValue || !v.Member(typeKey).Present() {
		return e.message(m, v)
	}
	if name := v.Member(typeKey); !name.Is(jsondoc.String) || m.types.at(string(name.Content())) != m {
		return refuse(name, "the value is a %.200s, but the chosen message is %s: choose that one", name.Raw(), m.Name())
	}
	return e.typed(m, v)
}

func (e *encoder) message(m *message, v jsondoc.Value) error {
	e.depth++
	if e.depth > schema.DepthMax {
		return refuse(v, "%v", jsondoc.ErrTooDeep)
	}
	defer func() { e.depth-- }()
	if m.form != asObject {
		return e.wellKnown(m, v)
	}
	return e.members(m, v, "")
}

// member is a field with its value in JSON.
type member struct {
	field *field
	value jsondoc.Value
}

// members writes an object that has a message's fields. The member with the name skip has been read before.
func (e *encoder) members(m *message, v jsondoc.Value, skip string) error {
	if !v.Is(jsondoc.Object) {
		return mismatch(v, "an object with the fields of "+m.Name())
	}
	var all []member
	var unknown jsondoc.Value
	for key, value := range v.Members() {
		switch name := string(key.Content()); {
		case name == unknownKey && !unknown.Present():
			unknown = value
		case name == skip && skip != "" && value == v.Member(skip), name == schema.OtherKey && v == v.Root():
		case m.fieldNamed(name) == nil:
			return refuse(value, "unknown field: the message %s has none of this name, or several", m.Name())
		default:
			all = append(all, member{m.fieldNamed(name), value})
		}
	}
	slices.SortStableFunc(all, func(a, b member) int { return cmp.Compare(a.field.descriptor.Number(), b.field.descriptor.Number()) })
	set := map[protoreflect.OneofDescriptor]*field{}
	for i, one := range all {
		switch f := one.field; {
		case i > 0 && all[i-1].field == f:
			return refuse(one.value, "the field %s is given twice", f.name)
		case one.value.Is(jsondoc.Null) && !f.takesNull():
			continue
		case set[f.oneof] != nil:
			return refuse(one.value, "%s is given too, and the oneof %s holds only one", set[f.oneof].name, f.oneof.Name())
		case f.oneof != nil:
			set[f.oneof] = f
		}
		if err := e.field(one.field, one.value); err != nil {
			return err
		}
	}
	if unknown.Present() {
		return e.unknown(m, unknown)
	}
	return nil
}

// takesNull says whether null is one of a field's values, rather than its absence.
func (f *field) takesNull() bool {
	return !f.repeated && (f.message != nil && f.message.form == asValue || isNullValue(f.descriptor.Enum()))
}

// unknown writes fields that the schema lacks.
func (e *encoder) unknown(m *message, v jsondoc.Value) error {
	data, err := bytesOf(v)
	for rest := data; len(rest) > 0; {
		number, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			return mismatch(v, "fields in Protobuf's wire format, in base64")
		} else if f := m.field(number); f != nil {
			return refuse(v, "it holds field %d, which this schema knows: give that as %q", number, f.name)
		}
		rest = rest[n:]
	}
	e.out = append(e.out, data...)
	return err
}

// field writes all values of a field, but not a zero that means the same as no value.
func (e *encoder) field(f *field, v jsondoc.Value) error {
	switch {
	case f.descriptor.IsMap() && !v.Is(jsondoc.Array):
		return e.entries(f, v)
	case f.repeated:
		return e.list(f, v)
	}
	start := len(e.out)
	err := e.tagged(f, v)
	if err == nil && !f.descriptor.HasPresence() {
		if value := e.out[start+protowire.SizeTag(f.descriptor.Number()):]; !slices.ContainsFunc(value, func(b byte) bool { return b != 0 }) {
			e.out = e.out[:start]
		}
	}
	return err
}

func (e *encoder) list(f *field, v jsondoc.Value) error {
	if !v.Is(jsondoc.Array) {
		return mismatch(v, "an array")
	}
	each := func(write func(*field, jsondoc.Value) error) error {
		for _, item := range v.Items() {
			if err := write(f, item); err != nil {
				return err
			}
		}
		return nil
	}
	if f.descriptor.IsPacked() && v.Count() > 0 {
		return e.delimited(f, func() error { return each(e.scalar) })
	}
	return each(e.tagged)
}

// tagged writes one value behind its tag.
func (e *encoder) tagged(f *field, v jsondoc.Value) error {
	if f.kind == protoreflect.MessageKind {
		return e.delimited(f, func() error { return e.message(f.message, v) })
	}
	e.out = protowire.AppendTag(e.out, f.descriptor.Number(), f.wire)
	if f.kind != protoreflect.GroupKind {
		return e.scalar(f, v)
	}
	err := e.message(f.message, v)
	e.out = protowire.AppendTag(e.out, f.descriptor.Number(), protowire.EndGroupType)
	return err
}

// delimited writes a tag, and the length and the bytes of what body writes.
func (e *encoder) delimited(f *field, body func() error) error {
	e.out = protowire.AppendTag(e.out, f.descriptor.Number(), protowire.BytesType)
	start := len(e.out)
	if err := body(); err != nil {
		return err
	}
	e.out = slices.Insert(e.out, start, protowire.AppendVarint(nil, uint64(len(e.out)-start))...)
	return nil
}

// entry is a member of a map. Its key is text, or else the bits of a number or a bool.
type entry struct {
	text  string
	bits  uint64
	value jsondoc.Value
}

func (e *encoder) entries(f *field, v jsondoc.Value) error {
	if !v.Is(jsondoc.Object) {
		return mismatch(v, "an object")
	}
	key := f.message.field(1)
	all := make([]entry, 0, v.Count())
	for name, value := range v.Members() {
		one, err := entryOf(key.kind, name)
		if err != nil {
			return err
		}
		one.value = value
		all = append(all, one)
	}
	slices.SortStableFunc(all, func(a, b entry) int {
		if isUnsigned(key.kind) {
			return cmp.Compare(a.bits, b.bits)
		}
		return cmp.Or(cmp.Compare(int64(a.bits), int64(b.bits)), strings.Compare(a.text, b.text))
	})
	for i, one := range all {
		if i > 0 && one.text == all[i-1].text && one.bits == all[i-1].bits {
			return refuse(one.value, "the key is given twice")
		}
		if err := e.delimited(f, func() error {
			e.out = protowire.AppendTag(e.out, 1, key.wire)
			if key.kind == protoreflect.StringKind {
				e.out = protowire.AppendString(e.out, one.text)
			} else {
				e.number(key, one.bits)
			}
			return e.tagged(f.message.field(2), one.value)
		}); err != nil {
			return err
		}
	}
	return nil
}

func entryOf(kind protoreflect.Kind, name jsondoc.Value) (one entry, err error) {
	switch text := string(name.Content()); {
	case kind == protoreflect.StringKind:
		return entry{text: text}, nil
	case kind != protoreflect.BoolKind:
		if one.bits, err = parseInteger(kind, text); err == nil {
			return one, nil
		}
	case text == "false":
		return entry{}, nil
	case text == "true":
		return entry{bits: 1}, nil
	}
	return one, mismatch(name, "a key of the type "+kind.String())
}
