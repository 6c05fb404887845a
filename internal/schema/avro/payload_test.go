package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
	"github.com/chronik/chronik/internal/testkit/require"
)

const order = `{"type":"record","name":"Order","namespace":"shop","fields":[
	{"name":"id","type":{"type":"fixed","name":"ID","size":16,"logicalType":"uuid"}},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
	{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]},"default":"NEW"},
	{"name":"customer","type":{"type":"record","name":"Customer","fields":[
		{"name":"name","type":"string"},{"name":"email","type":["null","string"],"default":null},{"name":"vip","type":"boolean"}]}},
	{"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":[
		{"name":"sku","type":"string"},{"name":"count","type":"int"},{"name":"weight","type":"double"},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}}},
	{"name":"tags","type":{"type":"map","values":"string"},"default":{}},
	{"name":"replaces","type":["null","Order"],"default":null}]}`

const anOrder = `{"id":"095d71cf-1255-6b9d-5e33-0ad575b3df5d","at":"2026-01-02T03:04:05.678Z","state":"PAID",` +
	`"customer":{"name":"Zoë Example","email":"zoe@example.com","vip":true},"lines":[` +
	`{"sku":"A-1000","count":2,"weight":0.25,"price":19.90},{"sku":"B-2000","count":100,"weight":12,"price":-0.05}],` +
	`"tags":{"channel":"web"},"replaces":null}`

const (
	paid      = `{"type":"record","name":"n.Paid","fields":[{"name":"order","type":"long"}]}`
	cancelled = `{"type":"record","name":"n.Cancelled","fields":[{"name":"order","type":"long"}]}`
	duration  = `{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`
)

func mustEncode(t testing.TB, s *parsed, value string) []byte {
	t.Helper()
	payload, err := s.AppendPayload(nil, []byte(value))
	require.NoError(t, err)
	return payload
}

func logicalType(underlying, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q,"name":"F","size":2,"precision":4,"scale":2}`, underlying, name)
}

func TestPayloadsAndTheirJSON(t *testing.T) {
	a, b := `{"type":"record","name":"n.A","fields":[{"name":"x","type":"int"},{"name":"y","type":"int","default":1}]}`,
		`{"type":"record","name":"B","fields":[{"name":"x","type":"int"}]}`
	// Each value gives the payload, which gives the first value.
	for _, c := range []struct {
		text, payload string
		values        []string
	}{
		{`"null"`, "", []string{`null`}},
		{`"int"`, "d00f", []string{`1000`, `1e3`, `1000.0`}},
		{`"long"`, "ffffffffffffffffff01", []string{`-9223372036854775808`}},
		{`"float"`, "cdcccc3d", []string{`0.1`}},
		{`"double"`, "000000000000f0ff", []string{`"-Infinity"`}},
		{`"double"`, "000000000000f87f", []string{`"NaN"`}},
		{`"double"`, "000000000000e043", []string{`9223372036854776000`, `9223372036854775808`}},
		{`"float"`, "0000804b", []string{`16777216`, `16777216.4`, `1.6777217e7`}},
		{`"string"`, "0eefbfbdf09f9880", []string{"\"\ufffd😀\"", `"\uFFFD\ud83d\ude00"`}},
		{`"bytes"`, "00ff22", []string{`"\u0000ÿ\""`}},
		{`"bytes"`, "", []string{`""`}},
		{`["bytes"]`, "000261", []string{`"a"`}},
		{`["int","long"]`, "0002", []string{`1`, `{"int":1}`}},
		{`["int","long"]`, "0202", []string{`{"long":1}`}},
		{`["int","long"]`, "028080808010", []string{`2147483648`}},
		{`["int","double"]`, "02" + "000000000000f03f", []string{`{"double":1}`, `1.0`}},
		{`["int","double"]`, "02" + "0000000000000080", []string{`-0`}},
		{`["string","bytes"]`, "020261", []string{`{"bytes":"a"}`}},
		{`["float","string"]`, "02064e614e", []string{`{"string":"NaN"}`}},
		{`["string",{"type":"map","values":"string"}]`, "02020c737472696e67026100", []string{`{"map":{"string":"a"}}`}},
		{"[" + paid + "," + cancelled + "]", "000e", []string{`{"n.Paid":{"order":7}}`}},
		{"[" + paid + "," + cancelled + "]", "020e", []string{`{"n.Cancelled":{"order":7}}`}},
		{"[" + paid + `,{"type":"map","values":"long"}]`, "000e", []string{`{"order":7}`}},
		{"[" + paid + `,{"type":"map","values":"long"}]`, "02020a6f726465720e00", []string{`{"map":{"order":7}}`}},
		{record(`{"name":"a","type":["int","float"],"default":1.0}`), "020000803f", []string{`{"a":{"float":1}}`, `{}`}},
		{record(`{"name":"a","type":` + paid + `,"default":{"order":1,"other":1}}`), "02", []string{`{"a":{"order":1}}`, `{}`}},
		{`{"type":"map","values":"boolean"}`, "0402620102610000", []string{`{"b":true,"a":false}`}},
		{`["null","string"]`, "020261", []string{`"a"`, `{"string":"a"}`}},
		{`["float","double"]`, "02" + "5f633937dd9abf3f", []string{`0.123456789`, `0.1234567890`, `0.12345678900000000000001`}},
		{`["double","long"]`, "028280808080808020", []string{`9007199254740993`, `9007199254740993.0`}},
		{`["null",{"type":"map","values":"int"}]`, "0202066d61700200", []string{`{"map":1}`, `{"map":{"map":1}}`}},
		{"[" + a + "," + b + "]", "0204", []string{`{"x":2}`, `{"B":{"x":2}}`}},
		{"[" + a + "," + b + "]", "000402", []string{`{"x":2,"y":1}`, `{"n.A":{"x":2}}`}},
		{record(`{"name":"a","type":["null","int"],"default":3}`), "0206", []string{`{"a":3}`, `{}`}},
		{logicalType("int", "date"), "01", []string{`"1969-12-31"`, `-1`}},
		{logicalType("int", "date"), "feffffff0f", []string{`2147483647`}},
		{logicalType("int", "time-millis"), "b817", []string{`"00:00:01.500"`, `"00:00:01.5"`}},
		{logicalType("int", "date"), "80dac409", []string{`{"unchecked":10000000}`}},
		{logicalType("long", "timestamp-millis"), "feffffffffffffffff01", []string{`9223372036854775807`}},
		{logicalType("long", "time-micros"), "01", []string{`{"unchecked":-1}`}},
		{logicalType("long", "timestamp-micros"), "01", []string{`"1969-12-31T23:59:59.999999Z"`, `"1970-01-01T00:59:59.999999+01:00"`}},
		{logicalType("long", "timestamp-nanos"), "ffffffffffffffffff01", []string{`"1677-09-21T00:12:43.145224192Z"`}},
		{logicalType("long", "local-timestamp-millis"), "00", []string{`"1970-01-01T00:00:00.000"`, `"1970-01-01T00:00:00"`}},
		{"[" + logicalType("long", "timestamp-micros") + "," + logicalType("int", "date") + "]", "02feffffff0f", []string{`2147483647`}},
		{logicalType("long", "date"), "02", []string{`1`}},
		{logicalType("bytes", "decimal"), "80", []string{`-1.28`, `-128e-2`, `"\u0080"`}},
		{`["null",` + logicalType("bytes", "decimal") + `]`, "020404e2", []string{`12.50`, `{"bytes":"\u0004â"}`, `{"bytes":12.5}`}},
		{`["null",` + logicalType("bytes", "decimal") + `]`, "02042710", []string{`{"unchecked":100.00}`}},
		{logicalType("bytes", "decimal"), "30", []string{`0.48`, `{"unchecked":"0"}`}},
		{logicalType("bytes", "decimal"), "", []string{`{"unchecked":""}`}},
		{logicalType("bytes", "big-decimal"), "0404e204", []string{`12.50`, `1250e-2`}},
		{logicalType("bytes", "big-decimal"), "02ff05", []string{`-1e3`, `-1E+3`}},
		{logicalType("string", "uuid"), "0278", []string{`{"unchecked":"x"}`}},
		{duration, "010000000200000003000000", []string{`"\u0001\u0000\u0000\u0000\u0002\u0000\u0000\u0000\u0003\u0000\u0000\u0000"`}},
		{logicalType("bytes", "decimal"), "0080", []string{`1.28`}},
		{logicalType("fixed", "decimal"), "fffb", []string{`-0.05`, `-0.0500`}},
	} {
		s := mustParse(t, c.text)
		for _, value := range c.values {
			if got := hex.EncodeToString(mustEncode(t, s, value)); got != c.payload {
				t.Errorf("%s as %s: got %s, want %s", value, c.text, got, c.payload)
			}
		}
		payload, _ := hex.DecodeString(c.payload)
		require.NoError(t, s.Validate(payload))
		if got, err := s.AppendJSON([]byte("x"), payload); err != nil || string(got) != "x"+c.values[0] {
			t.Errorf("%s as %s: got %s, %v", c.payload, c.text, got, err)
		}
	}
}

func TestValuesThatDoNotFitNameTheField(t *testing.T) {
	s := mustParse(t, order)
	for _, c := range []struct{ old, with, want string }{
		{`"count":100`, `"count":1.5`, `field "lines[1].count": 1.5 is no integer of 32 bits`},
		{`"count":100`, `"count":1e99999999999`, `no integer`},
		{`"count":100,`, ``, `field "lines[1].count": it is missing`},
		{`"vip"`, `"vap"`, `field "customer.vap": record shop.Customer has no such field`},
		{`"zoe@example.com"`, `5`, `field "customer.email": expected union [null, string], found 5`},
		{`"zoe@example.com"`, `{"string":5}`, `field "customer.email": expected string, found 5`},
		{`"web"`, `[]`, `field "tags[channel]": expected string, found an array`},
		{`"PAID"`, `"LOST"`, `none of the symbols [NEW, PAID]`},
		{`19.90`, `19.901`, `does not fit a decimal of 9 digits, 2 of them`},
		{`19.90`, `"19.90"`, `without quotes`},
		{`.678Z`, `.6789Z`, `beyond the precision`},
		{`.678Z`, ``, `write it like "1970-01-01T00:00:00.000Z"`},
		{`095d`, `€`, `is no uuid`},
		{`"vip":true`, `"vip":true,"vip":false`, `field "customer.vip": it is given twice`},
		{`"web"`, `"web","channel":"shop"`, `field "tags[channel]": it is given twice`},
		{`"channel"`, `"\udc00"`, `half of a surrogate pair`},
		{`"replaces":null`, `"replaces":{}`, `field "replaces.id": it is missing`},
		{`null}`, `null`, `not JSON`},
	} {
		_, err := s.AppendPayload(nil, []byte(strings.Replace(anOrder, c.old, c.with, 1)))
		wantError(t, c.with, err, c.want)
	}
	_, err := mustParse(t, record(`{"name":"a","type":"string","default":null}`)).AppendPayload(nil, []byte(`{}`))
	wantError(t, "an invalid default", err, "the schema's default for it is invalid")
}

func TestValuesThatWouldBeMisreadAreRefused(t *testing.T) {
	const amounts = `"12,50"|"+12.50"|" 12.50"|"$12.50"|"n/a"|"12.50"|"1"|""|"1\n"|"12 €"|"£1"`
	decimal := `{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}`
	for _, c := range []struct{ typ, values, want string }{
		{decimal, amounts, "is no decimal"},
		{`["null",` + decimal + `]`, amounts + `|{"bytes":"12,50"}`, "is no decimal"},
		{logicalType("fixed", "decimal"), amounts + `|"12"|"\u007f\u0000"`, "is no decimal"},
		{logicalType("bytes", "big-decimal"), amounts + `|"\u0001"`, "is no big-decimal"},
		{`{"type":"bytes","logicalType":"decimal","precision":2000}`, amounts, "is text"},
		{logicalType("bytes", "decimal"), `100|0.001|1e2|1e-99999999999999999999`, "does not fit a decimal of 4 digits"},
		{logicalType("bytes", "big-decimal"), `1e3000000000`, "beyond the range"},
		{duration, `"P1Y2M3DT4H5M"`, "is text"},
		{logicalType("string", "uuid"), `""|"not-a-uuid"|"095d71cf12556b9d5e330ad575b3df5d"`, "is no uuid"},
		{`{"type":"fixed","name":"F","size":16,"logicalType":"uuid"}`, `"0123456789abcdef"`, "is no uuid"},
		{logicalType("int", "date"), `"2026-02-30"|"02/01/2026"|"20260102"|"2026-01-02T00:00:00Z"|20260102|1767225600`, "is no date"},
		{logicalType("int", "time-millis"), `-1|86400000|"24:00:00"|"10"|"10:00:00Z"`, "is no time-millis"},
		{logicalType("long", "timestamp-millis"), `"2026-01-02T03:04:05"|"2026-01-02"|"1767225600000"|1767225600000000|1767225600000000000`, "is no timestamp-millis"},
		{logicalType("long", "local-timestamp-micros"), `"2026-01-02T03:04:05Z"|"2026-01-02T03:04:05+01:00"`, "is no local-"},
		{logicalType("long", "timestamp-nanos"), `"2300-01-01T00:00:00Z"|"2026-01-02T03:04:05.0000000001Z"`, "beyond the precision or the range"},
		{logicalType("long", "time-micros"), `"03:04:05.0000001"|"03:04:05,0000000001"`, "beyond the precision"},
		{`"long"`, `1.5|9223372036854775808`, "no integer"},
		{`"long"`, `"1"|true|{"unchecked":1}`, "expected long"},
		{`"float"`, `1e39|1e-46`, "beyond the range"},
		{`"float"`, `16777217|16777217.0`, "the nearest that it can is 16777216"},
		{`["int","double"]`, `9007199254740993`, "9007199254740993"},
		{`"bytes"`, `"€"`, "is no byte"},
		{`["null","string"]`, `"\ud83d"|"\ude00\ud83d"`, "half of a surrogate pair"},
		{"[" + paid + "," + cancelled + "]", `{"order":7}|{"order":7.0}`, `fits both record n.Paid and record n.Cancelled: name one, as in {"n.Cancelled": ...}`},
		{`[{"type":"enum","name":"A","symbols":["X"]},{"type":"enum","name":"B","symbols":["X"]}]`, `"X"`, "fits both"},
	} {
		s := mustParse(t, record(`{"name":"a","type":`+c.typ+`}`))
		for value := range strings.SplitSeq(c.values, "|") {
			_, err := s.AppendPayload(nil, []byte(`{"a":`+value+`}`))
			wantError(t, value+" as "+c.typ, err, c.want)
			wantError(t, value+" as "+c.typ, err, `field "a": `)
		}
	}
	_, err := mustParse(t, record(`{"name":"a","type":`+decimal+`,"default":"0.00"}`)).AppendPayload(nil, []byte(`{}`))
	wantError(t, "digits as a default", err, "looks like an amount")
}

// doubling returns records of which each holds the next twice, by default.
func doubling(leaf string) string {
	text := `{"type":"record","name":"R0","fields":[` + leaf + `]}`
	for i := range 50 {
		text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s,"default":{}},`+
			`{"name":"b","type":"R%d","default":{}}]}`, i+1, text, i)
	}
	return text
}

func TestInvalidPayloadsNameTheField(t *testing.T) {
	nulls, ints := `{"type":"array","items":"null"}`, `{"type":"array","items":"int"}`
	for _, c := range []struct {
		text    string
		payload []byte
		want    string
	}{
		{`"int"`, []byte{0, 0}, "1 bytes follow"},
		{`"int"`, []byte{0x80}, "ends too early"},
		{`"int"`, binary.AppendVarint(nil, 1<<31), "more than 32 bits"},
		{`"long"`, bytes.Repeat([]byte{0xff}, 11), "more than 64 bits"},
		{`"string"`, []byte{1}, "its length is -1"},
		{`"string"`, []byte{2, 0xff}, "not UTF-8"},
		{`[]`, []byte{0}, "has 0 choices"},
		{record(`{"name":"a","type":{"type":"array","items":{"type":"map","values":"boolean"}}}`), []byte{2, 0, 2, 2, 2, 'k', 2},
			`field "a[1][k]": a boolean is 2`},
		{ints, []byte{1, 4, 0, 0}, "its size says 4"},
		{ints, binary.AppendVarint(nil, 1<<40), "bytes left"},
		{nulls, append(binary.AppendVarint(nil, math.MinInt64), 0, 0), "take no bytes"},
		{`{"type":"array","items":` + nulls + `}`, append([]byte{4, 2, 0}, binary.AppendVarint(nil, emptyItemsMax)...), "take no bytes"},
		{record(`{"name":"a","type":"R"}`), nil, "nested more than"},
		{record(`{"name":"a","type":["null","R"]}`), append(bytes.Repeat([]byte{2}, schema.DepthMax), 0), "nested more than"},
	} {
		s := mustParse(t, c.text)
		err := s.Validate(c.payload)
		wantError(t, c.text, err, c.want)
		if _, ok := errors.AsType[*schema.FieldError](err); !ok {
			t.Errorf("%s: got a %T", c.text, err)
		}
		_, err = s.AppendJSON(nil, c.payload)
		wantError(t, c.text, err, c.want)
	}
	require.NoError(t, mustParse(t, ints).Validate([]byte{3, 4, 0, 0, 2, 0, 0}))
}

func TestExponentialWorkIsBounded(t *testing.T) {
	s := mustParse(t, doubling(`{"name":"`+strings.Repeat("n", 500)+`","type":"null","default":null}`))
	require.NoError(t, s.Validate(nil))
	_, err := s.AppendJSON(nil, nil)
	wantError(t, "2^50 nulls", err, "as JSON the value has more than")
	_, err = s.AppendPayload(nil, []byte(`{}`))
	wantError(t, "2^50 defaults", err, "steps")
	_, err = mustParse(t, record(`{"name":"a","type":["R"],"default":{}}`)).AppendPayload(nil, []byte(`{}`))
	wantError(t, "a default that holds itself", err, "default for it is invalid")
	_, err = mustParse(t, record(`{"name":"a","type":"R","default":{}}`)).AppendPayload(nil, []byte(`{}`))
	wantError(t, "the same without a union", err, "nested more than")
	twins := mustParse(t, record(`{"name":"a","type":["R",{"type":"record","name":"S","fields":[{"name":"a","type":["R","S"]}]}]}`))
	_, err = twins.AppendPayload(nil, []byte(strings.Repeat(`{"a":`, 60)+"1"+strings.Repeat("}", 60)))
	wantError(t, "2^60 choices", err, "steps")
	_, err = twins.AppendPayload(nil, []byte("["+strings.Repeat("[],", jsondoc.ValuesMax)+"[]]"))
	wantError(t, "many values", err, "values")
}

func TestValidateDoesNotAllocate(t *testing.T) {
	s := mustParse(t, order)
	payload := mustEncode(t, s, anOrder)
	if got, err := s.AppendJSON(nil, payload); err != nil || string(got) != anOrder {
		t.Errorf("got %s, %v", got, err)
	}
	if got := testing.AllocsPerRun(100, func() { s.Validate(payload) }); got != 0 {
		t.Errorf("%v allocations", got)
	}
	for end := range payload {
		wantError(t, "a part of a payload", s.Validate(payload[:end]), "field")
	}
}

func BenchmarkValidate(b *testing.B) {
	s := mustParse(b, order)
	payload := mustEncode(b, s, anOrder)
	b.SetBytes(int64(len(payload)))
	b.ReportAllocs()
	for b.Loop() {
		require.NoError(b, s.Validate(payload))
	}
}

func FuzzPayload(f *testing.F) {
	s := mustParse(f, order)
	f.Add(mustEncode(f, s, anOrder))
	f.Fuzz(func(t *testing.T, payload []byte) {
		value, err := s.AppendJSON(nil, payload)
		if invalid := s.Validate(payload); fmt.Sprint(invalid) != fmt.Sprint(err) {
			t.Fatalf("Validate says %v, and AppendJSON %v", invalid, err)
		}
		if err == nil && !json.Valid(value) {
			t.Fatalf("got %s", value)
		}
		if err != nil {
			return
		}
		again, err := s.AppendPayload(nil, value)
		if err == nil {
			require.NoError(t, s.Validate(again))
		} else {
			wantError(t, "a map that repeats a key", err, "given twice")
		}
	})
}

func FuzzValue(f *testing.F) {
	s := mustParse(f, order)
	f.Add(anOrder)
	f.Add(strings.Replace(anOrder, `"replaces":null`, `"replaces":{"shop.Order":`+anOrder+`}`, 1))
	f.Fuzz(func(t *testing.T, value string) {
		if payload, err := s.AppendPayload(nil, []byte(value)); err == nil {
			if !json.Valid([]byte(strings.TrimSpace(value))) {
				t.Fatal("invalid JSON was taken")
			}
			require.NoError(t, s.Validate(payload))
		}
	})
}
