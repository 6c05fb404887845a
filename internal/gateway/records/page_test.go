package records

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

// FuzzPagesAreEncodedAsAWhole compares what is sent in pieces with package json.
func FuzzPagesAreEncodedAsAWhole(f *testing.F) {
	for pad := range 8 { // so that the end of a piece falls everywhere
		f.Add(uint16(pieceBytes-pad-6), "😀<\u2028\u202e\x7f\\\"\n \xff\x80\x80\x80\x80\x80")
		f.Add(uint16(pieceBytes-pad-6), "\\\" 😀\u2028<\\\\\" ,\n [ 1, \"\u202e \" ] , \"")
	}
	f.Fuzz(func(t *testing.T, pad uint16, text string) {
		text = strings.Repeat("a", int(pad)) + text
		same := func(value any, put func(*page)) {
			t.Helper()
			var sent bytes.Buffer
			p := &page{to: &sent}
			p.begin()
			put(p)
			p.put("\n")
			if want := appendLine([]byte(`{"records":[`), value); p.out.Flush() != nil || !bytes.Equal(sent.Bytes(), want) {
				t.Errorf("got  %s\nwant %s", bytes.ReplaceAll(sent.Bytes(), []byte("aaaa"), nil), bytes.ReplaceAll(want, []byte("aaaa"), nil))
			}
		}
		same(text, func(p *page) { putString(p, text) })
		same([]byte(text), func(p *page) { p.putBase64([]byte(text)) })
		if document := []byte(` ["` + text + `"] `); isText(document) && json.Valid(document) {
			same(json.RawMessage(document), func(p *page) { p.putJSON(document) })
		}
	})
}
