package serde

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// registry answers by path, and counts its requests.
type registry struct {
	answers  map[string]rest.Schema
	subjects []string // of any id
	down     bool
	requests int
}

func (r *registry) do(_ context.Context, request rest.Request) (rest.Response, error) {
	r.requests++
	path, _, _ := strings.Cut(request.Target, "?")
	var answer any
	answer, found := r.answers[path]
	if strings.HasSuffix(path, "/subjects") {
		answer, found = r.subjects, r.subjects != nil
	}
	switch {
	case r.down:
		return rest.Response{}, errors.New("connection refused")
	case !found:
		return rest.Response{Status: 404, Body: []byte(`{"error_code":40403,"message":"Schema not found"}`)}, nil
	}
	body, err := json.Marshal(answer)
	return rest.Response{Status: 200, Body: body}, err
}

const guid = "000102030405060708090a0b0c0d0e0f"

func newRegistry() *registry {
	price := func(first, second string) rest.Schema {
		return rest.Schema{Text: fmt.Sprintf(`{"type":"record","name":"P","fields":[{"name":%q,"type":"long"},{"name":%q,"type":"long"}]}`,
			first, second)}
	}
	nested := rest.Schema{ID: 3, Type: schema.Protobuf, Text: `syntax = "proto3"; message A { int32 a = 1; } message B { message C { int32 c = 1; } }`}
	return &registry{answers: map[string]rest.Schema{
		"/schemas/ids/1": price("net", "tax"), "/schemas/ids/2": price("tax", "net"),
		"/schemas/ids/3": nested, "/subjects/t-value/versions/latest": nested,
		"/schemas/guids/00010203-0405-0607-0809-0a0b0c0d0e0f": nested,
		"/schemas/ids/4":              {Subject: ":.eu:t-value", Text: `{"type":"array","items":"P"}`, References: []rest.Reference{{Name: "P", Subject: "p", Version: 1}}},
		"/subjects/:.eu:p/versions/1": price("net", "tax"),
		"/schemas/ids/5":              {Text: `"Q"`, References: []rest.Reference{{Name: "Q", Subject: "loop", Version: 1}}},
		"/subjects/loop/versions/1":   {Text: `"Q"`, References: []rest.Reference{{Name: "Q", Subject: "loop", Version: 1}}},
	}}
}

func field(t *testing.T, data, header string) Field {
	f := Field{Topic: "t"}
	var err error
	f.Data, err = hex.DecodeString(data)
	require.NoError(t, err)
	if header != "" {
		f.Header, err = hex.DecodeString(header)
		require.NoError(t, err)
	}
	return f
}

func TestEachRecordIsDecodedByItsOwnSchema(t *testing.T) {
	r := New(newRegistry().do)
	for _, c := range []struct{ data, header, want string }{
		{"0000000001c80126", "", `{"net":100,"tax":19}`},
		{"000000000226c801", "", `{"tax":19,"net":100}`},
		{"c80126", "0000000001", `{"net":100,"tax":19}`},
		{"0000000003000807", "", `{"a":7}`},
		{"00000000030402000807", "", `{"c":7}`},
		{"0807", "01" + guid + "040200", `{"c":7}`},
		{"000000000402c8012600", "", `[{"net":100,"tax":19}]`},
		{"7b7d", "", ErrNoID.Error()},
		{"0000000000000007", "", ErrNoID.Error()},
		{"00", "07", "holds no schema id"},
		{"0000000009", "", "schema 9: Schema not found"},
		{"0000000001c801", "", `does not fit schema 1: field "tax"`},
		{"0000000003ff", "", errIndexes.Error()},
		{"00000000030210", "", "does not fit schema 3"},
		{"0000000005", "", "schema 5: "},
	} {
		d, err := r.Decode(t.Context(), nil, field(t, c.data, c.header))
		if err == nil && string(d.JSON) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with header %q: %s, %v; want %s", c.data, c.header, d.JSON, err, c.want)
		}
	}
}

// The record is Python's of Paid. Java's serializer may write the same bytes for Refunded.
func TestTheSubjectsOfASchemaSayWhichMessageIsLikelier(t *testing.T) {
	const (
		text     = `syntax = "proto3"; message Order { map<string, string> tags = 1; message Paid { int64 paid = 1; } message Refunded { int64 refunded = 1; } }`
		paid     = `Order.Paid{"paid":5,"@or":{"Order.Refunded":{"refunded":5}}}`
		refunded = `Order.Refunded{"refunded":5,"@or":{"Order.Paid":{"paid":5}}}`
	)
	synctest.Test(t, func(t *testing.T) {
		registry := &registry{answers: map[string]rest.Schema{"/schemas/ids/1": {Type: schema.Protobuf, Text: text}}}
		r := New(registry.do)
		f := func(want string, subjects ...string) {
			t.Helper()
			time.Sleep(keepNames)
			registry.subjects, registry.requests = subjects, 0
			for range 3 {
				d, err := r.Decode(t.Context(), nil, field(t, "00000000010400020805", ""))
				if got := d.Message + string(d.JSON); err != nil || got != want || registry.requests > 2 {
					t.Errorf("%q: %s, %v, %d requests", subjects, got, err, registry.requests)
				}
			}
		}
		f(paid, "Order.Paid")
		f(refunded, "Order.Paid", "t-value")
		f(refunded, "Order.Paid", "Order.Refunded")
		f(paid, "other-value", ":.eu:t-Order.Paid")
		f(paid) // the request fails
	})
}

func TestACopyOfARecordThatFitsSeveralMessagesKeepsItsBytes(t *testing.T) {
	const messages = `message Deposit { int64 cents = 1; } message Withdrawal { int64 cents = 1; string atm = 2; } }`
	r := New((&registry{answers: map[string]rest.Schema{
		"/schemas/ids/1": {ID: 1, Type: schema.Protobuf, Text: `syntax = "proto3"; message E { map<string, string> labels = 1; ` + messages},
		"/schemas/ids/2": {ID: 2, Type: schema.Protobuf, Text: `syntax = "proto3"; message E { ` + messages},
	}}).do)
	f := func(record, message string, id int32, want string) {
		t.Helper()
		d, err := r.Decode(t.Context(), nil, field(t, record, ""))
		require.NoError(t, err)
		for _, named := range []string{"", d.Message} {
			e, err := r.Encoder(t.Context(), Choice{ID: id, Message: named})
			require.NoError(t, err)
			if named == "" && !strings.Contains(string(d.JSON), "@type") {
				continue
			}
			if got, err := e.Append(nil, d.JSON); err != nil || d.Message != message || hex.EncodeToString(got) != want {
				t.Errorf("%s%s: %x, %v; want %s", d.Message, d.JSON, got, err, want)
			}
		}
	}
	// This is Python's Deposit, and chronik's Withdrawal without an atm.
	f("00000000010400020805", "E.Deposit", 1, "00000000010400020805")
	f("00000000010400020805", "E.Deposit", 2, "00000000020400000805")
	f("00000000010400020805120178", "E.Withdrawal", 1, "00000000010400020805120178")
	f("00000000010400000805", "E.Deposit", 1, "00000000010400000805")
}

func TestAnEncoderWritesTheIDAndTheIndexes(t *testing.T) {
	r := New(newRegistry().do)
	for _, c := range []struct {
		Choice
		json, want string
	}{
		{Choice{ID: 2}, `{"net":100,"tax":19}`, "000000000226c801"},
		{Choice{Subject: "t-value"}, `{"a":7}`, "0000000003000807"},
		{Choice{Subject: "t-value"}, `{"c":7,"@type":"B.C"}`, "00000000030402000807"},
		{Choice{Subject: "t-value", Message: "B.C"}, `{"c":7}`, "00000000030402000807"},
	} {
		e, err := r.Encoder(t.Context(), c.Choice)
		require.NoError(t, err)
		if got, err := e.Append(nil, []byte(c.json)); err != nil || hex.EncodeToString(got) != c.want {
			t.Errorf("%+v: %x, %v; want %s", c.Choice, got, err, c.want)
		}
	}
}

func TestTextWithoutQuotesIsAStringOnlyIfNothingElseMayBeMeant(t *testing.T) {
	f := func(avro, text, want string) {
		t.Helper()
		r := New((&registry{answers: map[string]rest.Schema{"/schemas/ids/1": {Text: avro}}}).do)
		e, err := r.Encoder(t.Context(), Choice{ID: 1})
		require.NoError(t, err)
		var d Decoded
		data, err := e.AppendText(nil, []byte(text))
		if err == nil {
			d, err = r.Decode(t.Context(), nil, Field{Data: data})
		}
		if err == nil && string(d.JSON) != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s as %s: %s, %v; want %s", text, avro, d.JSON, err, want)
		}
	}
	for _, text := range []string{"customer-42", "007", "12,50", "42", "true", " Zoë <a>"} {
		f(`["null","string"]`, text, `"`+text+`"`)
	}
	for _, text := range []string{"007", "12,50", "+7", "1 000", "€ 5", "0x1f", "99999999999", "1.5", "True", "NULL"} {
		f(`["null","int","boolean","string"]`, text, "is ambiguous")
	}
	f(`["string","boolean"]`, "true", "true")
	f(`["int","string"]`, "2026-01-01", `"2026-01-01"`)
	f(`{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}`, "12,50", "write a number")
	f(`"int"`, "99999999999", "32 bits")
	f(`"string"`, "", "it is empty")
	f(`"string"`, "null", "found null")
	f(`"string"`, `{"a":`, "not JSON")
	f(`"string"`, "Zo\xeb", "UTF-8")
	f(`"bytes"`, "Zoë", "UTF-8")
}

func TestFailuresCauseFewRequestsAndPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := newRegistry()
		r := New(registry.do)
		decode := func(data string) error {
			_, err := r.Decode(t.Context(), nil, field(t, data, ""))
			return err
		}
		require.NoError(t, decode("0000000001c80126"))
		for id := range 1000 {
			_ = decode(fmt.Sprintf("00%08x", 100+id))
		}
		if registry.requests != 1+unknownMax {
			t.Errorf("1000 unknown ids have caused %d requests", registry.requests-1)
		}
		time.Sleep(keepFound)
		registry.down, registry.requests = true, 0
		require.NoError(t, decode("0000000001c80126")) // known from before
		for range 1000 {
			if decode("000000000226c801") == nil {
				t.Fatal("decoded without the schema")
			}
		}
		if registry.requests != 2 {
			t.Errorf("a registry that is down got %d requests", registry.requests)
		}
		time.Sleep(keepFailed)
		registry.down = false
		require.NoError(t, decode("000000000226c801"))
	})
}

func TestACacheKeepsToItsWeight(t *testing.T) {
	var c Cache[int, int]
	for i := range 100 {
		c.Put(i%50, i, CacheWeightMax/10)
		if v, _ := c.Get(i % 50); v != i || len(c.entries) > 10 || c.weight != len(c.entries)*(CacheWeightMax/10+entryWeight) {
			t.Fatalf("after %d: value %d, %d entries, weight %d", i, v, len(c.entries), c.weight)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x03\x04\x02\x00\x08\x07"), []byte(nil))
	f.Add([]byte("\x08\x07"), []byte("\x00\x00\x00\x00\x03\x00"))
	r := New(newRegistry().do)
	f.Fuzz(func(t *testing.T, data, header []byte) {
		if len(header) == 0 {
			header = nil
		}
		if d, err := r.Decode(t.Context(), nil, Field{Topic: "t", Data: data, Header: header}); err == nil && !json.Valid(d.JSON) {
			t.Errorf("not JSON: %q", d.JSON)
		}
	})
}
