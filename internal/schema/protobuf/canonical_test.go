package protobuf

import (
	"testing"

	"github.com/chronik/chronik/internal/schema"
)

// finds says whether a look-up of one schema finds another.
func finds(sent, stored *parsed, normalize bool) bool {
	return sent.Print(schema.Canonical) == stored.Print(schema.Canonical) && sent.Matches(stored, normalize)
}

func TestTextsAreFoundByMeaning(t *testing.T) {
	f := func(want bool, a, b string) {
		t.Helper()
		const head = `package p; import "google/protobuf/descriptor.proto"; message R { optional int32 min = 1; repeated R and = 2; }
			extend google.protobuf.FileOptions { optional R rule = 5000; }`
		if x, y := mustParse(t, head+a), mustParse(t, head+b); finds(x, y, false) != want || finds(y, x, false) != want {
			t.Errorf("not %t for\n%s\n%s", want, a, b)
		}
	}
	f(true, `option java_package = "x"; option java_multiple_files = true;`, `option java_multiple_files = true; option java_package = '\x78';`)
	f(true, `import weak "google/type/date.proto"; import "google/type/money.proto";`, `import "google/type/money.proto"; import "google/type/date.proto";`)
	f(true, `option (rule).min = 0x10; option (rule).and = {};`, `option (.p.rule) = { and: [{}], min: 16 };`)
	f(true, `option (other).a = 1; option (other).b = "x"; option (other).b = "y";`, `option (other) = { b: ["x", "y"] a: 1 };`)
	f(true, `message M { optional R r = 2; optional int32 a_b = 1 [default = 010]; }`,
		`message M { optional int32 a_b = 1 [json_name = "aB", default = 8]; optional .p.R r = 2; }`)
	f(true, `message M { reserved 1, 2; reserved "a", "b"; }`, `message M { reserved "b", "a"; reserved 1 to 2; }`)
	f(true, `enum A { X = 0; Y = 2; Z = 1; reserved 5 to max; } enum B { W = 0; }`, `enum B { W = 0; } enum A { X = 0; Z = 1; Y = 2; reserved 5 to 536870911; }`)
	f(true, `message M { map<string, R> m = 1; }`,
		`message M { repeated MEntry m = 1; message MEntry { option map_entry = true; optional string key = 1; optional R value = 2; } }`)
	f(true, `option (confluent.file_meta).tags = "PII";`, `import "confluent/meta.proto"; option (confluent.file_meta) = { tags: ["PII"] };`)

	f(false, `option java_package = "x";`, `option java_package = "y";`)
	f(false, `option (rule).min = 1;`, `option (rule).min = 2;`)
	f(false, `option (rule).min = 1;`, ``)
	f(false, `option (rule) = { and [{ min: 1 }, {}] };`, `option (rule) = { and [{}, { min: 1 }] };`)
	f(false, `option (other) = 1;`, `option (other) = 2;`)
	f(false, `option (confluent.file_meta).tags = "PII";`, ``)
	f(false, `message A {} message B {}`, `message B {} message A {}`)
	f(false, `message M { optional int32 a = 1; }`, `message M { optional int64 a = 1; }`)
	f(false, `message M { optional int32 a = 1; }`, `message M { optional int32 a = 1 [json_name = "b"]; }`)
	f(false, `message M { reserved 1, 3; }`, `message M { reserved 1 to 3; }`)
	f(false, `enum E { A = 1; B = 2; }`, `enum E { B = 2; A = 1; }`)
}

func TestADescriptorFindsTheTextThatAnotherRegistryMadeOfIt(t *testing.T) {
	const head = proto3 + `import "google/protobuf/descriptor.proto"; extend google.protobuf.FieldOptions { int32 min = 5000; }`
	descriptor := func(text string) *parsed { return mustParse(t, mustParse(t, head+text).Print(schema.Serialized)) }
	sent := descriptor(`message M { optional M m = 1 [(min) = 1, lazy = true]; }`)
	for stored, want := range map[string]bool{
		`message M { optional .M m = 1 [json_name = "m"]; }`:                  true,
		`option php_generic_services = true; message M { optional M m = 1; }`: true,
		`message M { optional M m = 1 [(min) = 1]; }`:                         true,
		`message M { optional M m = 1 [(min) = 2]; }`:                         false,
		`message M { M m = 1; }`:                                              false,
	} {
		if finds(sent, mustParse(t, head+stored), false) != want {
			t.Errorf("not %t for %s", want, stored)
		}
	}

	// A new version that uses an option once more, or for the first time, is not the old one.
	const meta, tagged = `import "confluent/meta.proto";`, `message M { int32 a = 1 [(confluent.field_meta).tags = "PII"]; int32 b = 2; }`
	for stored, want := range map[string]bool{
		meta + `message M { int32 a = 1; int32 b = 2; }`: true,
		`message M { int32 a = 1; int32 b = 2; }`:        false,
	} {
		if finds(descriptor(meta+tagged), mustParse(t, head+stored), false) != want {
			t.Errorf("not %t for %s", want, stored)
		}
	}
	if finds(descriptor(`message M { int32 a = 1 [(min) = 1]; int32 b = 2 [(min) = 1]; }`), descriptor(`message M { int32 a = 1 [(min) = 1]; int32 b = 2; }`), false) {
		t.Error("the new option is lost")
	}

	const rule = `message R { int32 a = 1; int32 b = 2 [retention = RETENTION_SOURCE]; } extend google.protobuf.FileOptions { R r = 5000; }`
	if !finds(descriptor(rule+`option (r).a = 1;`), mustParse(t, head+rule+`option (r) = { a: 1, b: 2 };`), false) {
		t.Error("protoc leaves b out")
	}
}

func TestHasField(t *testing.T) {
	s := mustParse(t, proto3+`message A { oneof o { int32 a = 1; } } message B { int32 b = 1; }`)
	if !s.HasField("a") || s.HasField("b") || mustParse(t, proto3).HasField("a") {
		t.Error("only the first message counts")
	}
}
