package topic

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/cli"
)

// wantRecords checks the beginning of what an input gives: each record as key=value or key=value@time, and then the error.
func wantRecords(t *testing.T, o produceFlags, text, want string) {
	t.Helper()
	o.compression, o.encoding = "none", cmp.Or(o.encoding, autoEncoding)
	next, err := o.source(&cli.Env{In: strings.NewReader(text), Err: io.Discard})
	var got string
	for err == nil {
		var r kgo.Record
		if err = next(&r); err == nil {
			got += fmt.Sprintf("%s=%s", r.Key, r.Value)
			if !r.Timestamp.IsZero() {
				got += fmt.Sprint("@", r.Timestamp.UnixMilli())
			}
			got += ","
		}
	}
	got += explainEncoding(err).Error()
	if !strings.HasPrefix(got, want) {
		t.Errorf("%q; want %q", got, want)
	}
}

func TestInputIsReadByItsLayout(t *testing.T) {
	f := func(layout, text, want string) {
		t.Helper()
		wantRecords(t, produceFlags{layout: layout}, text, want)
	}
	f(`%v\n`, "", "EOF")
	f(`%v\n`, "\n", "=,EOF")
	f(`%v\n`, "a\n\nb", "=a,=,=b,EOF")
	f(`%k %v\n`, "a 1\nb\nc 3\n", "a=1,its line does not fit")
	f(`%V %v`, "99999999999 a", "the input ends within")

	f(`%k,%v\n`, "\ufeffalice,paid\r\n\r\nbob,\r\n\r\n", "alice=paid,bob=,EOF")
	f(`%v\n`, "\xff\xfea\x00\r\x00\n\x00b\x00\r\x00\n\x00\r\x00\n\x00", "=a,=b,EOF")
	f(`%v\n`, "\xff\xfea\x00\x00\x00", "line 1 holds zero bytes")
	f(`%k\n%v\n`, "a\r\n\r\n", "a=,EOF")
	f(`%k,%v;\n`, "a,1\n\n2;\n\n", "a=1\n\n2,EOF")
	f(`%v,%k\n`, "1\n2,b\n", "its line does not fit")
	f(`%v{json}`, "\ufeff{\r\n\"a\": 1}\r\n[]\r\n\r\n", `={"a":1},=[],EOF`)
	f(`%d %v\n`, "1797584400 a\n1797584400001 b\n", "=a@1797584400000,=b@1797584400001,EOF")
	f(`%d %v\n`, "1797584400000000 a\n", "timestamp 1797584400000000 is out of range")
	f(`%v{json}`, "1 2\ntrue\n007\n", `=1,=2,=true,"007" is not JSON`)
	f(`%v{json}`, "2026-01-01", `"2026-01-01" is not JSON`)
	wantRecords(t, produceFlags{layout: `%v{json}`, values: encoder{schema: "s"}}, "12 500\n", `"12 500" is not JSON`)
	wantRecords(t, produceFlags{layout: `%v\n`, encoding: "Windows-1252"}, "Zo\xeb\r\n", "=Zoë,EOF")
	wantRecords(t, produceFlags{layout: `%v\n`, tombstone: true}, "a\n\n", "=a,=,EOF")
}

func TestBinaryInputStaysExact(t *testing.T) {
	const odd = "\xff\xfe\x00\xeb\r"
	wantRecords(t, produceFlags{layout: `%v\n`, encoding: binary}, odd+"\n\n", "="+odd+",=,EOF")
	wantRecords(t, produceFlags{layout: `%v`}, odd+"\n\n", "="+odd+"\n\n,EOF")
	wantRecords(t, produceFlags{layout: `%V %v\n`}, "5 "+odd+"\n", "="+odd+",EOF")
	wantRecords(t, produceFlags{layout: `%K{byte}%k%v\n`}, "\x01\na\n", "\n=a,EOF")
	wantRecords(t, produceFlags{layout: `%v\r\n`}, "a\nb\r\n", "=a\nb,EOF")
}

func TestLinesThatAreNotTextAreRefused(t *testing.T) {
	const avro = "\x00\x00\x00\x00\x07a\r"
	wantRecords(t, produceFlags{layout: `%v\n`}, "a\nZo\xeb\n", "=a,line 2 is not UTF-8")
	wantRecords(t, produceFlags{layout: `%v\n`}, "a\x00\n\x00", "line 1 holds zero bytes")
	wantRecords(t, produceFlags{layout: `%k %v\n`}, "k "+avro+"\n", "line 1 holds zero bytes")
	wantRecords(t, produceFlags{layout: `%v\n`, encoding: windows1252}, avro, "line 1 holds zero bytes")
}

func TestJSONIsReadAsPeopleWriteIt(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		wantRecords(t, produceFlags{json: true}, text, want)
	}
	f(" \n", "EOF")
	f("\ufeff"+`{"key": 42, "value": {"id": 12345678901234567890, "a": [1.0]}}`+"\r\n\r\n", `42={"id":12345678901234567890,"a":[1.0]},EOF`)
	f(` [{"value": "a"}, {"value": true}]`, "=a,=true,EOF")
	f(`[]`, "EOF")
	f(`[{"value": "a"}`, "=a,the input ends within")
	f(`[{"value": "a"},`, "=a,the input ends within")
	f(`{"timestamp": 1797584400} {"timestamp": 1797584400.25} {"timestamp": "2026-12-18T09:00Z"}`,
		"=@1797584400000,=@1797584400250,=@1797584400000,EOF")
	f(`{"timestamp": 1797584400, "offset": 0} {"timestamp": 1797584400, "value_encoding": "base64"}`, "=@1797584400,=@1797584400000,EOF")
	f(`{"timestamp": 1797584400000000}`, "timestamp 1797584400000000 is out of range")
	f(`{"timestamp": "12/01/2026"}`, `timestamp: "12/01/2026" is no time`)
	f("{\"value\": \"Zo\xeb\"}", "line 1 is not UTF-8")
	f(`{"id": 1}`, `unknown field "id"; a record is like`)
	f(`{"headers": {"a": "b"}}`, `field "headers" cannot be a JSON object`)
	f(`null`, "it is null")
	f(`{"value": "a", "Value": "b"}`, `field "Value" is given twice`)
	f(`{"key": "\ud83d\ude00", "value": {"a": "\ud83d", "a": 1}}`, `😀={"a":"\ud83d","a":1},EOF`)
	f(`{"headers": [{"key": "h", "value": "\ud83d"}]}`, `field "headers[0].value" holds half of a UTF-16 character`)
	f(`{"key": "a!", "key_encoding": "base64"}`, "the key is not in base64")
	f(`{"value": 1234, "value_encoding": "base64"}`, "the value is in base64, and so must be a string")
}
