package filter

import (
	"errors"
	"math/big"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	exampleKey   = `{"region":"eu-1"}`
	exampleValue = ` { "id": 9007199254740993, "big": "18446744073709551615", "customer": {"name": "Zo\u00eb", "first name": "a\"]}"},
	"items": [{"price": 1.50, "tags": []}, {"price": -2e2, "tags": ["x", 7]}], "paid": true, "note": null, "not": {}, "order": "b" } `
)

var examples = map[string]bool{
	`customer.name == "Zoë"`: true, `.customer.name='Zoë'`: true, `$value.customer.name != "Zoë"`: false,
	`id == 9007199254740993`: true, `id == 9007199254740992`: false, `id > 9007199254740992`: true, `id == "9007199254740993"`: true,
	`big == 18446744073709551615`: true, `big < 18446744073709551615`: false, `big <= 1e999999999`: true,
	`items[0].price == 1.5`: true, `items[-1].price>=-200`: true, `items[-3] exists`: false, `items[2] exists`: false,
	`items[*].price < 0`: true, `items[].tags contains 7`: true, `items[*].tags contains "y"`: false, `items.price exists`: false,
	`customer[*] contains "ë"`: true, `customer["first name"] == 'a"]}'`: true, `customer[0] exists`: false,
	`customer.name matches "(?i)^z\w"`: true, `id =~ "993$"`: true, `note matches "null"`: false,
	`note exists`: true, `note == null`: true, `paid != null`: true, `paid == true`: true, `paid == "true"`: false,
	`absent != 1`: false, `not absent == 1`: true, `absent == null`: false, `.not exists`: true, `order > "a"`: true,
	`paid == true or id == 1 and id == 2`: true, `(paid == true || id == 1) && id == 2`: false, `NOT !(id exists)`: true,
	`$key.region == "eu-1" AND not region exists`: true,
}

func TestConditions(t *testing.T) {
	for expression, want := range examples {
		f, err := Compile(expression)
		require.NoError(t, err)
		if got := f.Matches(Part{Data: []byte(exampleKey)}, Part{Data: []byte(exampleValue)}); got != want {
			t.Errorf("%s is %v", expression, got)
		}
	}
}

func TestAConditionHoldsForAnyMessageThatARecordMayBe(t *testing.T) {
	value := []byte(`{"refunded":5,"@or":{"Order.Paid":{"paid":5}}}`)
	for expression, want := range map[string]bool{`paid == 5`: true, `refunded == 5`: true, `paid == 6`: false} {
		f, err := Compile(expression)
		require.NoError(t, err)
		if got := f.Matches(Part{}, Part{value, schema.Protobuf}); got != want {
			t.Errorf("%s is %v", expression, got)
		}
		if expression == `paid == 5` && f.Matches(Part{}, Part{Data: value}) {
			t.Error("in plain JSON, the member has no such meaning")
		}
	}
}

// search returns whether any of some values matches, and the notes.
func search(t *testing.T, expression string, fromAvro bool, values ...string) (matches bool, notes string) {
	t.Helper()
	f, err := Compile(expression)
	require.NoError(t, err)
	format := map[bool]schema.Format{true: schema.Avro}[fromAvro]
	for _, value := range values {
		matches = f.Matches(Part{}, Part{[]byte(value), format}) || matches
	}
	return matches, strings.Join(f.Notes(), "\n")
}

func TestComparingByValue(t *testing.T) {
	const at = `"2026-12-01T09:00:00.000Z"`
	for _, c := range []struct{ value, less, same, more, note string }{
		{at, `"2026-12-01T09:30:00+01:00"`, `"2026-12-01T09:00:00Z"`, `"2026-12-01T09:00:00.000000001Z"`, ""},
		{at, `"2026-12-01t08:59z"`, `"2026-12-01 04:00:00 -0500"`, `"2026-12-01T08:30-01"`, ""},
		{`"2026-12-01T10:00+01:00[Europe/Paris]"`, `"2026-12-01T08:00Z"`, at, `"2026-12-01T09:30Z"`, ""},
		{at, `"2026-12-01"`, `"2026-12-01T09:00"`, `"2026-12-02"`, "taken to be in UTC"},
		{at, `0`, `1796115600`, `1796115600.001`, "is taken for "},
		{at, `1000000000000`, `1796115600000000`, `1796115600000000001`, "is taken for "},
		{`1796115600000`, `"2026-12-01T09:30+01:00"`, at, `"2026-12-01T09:00:01Z"`, "such as 1796115600000 for 2026-12-01T09:00:00Z"},
		{`"2026-12-01T09:00:00.000000"`, `"2026-12-01"`, `"2026-12-01 09:00"`, `"2026-12-01T09:00:00.5"`, ""},
		{`"2026-12-01T09:00:00.000"`, `"2026-12-01T09:00+01:00"`, at, `"2026-12-02T00:00Z"`, "without a zone"},
		{`"2026-12-01"`, `"2026-11-30"`, `"2026-12-01T00:00:00"`, `"2026-12-01T00:01"`, ""},
		{`"09:00:00.000"`, `"08:59:59.9999"`, `"09:00"`, `"10:00:00"`, ""},
		{`"90.500s"`, `"100ms"`, `"1m30.5s"`, `"100s"`, ""},
		{`12.50`, `"9"`, `"12.5"`, `12.500000000000000000001`, ""},
		{`"12.50"`, `9`, `1.25e1`, `100`, ""},
		{`{"value":"12.50"}`, `9`, `12.5`, `"100"`, ""},
		{`{"value":"+x4=","precision":4,"scale":2}`, `-12.51`, `-12.5`, `0`, ""},
		{`{"currency_code":"EUR","units":-12,"nanos":-500000000}`, `-13`, `-12.50`, `-12`, ""},
		{`{"year":2026,"month":2,"day":1}`, `"2026-01-31"`, `"2026-02-01"`, `"2026-10-01"`, ""},
		{`{"hours":9,"minutes":5,"seconds":0,"nanos":5000000}`, `"09:05"`, `"09:05:00.005"`, `"10:00"`, ""},
		{`"b"`, `"2026-12-01"`, `"b"`, `"c"`, ""},
	} {
		for condition, want := range map[string]bool{
			"> " + c.less: true, "<= " + c.less: false, "< " + c.more: true, ">= " + c.more: false,
			"== " + c.same: true, "!= " + c.same: false, "<= " + c.same: true, "> " + c.same: false,
		} {
			got, notes := search(t, "$value "+condition, false, c.value)
			if got != want || (notes == "") != (c.note == "") || !strings.Contains(notes, c.note) {
				t.Errorf("%s %s is %v, with the notes %q", c.value, condition, got, notes)
			}
		}
	}
}

func TestAConditionThatDoesNotFitHasANote(t *testing.T) {
	records := []string{
		`{"n":null,"none":null,"mixed":"a"}`,
		`{"n":7,"s":"12.50","paid":true,"at":"2026-12-01T09:00:00Z","tags":["a"],"o":{},"mixed":1}`,
	}
	for expression, want := range map[string]string{
		`n == 8 or mixed == 2 or s == "12" or at == "2026-12-01T10:00Z" or tags contains "b"`: "",
		`n == 8 and typo == 1`: "",
		`not typo exists`:      "",

		`typo exists`:          "None of the records that were tested has the field `typo`.",
		`not o.typo == 1`:      "has the field `o.typo`",
		`none > 1`:             "In `none > 1`, the field is null wherever it was found.",
		`n == "seven"`:         "the field has 7, which cannot be compared in this way. Write a value like that one, without quotes.",
		`n contains 7`:         "Use == or matches",
		`paid != "true"`:       "the field has true",
		`tags == "a"`:          "write tags[*]",
		`tags contains 1`:      `the field has the text "a"`,
		`o == 1`:               "Name one of its fields",
		`s == "12.5"`:          "leave out the quotes",
		`s > "9"`:              "leave out the quotes",
		`at > 20788`:           "the unit of 20788 is not certain",
		`at > 202612010900`:    "is not certain",
		`n < "2026-12-01"`:     "the field has 7, whose unit is not certain",
		`at > "08:00"`:         "Write a value like that one, in quotes",
		`at == "2026-12-01"`:   "For a whole day",
		`at > "yesterday"`:     `the text "yesterday" is no time`,
		`at > "2026-13-01"`:    "is no time",
		`at > "1796115600000"`: "is no time",
	} {
		if _, notes := search(t, expression, false, records...); (notes == "") != (want == "") || !strings.Contains(notes, want) {
			t.Errorf("%s: got %q, want %q", expression, notes, want)
		}
	}
}

func TestAvrosWrappers(t *testing.T) {
	const record = `{"shop.Cancelled":{"order":7,"n":{"long":5},"all":[{"bytes":"ab"}],"m":{"map":{"a":1}},"prices":{"EUR":3},"customer":{"id":1}}}`
	for expression, want := range map[string]bool{
		`order == 7`: true, `n == 5`: true, `n matches "^5$"`: true, `all contains "ab"`: true, `all[0] == "ab"`: true,
		`m.a == 1`: true, `m[*] == 1`: true, `prices.EUR == 3`: true, `prices[*] == 3`: true, `customer == 1`: false,
		`["shop.Cancelled"].order == 7`: true, `Cancelled.n.long == 5`: true, `Paid exists`: false, `n.int exists`: false,
	} {
		if got, _ := search(t, expression, true, record); got != want {
			t.Errorf("%s is %v", expression, got)
		}
	}
	if got, _ := search(t, `order == 7`, false, record); got {
		t.Error("plain JSON was unwrapped")
	}
}

func TestWhatIsNotJSONIsAString(t *testing.T) {
	f, err := Compile(`$key == "customer-42" and $value == null and not id exists`)
	require.NoError(t, err)
	if !f.Matches(Part{Data: []byte("customer-42")}, Part{}) {
		t.Error("no match")
	}
}

func TestErrorsPointAtThePlace(t *testing.T) {
	for expression, want := range map[string]string{
		``:                        "column 1, at the end: expected a field",
		`größe == Zoë`:            "column 10, at `Zoë`: expected \"text\" in quotes",
		`a == "b`:                 "column 6, at `\"b`: the closing quote",
		`a == "\d"`:               "column 6, at `\"\\d\"`: the text has an escape",
		`a`:                       "column 2, at the end: expected ==",
		`a > 2026-12-01T09:00Z`:   "column 5, at `2026-12-01T09:00Z`: expected quotes around the time",
		"a == 'Zo\xeb'":           "not in UTF-8",
		`a < null`:                "column 5",
		`a[x] exists`:             "column 3",
		`a. exists`:               "column 3",
		`(a exists`:               "column 10, at the end: expected and, or, or )",
		`a exists b`:              "column 10, at `b`",
		`a matches "("`:           "column 11, at `\"(\"`: the regular expression is not valid: missing closing )",
		strings.Repeat("(", 5000): "longer than 4096 bytes",
		`a matches "` + strings.Repeat("a{1000}", 6) + `"`: "more than 5000 steps",
	} {
		if _, err := Compile(expression); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v; want %s", expression, err, want)
		}
	}
}

func TestNumbersAreOrderedAsFractions(t *testing.T) {
	numbers := rapid.StringMatching(`-?[019]{1,3}(\.[019]{1,3})?(e[-+]?[0-3])?`)
	rapid.Check(t, func(t *rapid.T) {
		a, b := numbers.Draw(t, "a"), numbers.Draw(t, "b")
		x, y := jsondoc.ParseDecimal([]byte(a)), jsondoc.ParseDecimal([]byte(b))
		exactX, _ := new(big.Rat).SetString(a)
		exactY, _ := new(big.Rat).SetString(b)
		if got, want := x.Compare(y), exactX.Cmp(exactY); got != want {
			t.Fatalf("%d, want %d", got, want)
		}
	})
}

func FuzzFilter(f *testing.F) {
	for expression := range examples {
		f.Add(expression, []byte(exampleValue))
	}
	f.Fuzz(func(t *testing.T, expression string, data []byte) {
		compiled, err := Compile(expression)
		if err != nil {
			if e, ok := errors.AsType[*Error](err); !ok || e.Column < 1 || e.Column > utf8.RuneCountInString(expression)+1 {
				t.Fatalf("%#v", err)
			}
			return
		}
		key, value := Part{Data: data}, Part{Data: data, Format: schema.Avro}
		matches := compiled.Matches(key, value)
		if negated, err := Compile("not (" + expression + ")"); err == nil && negated.Matches(key, value) == matches {
			t.Fatal("it agrees with its negation")
		}
	})
}
