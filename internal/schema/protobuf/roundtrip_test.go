package protobuf

import (
	"math"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/schema"
)

// libraryRead returns a payload as the library reads it, with the content of each Any as the library writes it.
func libraryRead(t failer, m *message, payload []byte) *dynamicpb.Message {
	t.Helper()
	read := dynamicpb.NewMessage(m.descriptor)
	if err := (proto.UnmarshalOptions{Resolver: m.types.resolver}).Unmarshal(payload, read); err != nil {
		t.Fatalf("%v in %q", err, payload)
	}
	var visit func(protoreflect.Value)
	visit = func(v protoreflect.Value) {
		switch v := v.Interface().(type) {
		case protoreflect.List:
			for i := range v.Len() {
				visit(v.Get(i))
			}
		case protoreflect.Map:
			for _, value := range v.Range {
				visit(value)
			}
		case protoreflect.Message:
			for _, value := range v.Range {
				visit(value)
			}
			if fields := v.Descriptor().Fields(); v.Descriptor().FullName() == "google.protobuf.Any" {
				content := v.Get(fields.Get(1)).Bytes()
				if inner := m.types.at(v.Get(fields.Get(0)).String()); inner != nil && inner.Validate(content) == nil {
					content, _ = proto.MarshalOptions{Deterministic: true}.Marshal(libraryRead(t, inner, content))
					v.Set(fields.Get(1), protoreflect.ValueOfBytes(content))
				}
			}
		}
	}
	visit(protoreflect.ValueOfMessage(read))
	return read
}

func checkEqual(t failer, m *message, got, want []byte) {
	t.Helper()
	if !proto.Equal(libraryRead(t, m, got), libraryRead(t, m, want)) {
		t.Fatalf("%q has become %q, by %s", want, got, decode(t, m, want))
	}
}

// drawPayload returns a payload with fields in any order and number, and values that JSON has trouble with.
func drawPayload(t *rapid.T, m *message, depth int) (payload []byte) {
	fields := m.required
	if depth > 0 && len(m.fields) > 0 {
		fields = append(rapid.SliceOfN(rapid.SampledFrom(m.fields), 0, 4).Draw(t, "fields"), fields...)
	}
	if m.descriptor.IsMapEntry() {
		fields = m.fields
	} else if rapid.IntRange(0, 7).Draw(t, "unknown") == 7 {
		payload = []byte("\xf8\x07\x01\xfb\x07\x0a\x01a\xfc\x07")
	}
	if m.form == asTypedValue && rapid.Bool().Draw(t, "known") {
		inner := m.types.at(rapid.SampledFrom([]string{"M", "google.protobuf.Value", "google.protobuf.Any", "google.protobuf.Empty"}).Draw(t, "type"))
		payload = protowire.AppendString(append(payload, 0x0a), "t/"+inner.Name())
		return protowire.AppendBytes(append(payload, 0x12), drawPayload(t, inner, depth-1))
	}
	for _, f := range fields {
		number := f.descriptor.Number()
		payload = protowire.AppendTag(payload, number, f.wire)
		switch {
		case f.kind == protoreflect.GroupKind:
			payload = protowire.AppendTag(append(payload, drawPayload(t, f.message, depth-1)...), number, protowire.EndGroupType)
		case f.message != nil:
			payload = protowire.AppendBytes(payload, drawPayload(t, f.message, depth-1))
		case f.wire == protowire.BytesType:
			text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"", "NaN", "null", `{"a":1}`, "a.b_c", "\xff", "\xd7\x6e\x74", "\uFFFD",
				"@Value", "@Struct", "@ListValue", bytesKey, typeKey, unknownKey})).Draw(t, "text")
			if f.checksUTF8 {
				text = strings.ToValidUTF8(text, "")
			}
			payload = protowire.AppendString(payload, text)
		default:
			bits := rapid.OneOf(rapid.Uint64(), rapid.SampledFrom([]uint64{0, 1, 1 << 31, 1 << 63, math.MaxUint64, 0x7f800000, 0x7fc00000, 0x7ff << 52,
				0x7ff8 << 48, 0x60ad78ec, math.Float64bits(1e20)})).Draw(t, "bits")
			if f.kind == protoreflect.FloatKind && math.IsNaN(float64(math.Float32frombits(uint32(bits)))) {
				bits = 0x7fc00000 // NaNs are equal, but not the bytes of an Any that has them
			} else if f.kind == protoreflect.DoubleKind && math.IsNaN(math.Float64frombits(bits)) {
				bits = 0x7ff8 << 48
			}
			e := encoder{out: payload}
			e.number(f, bits)
			payload = e.out
		}
	}
	return payload
}

func TestDecodingLosesNothing(t *testing.T) {
	var imports string
	for name := range strings.FieldsSeq("any struct wrappers duration timestamp field_mask empty") {
		imports += `import "google/protobuf/` + name + `.proto";`
	}
	imports += `import "confluent/type/decimal.proto"; enum E { A = 0; B = -1; }`
	var all []*message
	for kind := range strings.FieldsSeq(`int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string float double bytes E M
		confluent.type.Decimal ~Any ~Struct ~Value ~ListValue ~NullValue ~Timestamp ~Duration ~FieldMask ~BytesValue ~DoubleValue ~StringValue`) {
		key := "string"
		if len(all) < 22 { // the first kinds can be keys
			key = kind
		}
		fields := strings.NewReplacer("T", strings.Replace(kind, "~", "google.protobuf.", 1), "K", key).Replace(
			`optional T a = 1; repeated T b = 2; map<K, T> c = 3; oneof o { T d = 4; string e = 5; } |T f = 6; |repeated group G = 7 { required T g = 1; }
			extensions 9; extend M { optional T x = 9; }`)
		parts := strings.Split(fields, "|")
		all = append(all, first(t, proto3+imports+"message M {"+parts[0]+parts[1]+"}"), first(t, proto2+imports+"message M {"+parts[0]+parts[2]+"}"))
	}
	rapid.Check(t, func(t *rapid.T) {
		for _, m := range all {
			payload := drawPayload(t, m, 4)
			text := decode(t, m, payload)
			again := encode(t, m, text)
			checkEqual(t, m, again, payload)
			equal(t, decode(t, m, again), text) // the library takes -0 for 0

			// What the library prints is read as the library reads it.
			read := dynamicpb.NewMessage(m.descriptor)
			own, err := protojson.MarshalOptions{Resolver: m.types.resolver}.Marshal(libraryRead(t, m, payload))
			if err != nil || strings.Contains(text, `{"@`) || (protojson.UnmarshalOptions{Resolver: m.types.resolver}).Unmarshal(own, read) != nil {
				continue
			}
			want, _ := proto.Marshal(read)
			checkEqual(t, m, encode(t, m, string(own)), want)
		}
	})
}

func TestAMessageThatLooksLikeAnotherSaysWhatItIs(t *testing.T) {
	s := mustParse(t, proto3+`package p; message Paid { int32 order = 1; } message Cancelled { int32 order = 2; } message Sent { int32 parcel = 1; }`)
	text := decode(t, s.own("p.Cancelled"), []byte("\x10\x07"))
	equal(t, text, `{"@type":"p.Cancelled","order":7}`)
	equal(t, string(encode(t, s.own("p.Cancelled"), text)), "\x10\x07")
	_, err := s.own("p.Paid").AppendPayload(nil, []byte(text))
	wantFieldError(t, err, "@type", "p.Cancelled")
	equal(t, decode(t, s.own("p.Paid"), []byte("\x08\x07")), `{"order":7}`)
	equal(t, decode(t, s.own("p.Sent"), []byte("\x08\x07")), `{"parcel":7}`)
	s = mustParse(t, proto3+`message First {} message Paid { int32 order = 1; } message Cancelled { int32 order = 1; } message Named { string order = 1; }`)
	equal(t, decode(t, s.own("Paid"), []byte("\x08\x07")), `{"@type":"Paid","order":7}`)
	equal(t, decode(t, s.own("Named"), []byte("\x0a\x01a")), `{"order":"a"}`)
}

func TestIndexesAreReadAsEachSerializerCounts(t *testing.T) {
	s := mustParse(t, proto3+`message O { map<string, int64> labels = 1; message A { int64 a = 1; } message B { int64 b = 1; }
		message C { string c = 1; int32 n = 2; message In { bool in = 1; } } }`)
	f := func(payload, name, want string, indexes ...int) {
		t.Helper()
		found, err := s.TypeOf(indexes, []byte(payload))
		if err != nil || found.Validate([]byte(payload)) != nil {
			t.Fatalf("%v is refused: %v", indexes, err)
		}
		text, _ := found.AppendJSON(nil, []byte(payload))
		equal(t, found.Name()+string(text), name+want)
		again, _ := found.AppendPayload(nil, text)
		equal(t, string(again), payload)
	}
	f("\x08\x05", "O.A", `{"a":5}`, 0, 0)
	f("\x08\x05", "O.B", `{"b":5,"@or":{"O.A":{"a":5}}}`, 0, 1)
	f("\x08\x05", "O.B", `{"b":5}`, 0, 2)
	f("\x10\x05", "O.C", `{"c":"","n":5}`, 0, 2)
	f("\x0a\x01x", "O.C", `{"c":"x","n":0}`, 0, 3)
	f("\x08\x01", "O.C.In", `{"in":true}`, 0, 2, 0)
	f("\x08\x01", "O.C.In", `{"in":true}`, 0, 3, 0)
	if _, err := s.TypeOf([]int{0, 4}, nil); err == nil {
		t.Error("[0 4] is found")
	}
	// The validator keeps a type for the next record with the same indexes.
	found, _ := s.TypeOf([]int{0, 2}, []byte("\x08\x05"))
	if found.Validate([]byte("\x0a\x01x")) != nil || found.Validate([]byte("\x0d\x00\x00\x00\x00")) == nil {
		t.Error("it must pass the payloads of both messages, and no others")
	}
	// A text that spells its entries out says where they are.
	s = mustParse(t, s.Print(schema.Serialized))
	f("\x08\x05", "O.B", `{"b":5}`, 0, 1)
}
