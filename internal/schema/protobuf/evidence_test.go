package protobuf

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	bankText = proto3 + `message Event { map<string, string> labels = 1; message Deposit { string account = 1; int64 cents = 2; }
		message Withdrawal { string account = 1; int64 cents = 2; string atm = 3; } }`
	shopText = proto3 + `import "google/protobuf/timestamp.proto"; message Order { map<string, string> tags = 1;
		message Line { map<int32, string> attrs = 1; message Part { string code = 1; int32 n = 2; } string sku = 2; Part part = 3; }
		map<string, Line> by_sku = 2; message Note { string text = 1; string who = 2; } enum K { A = 0; B = 1; }
		message Pay { int64 cents = 1; optional string cur = 2; K k = 3; google.protobuf.Timestamp at = 4; }
		map<string, int64> last = 3; message Same { string author = 1; string body = 2; } repeated Line lines = 4; }`
)

// The first indexes and the payloads are those that Python's serializer has written.
func TestRecordsAreShownRightlyHoweverTheyCount(t *testing.T) {
	f := func(text, payload, want string, indexes ...int) {
		t.Helper()
		s := mustParse(t, mustParse(t, text).stored)
		name, _, _ := strings.Cut(want, "{")
		equal(t, shown(s, payload, indexes...), want)
		asText, _, _ := strings.Cut(shown(s, payload, s.own(protoreflect.FullName(name)).Indexes()...), "{")
		equal(t, asText, name)
	}
	f(bankText, "\x0a\x03dep\x10\x05",
		`Event.Deposit{"@type":"Event.Deposit","account":"dep","cents":5,"@or":{"Event.Withdrawal":{"account":"dep","cents":5,"atm":""}}}`, 0, 1)
	f(bankText, "\x0a\x02wd\x10\x07\x1a\x01x", `Event.Withdrawal{"account":"wd","cents":7,"atm":"x"}`, 0, 2)
	f(shopText, "\x0a\x05\x08\x01\x12\x01z\x12\x01s",
		`Order.Line{"attrs":{"1":"z"},"sku":"s","@or":{"Order.Note":{"text":"\b\u0001\u0012\u0001z","who":"s"}}}`, 0, 1)
	f(shopText, "\x0a\x01c\x10\x02", `Order.Line.Part{"code":"c","n":2}`, 0, 1, 1)
	f(shopText, "\x08\x05\x12\x00\x18\x01", `Order.Pay{"cents":5,"cur":"","k":"B"}`, 0, 4)
	f(shopText, "\x0a\x02au\x12\x02bo", `Order.Same{"author":"au","body":"bo"}`, 0, 6)
}

func TestEvidenceCountsForEitherMessage(t *testing.T) {
	first := func(a, b, payload string) string {
		s := mustParse(t, proto3+`enum E { X = 0; Y = 1; } message N { int32 n = 1; } message M { int32 m = 2; }
			message O { map<string, string> m = 1; message A { `+a+` } message B { `+b+` } }`)
		name, value, _ := strings.Cut(shown(s, payload, 2, 1), "{")
		if !strings.Contains(value, "@or") {
			t.Errorf("%s and %s: a reading is missing", a, b)
		}
		return name
	}
	f := func(likely, unlikely, payload string) {
		t.Helper()
		equal(t, first(likely, unlikely, payload)+first(unlikely, likely, payload), "O.AO.B")
	}
	tie := func(a, b, payload string) {
		t.Helper()
		equal(t, first(a, b, payload)+first(b, a, payload), "O.BO.B")
	}
	f("N a = 1; int32 more = 2;", "string b = 1;", "\x0a\x02\x08\x01")
	f("N a = 1;", "M b = 1;", "\x0a\x02\x08\x01")
	f("int32 a = 1;", "E b = 1;", "\x08\x02")
	f("int32 a = 1;", "bool b = 1;", "\x08\x02")
	f("int64 a = 1;", "int32 b = 1;", "\x08\x80\x80\x80\x80\x10")
	f("int64 a = 1;", "uint32 b = 1;", "\x08\x80\x80\x80\x80\x10")
	f("optional int32 a = 1;", "int32 b = 1;", "\x08\x00")
	f("repeated string a = 1;", "string b = 1;", "\x0a\x01x\x0a\x01y")
	f("int32 a = 1;", "int32 b = 1; optional int32 more = 2;", "\x08\x01")
	tie("bytes a = 1;", "string b = 1;", "\x0a\x06ö\tb\r\n")
	tie("int32 a = 1;", "E b = 1;", "\x08\x01")
	tie("int64 a = 1;", "int32 b = 1;", "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01")
	tie("oneof o { int32 a = 1; int32 other = 2; }", "int32 b = 1;", "\x08\x01")
	tie("map<int32, int32> a = 1;", "bytes b = 1;", "\x0a\x04\x08\x00\x10\x00")
}

func TestASubjectsNameOutweighsLackingFields(t *testing.T) {
	payload := []byte("\x10\x05")
	found, _ := mustParse(t, bankText).TypeOf([]int{0, 1}, payload)
	several, _ := found.(readings)
	equal(t, several.Preferring([]string{"Event.Withdrawal"}, payload).Name(), "Event.Withdrawal")
	equal(t, several.Preferring([]string{"Event.Withdrawal", "Event.Deposit"}, payload).Name(), "Event.Deposit")
}

func TestMessagesBesideMapsAreNamed(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		equal(t, strings.Join(BesideMaps(text), " "), want)
	}
	f(shopText, "Order.Line Order.Note Order.Pay Order.Same Order.Line.Part")
	f(proto3+`package p; import "other.proto"; message O { map<string, Other> m = 1; message A {} }`, "p.O.A")
	f(proto3+`message O { message A {} message B {} map<string, A> m = 1; }`, "O.A O.B")
	f(proto3+`message O { message A {} map<string, A> m = 1; }`, "")
	f(proto3+`message O { map<string, A> m = 1; enum E { X = 0; } } message A { message B {} message C {} }`, "")
	f(mustParse(t, nestedDescriptor).stored, "")
	f(nestedDescriptor, "")
	f("message {", "")
}
