package plaintext

import (
	"encoding/binary"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func wide(order binary.AppendByteOrder, text string) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return string(raw)
}

// read returns what a Reader makes of input that arrives byte by byte, followed by the error.
func read(raw string, o Options) string {
	o.LineBytesMax = 100
	text, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(raw)), o))
	if err != nil {
		return string(text) + err.Error()
	}
	return string(text)
}

func TestEveryWayToSaveGivesTheSameText(t *testing.T) {
	// The U+FFFD is one that the file really has.
	const want, windows = "Zoë 😀\n5 € \ufffd\n", "Zoë 😀\r\n5 € \ufffd\r\n"
	for _, raw := range []string{
		want, windows, strings.ReplaceAll(want, "\n", "\r"), byteOrderMark + windows,
		wide(binary.LittleEndian, byteOrderMark+windows), wide(binary.BigEndian, byteOrderMark+windows),
	} {
		if got, err := Decode([]byte(raw)); string(got) != want || err != nil {
			t.Errorf("Decode(%q): %q, %v", raw, got, err)
		}
		if got := read(raw, Options{}); got != want {
			t.Errorf("a Reader of %q: %q", raw, got)
		}
	}
}

func TestOtherBytesAreRefusedWithTheirLine(t *testing.T) {
	whole, long := wide(binary.LittleEndian, byteOrderMark+"ab\n😀\n"), wide(binary.BigEndian, byteOrderMark+strings.Repeat("😀\ufffd\n", 5000))
	for raw, want := range map[string]string{
		"a\r\nZo\xeb\r\n":                   "line 2 is not UTF-8",
		byteOrderMark + "a\nZo\xeb":         "line 2 is not UTF-8",
		wide(binary.LittleEndian, "a\nb\n"): "line 1 holds zero bytes",
		wide(binary.BigEndian, "a\nb\n"):    "line 1 holds zero bytes",
		"\xff\xfe\x00\x00a\x00\x00\x00":     "line 1 holds zero bytes", // UTF-32
		whole[:10] + whole[12:]:             "line 2 holds half",
		whole[:8] + whole[10:]:              "line 2 holds half",
		whole[:10]:                          "line 2 holds half",
		whole[:9]:                           "line 2 holds half",
		long + "\xd8\x3d\x00a":              "line 5001 holds half",
	} {
		_, err := Decode([]byte(raw))
		for _, got := range []string{fmt.Sprint(err), read(raw, Options{})} {
			if !strings.Contains(got, want) || !strings.HasSuffix(got, "; save the text as UTF-8") {
				t.Errorf("%.30q: %.100q; want %q", raw, got, want)
			}
		}
	}
}

func TestWindows1252IsReadOnlyIfItIsNamedAndFits(t *testing.T) {
	for raw, want := range map[string]string{
		"Zo\xeb\r\n5 \x80": "Zoë\n5 €\n", byteOrderMark + "Zoë": "Zoë\n", wide(binary.BigEndian, byteOrderMark+"Zoë"): "Zoë\n",
		"a\nZoë\n": "a\nline 2 seems to be UTF-8", "\x81": "line 1 holds a byte that is no character",
	} {
		if got := read(raw, Options{Windows1252: true}); !strings.HasPrefix(got, want) {
			t.Errorf("%q: %q; want %q", raw, got, want)
		}
	}
}

func TestAShortFirstLineIsNotHeldBack(t *testing.T) {
	later := strings.NewReader("b\n")
	r := NewReader(io.MultiReader(strings.NewReader("a\n"), later), Options{LineBytesMax: 100})
	if n, err := r.Read(make([]byte, 10)); n != 2 || err != nil || later.Len() != 2 {
		t.Errorf("it returned %d bytes and %v, and left %d bytes of the next line", n, err, later.Len())
	}
}

func TestAStreamIsReadByLines(t *testing.T) {
	f := func(raw string, blanks Blanks, want string) {
		t.Helper()
		if got := read(raw, Options{Blanks: blanks}); got != want {
			t.Errorf("%q; want %q", got, want)
		}
	}
	f("", KeepBlanks, "")
	f(byteOrderMark, KeepBlanks, "")
	f("a\n"+byteOrderMark+"b", KeepBlanks, "a\nb\n")
	f("a\rb\n", KeepBlanks, "a\rb\n")
	f("\na\n\nb\n\r\n\n", KeepBlanks, "\na\n\nb\n\n\n")
	f("\na\n\nb\n\r\n\n", DropLastBlanks, "\na\n\nb\n")
	f("\na\n \t\nb\n\r\n\n", DropBlanks, "a\nb\n")
	f("\n", DropLastBlanks, "\n")
	f(strings.Repeat("a", 70_000), KeepBlanks, "line 1 is longer than 100 bytes")
}

func TestJSONThatWouldBeAlteredIsRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		var into struct {
			Text string                 `json:"a_text"`
			List []struct{ Count int8 } `json:"list"`
			Data jsontext.Value         `json:"data"`
		}
		err := UnmarshalJSON([]byte(text), &into)
		if got := into.Text + string(into.Data); err == nil && got != want || err != nil && err.Error() != want {
			t.Errorf("%s: %q, %v; want %s", text, got, err, want)
		}
	}
	f(`{"A_Text": "\ud83d\ude00 \\ud83d \ufffd", "list": [{"count": 1}, {"count": 2}]}`, "😀 \\ud83d \ufffd")
	f(`{"data": {"a": ["\ud83d"], "a": 1.0}}`, `{"a": ["\ud83d"], "a": 1.0}`)
	f(`{"data": "\ud83d"}`, `field "data" `+ErrHalfPair.Error())
	f(`{"data": [], "a_text": "\ude00\ud83d"}`, `field "a_text" `+ErrHalfPair.Error())
	f(`{"data": {}, "list": [{}, {"count": 1, "\u0043ount": 2}]}`, `field "list[1].Count" is given twice`)
	f(`{"data": {}, "data": {}}`, `field "data" is given twice`)
	f("{\"data\": {\"name\": \"Zo\xeb\"}}", `field "data.name" is not UTF-8`)
	f(wide(binary.LittleEndian, "{}"), "it "+ErrZeroBytes.Error())
	f(`{"atext": ""}`, `unknown field "atext"`)
	f(`{"list": {}}`, `field "list" cannot be a JSON object`)
	f(`{"list": [{"count": 300}]}`, `field "list[0].count" cannot be 300`)
	f(`{"data": [1`, `it is not JSON at byte 11: unexpected EOF`)
}
