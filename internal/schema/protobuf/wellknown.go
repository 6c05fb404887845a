package protobuf

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// jsonForm is how a message is written in JSON. A value that its form cannot hold, such as a time after the year 9999 or an
// Any of a type that the schema does not import, is an object with its fields like any other message. As a Struct can be any
// object, the fields of it, a ListValue or a Value are then wrapped, as in {"@Value":{"number_value":"NaN"}}.
type jsonForm int8

const (
	asObject     jsonForm = iota
	asOnlyField           // the wrappers
	asStruct              // an object
	asListValue           // an array
	asValue               // any JSON
	asTimestamp           // RFC 3339
	asDuration            // "1.5s"
	asFieldMask           // "a,b.c"
	asTypedValue          // Any
)

// The fields of a Value.
const (
	nullMember protowire.Number = iota + 1
	numberMember
	stringMember
	boolMember
	structMember
	listMember
)

// formOf also looks at the fields, since a reference may declare these names in any way.
func formOf(d protoreflect.MessageDescriptor) jsonForm {
	if !isStandard(d) {
		return asObject
	}
	switch d.Name() {
	case "BoolValue", "BytesValue", "DoubleValue", "FloatValue", "Int32Value", "Int64Value", "StringValue", "UInt32Value", "UInt64Value":
		return asOnlyField
	}
	return map[protoreflect.Name]jsonForm{"Struct": asStruct, "ListValue": asListValue, "Value": asValue,
		"Timestamp": asTimestamp, "Duration": asDuration, "FieldMask": asFieldMask, "Any": asTypedValue}[d.Name()]
}

// isStandard says whether a message is one of google.protobuf, with the fields that it has there.
func isStandard(d protoreflect.MessageDescriptor) bool {
	if d.ParentFile().Package() != "google.protobuf" || d.ExtensionRanges().Len() > 0 {
		return false
	}
	found, _ := protoregistry.GlobalFiles.FindDescriptorByName(d.FullName())
	standard, ok := found.(protoreflect.MessageDescriptor)
	if !ok || standard.Fields().Len() != d.Fields().Len() {
		return false
	}
	for i := range standard.Fields().Len() {
		want := standard.Fields().Get(i)
		f := d.Fields().ByNumber(want.Number())
		if f == nil || f.Name() != want.Name() || f.Kind() != want.Kind() || f.Cardinality() != want.Cardinality() || f.IsMap() != want.IsMap() ||
			f.HasPresence() != want.HasPresence() || f.Message() != nil && f.Message().FullName() != want.Message().FullName() {
			return false
		}
	}
	return true
}

// wrapperKey returns the name that wraps the fields of a message of struct.proto, and "" for any other message.
func (m *message) wrapperKey() string {
	if m.form == asStruct || m.form == asListValue || m.form == asValue {
		return "@" + string(m.descriptor.Name())
	}
	return ""
}

// ownText returns an empty message of the library for the forms that are strings.
func (m *message) ownText() proto.Message {
	switch m.form {
	case asTimestamp:
		return &timestamppb.Timestamp{}
	case asDuration:
		return &durationpb.Duration{}
	default:
		return &fieldmaskpb.FieldMask{}
	}
}

// at returns the message that the URL of an Any names, or nil.
func (t *types) at(url string) *message {
	return t.messages[protoreflect.FullName(aliasOf(url[strings.LastIndexByte(url, '/')+1:]))]
}

// wellKnown writes a message in its own form. It returns false if that cannot hold the value.
func (d *decoder) wellKnown(m *message, parts, values []value) bool {
	if m.form == asObject || len(values) > 0 && values[len(values)-1].field == unknownField {
		return false
	}
	first := valuesAt(values, m.field(1))
	switch m.form {
	case asStruct:
		start := len(d.out)
		if d.entries(m.field(1).message, first) == 1 && slices.ContainsFunc([]string{"Struct", "ListValue", "Value"}, func(name string) bool {
			return bytes.HasPrefix(d.out[start:], []byte(`{"@`+name+`":`))
		}) {
			d.out = append(slices.Insert(d.out, start, []byte(`{"@Struct":{"fields":`)...), "}}"...)
		}
	case asValue:
		if len(values) == 0 {
			return false
		}
		last := values[len(values)-1]
		if number := math.Float64frombits(last.bits); last.field == m.field(numberMember) && (math.IsNaN(number) || math.IsInf(number, 0)) ||
			last.field == m.field(nullMember) && int32(last.bits) != 0 {
			return false
		}
		d.field(values)
	case asTimestamp, asDuration, asFieldMask:
		known := m.ownText()
		for _, part := range parts {
			if (proto.UnmarshalOptions{Merge: true}).Unmarshal(part.bytes, known) != nil {
				return false
			}
		}
		text, err := protojson.Marshal(known)
		d.out = append(d.out, text...)
		return err == nil
	case asTypedValue:
		content := valuesAt(values, m.field(2))
		return d.typedValue(m.types, string(first[len(first)-1].bytes), content[len(content)-1])
	default:
		d.field(first)
	}
	return true
}

func (d *decoder) typedValue(t *types, url string, content value) bool {
	if url == "" && len(content.bytes) == 0 {
		d.out = append(d.out, "{}"...)
		return true
	}
	m := t.at(url)
	if m == nil {
		return false
	}
	// To Validate, the content was only bytes.
	if _, err := m.check(content.bytes, 0, d.depth+1); err != nil {
		return false
	}
	d.typed(m, url, content)
	return true
}

// typed writes a message with the name of its type.
func (d *decoder) typed(m *message, url string, content value) {
	d.out = append(d.out, '{')
	d.key(typeKey)
	d.out = jsondoc.AppendString(d.out, strings.ToValidUTF8(url, "\uFFFD"))
	if m.form == asObject {
		d.depth++
		d.members(m, d.valuesOf(m, []value{content}))
		d.depth--
	} else {
		d.key("value")
		d.message(m, []value{content})
	}
	d.out = append(d.out, '}')
}

// wellKnown reads a message that has a form of its own.
func (e *encoder) wellKnown(m *message, v jsondoc.Value) error {
	key := m.wrapperKey()
	switch wrapped := onlyMember(v, key); {
	case key != "" && wrapped.Present():
		return e.members(m, wrapped, "")
	case m.form == asValue:
		return e.tagged(m.field(memberOfValue(v)), v)
	case m.form == asStruct:
		return e.entries(m.field(1), v)
	case m.form == asListValue:
		return e.list(m.field(1), v)
	case m.form == asTypedValue && v.Is(jsondoc.Object) && v.Member(typeKey).Present():
		return e.typedValue(m, v)
	case m.form == asOnlyField && (!v.Is(jsondoc.Object) || onlyMember(v, bytesKey).Present()):
		return e.field(m.field(1), v)
	case m.form == asTypedValue, v.Is(jsondoc.Object):
		return e.members(m, v, "")
	}
	known, text := m.ownText(), v.Raw()
	if m.form == asTimestamp { // the library reads only one way to write a zone
		if t := units.ParseTime(strings.Trim(string(text), `"`), time.UTC); t.Instant() && !t.Truncated {
			text = strconv.AppendQuote(nil, t.UTC().Format(time.RFC3339Nano))
		}
	}
	if protojson.Unmarshal(text, known) != nil {
		return mismatch(v, map[jsonForm]string{asTimestamp: `a time of the years 1 to 9999 such as "2026-01-02T03:04:05.006Z"`,
			asDuration: `a duration in seconds such as "1.5s"`, asFieldMask: `paths such as "user.displayName,photo"`}[m.form])
	}
	e.out, _ = proto.MarshalOptions{}.MarshalAppend(e.out, known) // what the library has read, it can write
	return nil
}

func memberOfValue(v jsondoc.Value) protowire.Number {
	switch {
	case v.Is(jsondoc.Null):
		return nullMember
	case v.Is(jsondoc.Number):
		return numberMember
	case v.Is(jsondoc.String):
		return stringMember
	case v.Is(jsondoc.Boolean):
		return boolMember
	case v.Is(jsondoc.Array), onlyMember(v, "@ListValue").Present():
		return listMember
	}
	return structMember
}

func (e *encoder) typedValue(holder *message, v jsondoc.Value) error {
	url := v.Member(typeKey)
	if err := e.field(holder.field(1), url); err != nil {
		return err
	}
	m := holder.types.at(string(url.Content()))
	if m == nil {
		return refuse(url, `the schema does not import %.200s: import it, or write {"type_url":..., "value":...} with the payload in base64`, url.Raw())
	}
	before, size := len(e.out), 0
	err := e.delimited(holder.field(2), func() error {
		start := len(e.out)
		if err := e.typed(m, v); err != nil {
			return err
		}
		// To Validate, the content is only bytes.
		if _, err := m.check(e.out[start:], 0, e.depth+1); err != nil {
			return &schema.FieldError{Path: strings.Trim(v.Path()+"."+err.Path, "."), Reason: err.Reason}
		}
		size = len(e.out) - start
		return nil
	})
	if size == 0 {
		e.out = e.out[:before]
	}
	return err
}

// typed reads a message from an object that also has the name of its type.
func (e *encoder) typed(m *message, v jsondoc.Value) error {
	content := v.Member("value")
	switch {
	case m.form == asObject && (m.Name() != "google.protobuf.Empty" || !content.Present()): // some libraries give that a value
		e.depth++
		defer func() { e.depth-- }()
		return e.members(m, v, typeKey)
	case !content.Present() || v.Count() != 2:
		return refuse(v, `a %s must have the members %q and "value", and no others`, m.Name(), typeKey)
	}
	return e.message(m, content)
}
