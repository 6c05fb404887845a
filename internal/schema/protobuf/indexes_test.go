package protobuf

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema"
)

// nestedDescriptor is what confluent-kafka 2.16.2 for Python has sent for nestedText.
const (
	nestedText = proto2 + `message O {
		map<string, int32> m = 1; enum E { X = 0; } message A { optional int32 a = 1; }
		optional group G = 2 { optional int32 g = 3; message H { optional int32 h = 1; } }
		map<int32, E> n = 4; message B { optional int32 b = 1; }
		message C { optional string c = 1; map<int32, A> k = 2; message D { optional bool d = 1; } } }`
	nestedDescriptor = "CgdvLnByb3RvIs4CCgFPEhQKAW0YASADKAsyCS5PLk1FbnRyeRIPCgFnGAIgASgKMgQuTy5HEhQKAW4YBCADKAsyCS5PLk5FbnRyeRooCgZNRW50cnkSCwoDa2V5" +
		"GAEgASgJEg0KBXZhbHVlGAIgASgFOgI4ARoOCgFBEgkKAWEYASABKAUaHgoBRxIJCgFnGAMgASgFGg4KAUgSCQoBaBgBIAEoBRouCgZORW50cnkSCwoDa2V5GAEg" +
		"ASgFEhMKBXZhbHVlGAIgASgOMgQuTy5FOgI4ARoOCgFCEgkKAWIYASABKAUaZgoBQxIJCgFjGAEgASgJEhYKAWsYAiADKAsyCy5PLkMuS0VudHJ5Gi4KBktFbnRy" +
		"eRILCgNrZXkYASABKAUSEwoFdmFsdWUYAiABKAsyBC5PLkE6AjgBGg4KAUQSCQoBZBgBIAEoCCIKCgFFEgUKAVgQAA=="
)

// shown returns the name and the JSON of a record, or else why it is refused.
func shown(s *parsed, payload string, indexes ...int) string {
	found, err := s.TypeOf(indexes, []byte(payload))
	if err == nil {
		err = found.Validate([]byte(payload))
	}
	if err != nil {
		return err.Error()
	}
	text, _ := found.AppendJSON(nil, []byte(payload))
	return found.Name() + string(text)
}

// The indexes and the payloads are those that Python's serializer has written.
func TestPythonsRecordsAreShownWithEachStoredForm(t *testing.T) {
	text, descriptor := mustParse(t, nestedText), mustParse(t, nestedDescriptor)
	f := func(payload, want, withText string, indexes ...int) {
		t.Helper()
		equal(t, shown(mustParse(t, descriptor.stored), payload, indexes...), want)
		for _, stored := range []string{text.stored, text.normalized, descriptor.normalized} {
			if withText == "" {
				withText = want
			}
			equal(t, shown(mustParse(t, stored), payload, indexes...), withText)
		}
	}
	f("\x08\x05", `O.A{"a":5}`, `O.B{"b":5,"@or":{"O.A":{"a":5}}}`, 0, 1)
	f("\x18\x05", `O.G{"g":5}`, "", 0, 2)
	f("\x08\x05", `O.G.H{"h":5}`, `O.G.H{"h":5,"@or":{"O.C.D":{"d":true}}}`, 0, 2, 0)
	f("\x08\x05", `O.B{"b":5}`, "", 0, 4)
	f("\x0a\x01x", `O.C{"c":"x","k":{}}`, "", 0, 5)
	f("\x08\x01", `O.C.D{"d":true}`, "", 0, 5, 1)
}

func TestADescriptorAndItsTextFindEachOther(t *testing.T) {
	text, descriptor := mustParse(t, nestedText), mustParse(t, nestedDescriptor)
	printed := mustParse(t, descriptor.stored) // as Java sends it
	for _, normalize := range []bool{false, true} {
		for i, pair := range [][2]*parsed{{descriptor, text}, {printed, text}, {text, printed}} {
			if !finds(pair[0], pair[1], normalize) {
				t.Errorf("pair %d is not found, normalize %t", i, normalize)
			}
		}
	}
	// This text says that the entries come last, so the producer's indexes would be misread.
	if finds(descriptor, mustParse(t, text.Print(schema.Serialized)), false) {
		t.Error("a text with its entries in other places is found")
	}
	got := []bool{
		descriptor.CountsAs(printed, false), descriptor.CountsAs(printed, true), printed.CountsAs(text, true),
		descriptor.CountsAs(text, false), text.CountsAs(printed, false), printed.CountsAs(printed, true),
	}
	if !slices.Equal(got, []bool{true, true, true, false, false, false}) {
		t.Error(got)
	}
}

// Java's serializer counts no entries if it normalizes, though the text that it has found may spell them out.
func TestIndexesThatContradictTheTextNeedAPayloadThatFitsExactly(t *testing.T) {
	s := mustParse(t, proto3+`message O { repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; }
		message A { int32 a = 1; } message B { int32 b = 1; int32 n = 2; } message C { string c = 1; } }`)
	equal(t, shown(s, "\x08\x05", 0, 0), `O.A{"a":5}`)
	equal(t, shown(s, "\x08\x05", 0, 1), `O.A{"a":5}`)
	equal(t, shown(s, "\x10\x05", 0, 1), `O.B{"b":0,"n":5,"@or":{"O.A":{"a":0,"@unknown":"EAU="}}}`)
	equal(t, shown(s, "\x0a\x01x", 0, 2), `O.C{"c":"x"}`)
	equal(t, shown(s, "\x12\x01x", 0, 2), `field "n": it has wire type 2, but int32 has wire type 0`)
}

func TestEachMessageAmongManyMapsPasses(t *testing.T) {
	var text strings.Builder
	for i := 1; i <= 40; i++ {
		fmt.Fprintf(&text, "map<int32, int32> m%d = %[1]d; message M%[1]d { int32 f%[1]d = %[1]d; } ", i)
	}
	s := mustParse(t, proto3+"message O { "+text.String()+"}")
	for i := 1; i <= 40; i++ {
		value := fmt.Sprintf(`{"f%d":1}`, i)
		m, _ := s.TypeNamed(fmt.Sprint("M", i))
		payload, _ := m.AppendPayload(nil, []byte(value))
		equal(t, shown(s, string(payload), 0, 2*i-1), m.Name()+value)
	}
}
