package protobuf

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// The names in JSON for what Protobuf's mapping would lose. No field can have them.
const (
	// unknownKey holds the fields that the schema lacks, in base64.
	unknownKey = "@unknown"
	// bytesKey holds in base64 a string that is not UTF-8, or bytes that could be misread.
	bytesKey = "@bytes"
	// typeKey names the message of an Any, or that of a whole payload that could be taken for another.
	typeKey = "@type"
)

// comparedMax bounds the other messages that a value's JSON is tried as. With more, it is taken to be mistakable.
const comparedMax = 16

// unknownField stands for each field that a message lacks, and comes after all others. Its values include their tags.
var unknownField = &field{name: unknownKey, index: math.MaxInt}

// AppendJSON follows Protobuf's JSON mapping, but that fields have the schema's names and 64-bit integers are numbers.
// A field without presence is shown with its default; one with presence is left out if it is not set.
// The library's encoder cannot be told to stop at a size, and varies its blanks on purpose.
func (m *message) AppendJSON(dst, payload []byte) ([]byte, error) {
	if err := m.Validate(payload); err != nil {
		return dst, err
	}
	d := decoder{out: dst, end: len(dst) + schema.JSONBytesMax}
	d.message(m, []value{{bytes: payload}})
	if m != m.types.first && m.form != asTypedValue && m.wrapperKey() == "" && !d.full() && m.mistakable(d.out[len(dst):]) {
		d = decoder{out: dst, end: d.end}
		d.typed(m, m.Name(), value{bytes: payload})
	}
	return d.result(dst)
}

// mistakable says whether a value's JSON is also one of another message, at the top of the file or beside its own.
func (m *message) mistakable(text []byte) (found bool) {
	levels := []protoreflect.MessageDescriptors{m.descriptor.ParentFile().Messages()}
	if parent, ok := m.descriptor.Parent().(protoreflect.MessageDescriptor); ok {
		levels = append(levels, parent.Messages())
	}
	_ = jsondoc.Read(text, func(root jsondoc.Value) error { // what is too large to be read is not mistaken either
		tried := 0
		for _, level := range levels {
			for i := 0; i < level.Len() && !found; i++ {
				if other := m.types.messages[level.Get(i).FullName()]; other != m && !other.descriptor.IsMapEntry() && other.hasNames(root) {
					var e encoder
					tried++
					found = tried > comparedMax || e.message(other, root) == nil && other.Validate(e.out) == nil
				}
			}
		}
		return nil
	})
	return found
}

// hasNames says whether a message has a field for each member of a value.
func (m *message) hasNames(v jsondoc.Value) bool {
	if !v.Is(jsondoc.Object) {
		return m.form != asObject
	}
	for name := range v.Members() {
		if text := string(name.Content()); text != unknownKey && m.fieldNamed(text) == nil {
			return false
		}
	}
	return true
}

// decoder writes a payload that is valid as JSON.
type decoder struct {
	out   []byte
	end   int // the length that out may reach
	depth int
	// values counts the occurrences of fields, each of which takes 48 bytes, and may stand for two of the payload.
	values int
}

func (d *decoder) full() bool { return len(d.out) > d.end || d.values > jsondoc.ValuesMax }

// result returns what was written, or dst if that is too much.
func (d *decoder) result(dst []byte) ([]byte, error) {
	if d.full() {
		return dst, &schema.FieldError{Reason: fmt.Sprintf("it has more than %d fields, or as JSON more than %d bytes", jsondoc.ValuesMax, schema.JSONBytesMax)}
	}
	return d.out, nil
}

// value is one occurrence of a field in a payload. Without bits or bytes it is the field's zero.
type value struct {
	field *field
	bits  uint64
	bytes []byte // of a string, a message, or packed numbers
	// many says that bytes holds packed numbers, or that the value stands for an empty list.
	many bool
}

// cutValue splits off the first value of a valid payload.
func (m *message) cutValue(data []byte) (v value, rest []byte) {
	number, wire, tag := protowire.ConsumeTag(data)
	var n int
	switch wire {
	case protowire.BytesType:
		v.bytes, n = protowire.ConsumeBytes(data[tag:])
	case protowire.StartGroupType:
		v.bytes, n = protowire.ConsumeGroup(number, data[tag:])
	default:
		v.bits, n = consumeNumber(data[tag:], wire)
	}
	v.field = m.field(number)
	if v.field == nil {
		return value{field: unknownField, bytes: data[:tag+n]}, data[tag+n:]
	}
	v.many = wire != v.field.wire
	return v, data[tag+n:]
}

// valuesOf returns the values of a message, which may come in parts, by field. Of a oneof only the last member counts.
func (d *decoder) valuesOf(m *message, parts []value) []value {
	values := make([]value, 0, min(len(m.fields), 16))
	for _, part := range parts {
		for data := part.bytes; len(data) > 0 && !d.full(); d.values++ {
			var v value
			v, data = m.cutValue(data)
			values = append(values, v)
		}
	}
	last := map[protoreflect.OneofDescriptor]*field{} // nil once another member has come before it
	for i, v := range slices.Backward(values) {
		if v.field.oneof == nil {
			continue
		}
		if member, found := last[v.field.oneof]; found && member != v.field {
			last[v.field.oneof], values[i].field = nil, nil
		} else {
			last[v.field.oneof] = v.field
		}
	}
	values = slices.DeleteFunc(values, func(v value) bool { return v.field == nil })
	slices.SortStableFunc(values, func(a, b value) int { return cmp.Compare(a.field.index, b.field.index) })
	return values
}

// cutField splits off the values of the first field.
func cutField(values []value) (first, rest []value) {
	n := 1
	for n < len(values) && values[n].field == values[0].field {
		n++
	}
	return values[:n], values[n:]
}

// valuesAt returns the values of one field, or its zero.
func valuesAt(values []value, f *field) []value {
	for len(values) > 0 {
		var first []value
		if first, values = cutField(values); first[0].field == f {
			return first
		}
	}
	return []value{{field: f, many: f.repeated}}
}

func (d *decoder) message(m *message, parts []value) {
	if d.full() {
		return
	}
	d.depth++
	if values := d.valuesOf(m, parts); !d.wellKnown(m, parts, values) {
		end := "}"
		if key := m.wrapperKey(); key != "" {
			d.out, end = append(d.out, `{"`+key+`":`...), "}}"
		}
		d.out = append(d.out, '{')
		d.members(m, values)
		d.out = append(d.out, end...)
	}
	d.depth--
}

// members writes the fields that have values, and between them the others that are always shown.
func (d *decoder) members(m *message, values []value) {
	for shown := m.shown; len(values)+len(shown) > 0 && !d.full(); {
		var next []value
		if len(shown) == 0 || len(values) > 0 && values[0].field.index <= shown[0].index {
			next, values = cutField(values)
		} else {
			next = valuesAt(nil, shown[0])
		}
		if len(shown) > 0 && shown[0] == next[0].field {
			shown = shown[1:]
		}
		d.key(next[0].field.name)
		d.field(next)
	}
}

func (d *decoder) comma() {
	if last := d.out[len(d.out)-1]; last != '{' && last != '[' {
		d.out = append(d.out, ',')
	}
}

func (d *decoder) key(name string) {
	d.comma()
	d.out = append(jsondoc.AppendString(d.out, name), ':')
}

// field writes all values of a field. Of a scalar the last counts, and those of a message are merged.
func (d *decoder) field(values []value) {
	switch f := values[0].field; {
	case f == unknownField:
		var all []byte
		for _, v := range values {
			all = append(all, v.bytes...)
		}
		d.base64(all)
	case f.descriptor.IsMap():
		d.entries(f.message, values)
	case f.repeated:
		d.list(f, values)
	case f.message != nil:
		d.message(f.message, values)
	default:
		d.scalar(values[len(values)-1])
	}
}

func (d *decoder) list(f *field, values []value) {
	d.out = append(d.out, '[')
	for i, v := range values {
		switch {
		case d.full():
		case v.many:
			for data := v.bytes; len(data) > 0 && !d.full(); {
				bits, n := consumeNumber(data, f.wire)
				data = data[n:]
				d.comma()
				d.scalar(value{field: f, bits: bits})
			}
		case f.message != nil:
			d.comma()
			d.message(f.message, values[i:i+1])
		default:
			d.comma()
			d.scalar(v)
		}
	}
	d.out = append(d.out, ']')
}

// entries writes a map in the order of its keys' texts, and returns their number. Of equal keys the last counts.
// If a key is not UTF-8, the map is an array of its entries.
func (d *decoder) entries(entry *message, values []value) int {
	byKey := map[string][]value{}
	for i, v := range values {
		if v.many || d.full() {
			continue
		}
		pair := d.valuesOf(entry, values[i:i+1])
		keys := valuesAt(pair, entry.field(1))
		key := keys[len(keys)-1]
		if key.field.kind != protoreflect.StringKind {
			var text decoder
			text.scalar(key)
			key.bytes = text.out
		}
		byKey[string(key.bytes)] = valuesAt(pair, entry.field(2))
	}
	keys := slices.Sorted(maps.Keys(byKey))
	brackets := "{}"
	if slices.ContainsFunc(keys, func(key string) bool { return !utf8.ValidString(key) }) {
		brackets = "[]"
	}
	d.out = append(d.out, brackets[0])
	for _, key := range keys {
		switch {
		case d.full():
		case brackets == "{}":
			d.key(key)
			d.field(byKey[key])
		default:
			d.comma()
			d.out = append(d.out, '{')
			d.members(entry, append([]value{{field: entry.field(1), bytes: []byte(key)}}, byKey[key]...))
			d.out = append(d.out, '}')
		}
	}
	d.out = append(d.out, brackets[1])
	return len(keys)
}

func (d *decoder) base64(data []byte) {
	d.out = append(base64.StdEncoding.AppendEncode(append(d.out, '"'), data), '"')
}

func (d *decoder) explicitBytes(data []byte) {
	d.out = append(d.out, `{"`+bytesKey+`":`...)
	d.base64(data)
	d.out = append(d.out, '}')
}

func (d *decoder) scalar(v value) {
	switch v.field.kind {
	case protoreflect.StringKind:
		if utf8.Valid(v.bytes) {
			d.out = jsondoc.AppendString(d.out, v.bytes)
		} else {
			d.explicitBytes(v.bytes)
		}
	case protoreflect.BytesKind:
		start := len(d.out)
		d.base64(v.bytes)
		if v.field.readsAsNumber(d.out[start+1 : len(d.out)-1]) {
			d.out = d.out[:start]
			d.explicitBytes(v.bytes)
		}
	case protoreflect.BoolKind:
		d.out = strconv.AppendBool(d.out, v.bits != 0)
	case protoreflect.EnumKind:
		d.enum(v.field.descriptor.Enum(), protoreflect.EnumNumber(v.bits))
	case protoreflect.FloatKind:
		d.out = jsondoc.AppendFloat(d.out, float64(math.Float32frombits(uint32(v.bits))), 32)
	case protoreflect.DoubleKind:
		d.out = jsondoc.AppendFloat(d.out, math.Float64frombits(v.bits), 64)
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		d.out = strconv.AppendInt(d.out, int64(int32(v.bits)), 10)
	case protoreflect.Int64Kind, protoreflect.Sfixed64Kind:
		d.out = strconv.AppendInt(d.out, int64(v.bits), 10)
	case protoreflect.Sint32Kind:
		d.out = strconv.AppendInt(d.out, protowire.DecodeZigZag(v.bits&math.MaxUint32), 10)
	case protoreflect.Sint64Kind:
		d.out = strconv.AppendInt(d.out, protowire.DecodeZigZag(v.bits), 10)
	case protoreflect.Uint32Kind:
		d.out = strconv.AppendUint(d.out, v.bits&math.MaxUint32, 10)
	default:
		d.out = strconv.AppendUint(d.out, v.bits, 10)
	}
}

func (d *decoder) enum(e protoreflect.EnumDescriptor, number protoreflect.EnumNumber) {
	switch named := e.Values().ByNumber(number); {
	case named == nil:
		d.out = strconv.AppendInt(d.out, int64(number), 10)
	case number == 0 && isNullValue(e):
		d.out = append(d.out, "null"...)
	default:
		d.out = jsondoc.AppendString(d.out, realNames(named.Name()))
	}
}
