package records

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/printable"
)

// pieceBytes is how much of a key or value is encoded at a time.
const pieceBytes = 8 << 10

// page is the answer to a read. It is sent while its records are read, and each in pieces, so that none is in memory twice.
type page struct {
	// next is the offset for the next read. Below it, every record from the first offset on is in the page or is gone.
	next, start, end int64
	records          int64

	to  io.Writer
	out *bufio.Writer // nil until something is sent; it keeps the first error
}

func (p *page) begin() {
	p.out = bufio.NewWriterSize(p.to, 2*pieceBytes)
	p.put(`{"records":[`)
}

// add sends a record in the form in which v3 produces it. An error means that the client has gone.
func (p *page) add(in *kgo.Record, key, value *pageData) error {
	if p.records == 0 {
		p.begin()
	} else {
		p.put(",")
	}
	p.records, p.next = p.records+1, in.Offset+1
	p.putf(`{"offset":%d`, in.Offset)
	if in.Timestamp.UnixMilli() >= 0 {
		p.putf(`,"timestamp":"%s"`, formatTime(in.Timestamp))
	}
	p.putData(`,"key":`, key)
	p.putData(`,"value":`, value)
	p.put(`,"headers":[`)
	for i, h := range in.Headers {
		if i > 0 {
			p.put(",")
		}
		p.put(`{"name":`)
		putString(p, h.Key)
		p.put(`,"value":`)
		p.putBase64(h.Value)
		p.put("}")
	}
	_, err := p.out.WriteString("]}")
	return err
}

// finish sends the rest.
func (p *page) finish() {
	if p.records == 0 {
		p.begin()
	}
	p.putf(`],"next_offset":%d,"start_offset":%d,"end_offset":%d}`+"\n", p.next, p.start, p.end)
	_ = p.out.Flush() // an error means that the client has gone
}

func (p *page) put(text string)                 { _, _ = p.out.WriteString(text) }
func (p *page) putf(format string, args ...any) { _, _ = fmt.Fprintf(p.out, format, args...) }
func (p *page) putPrintable(text []byte)        { _, _ = p.out.Write(printable.JSON(text)) }

func (p *page) putData(name string, d *pageData) {
	p.put(name)
	if d == nil {
		p.put("null")
		return
	}
	optional := func(name, text string) {
		if text != "" {
			p.put(name)
			putString(p, text)
		}
	}
	p.putf(`{"type":"%s"`, d.typ)
	if d.id != 0 {
		p.putf(`,"schema_id":%d`, d.id)
	}
	optional(`,"schema_guid":`, d.guid)
	optional(`,"message":`, d.message)
	p.put(`,"data":`)
	switch d.typ {
	case typeBinary:
		p.putBase64(d.data)
	case typeString:
		putString(p, d.data)
	default:
		p.putJSON(d.data)
		if isNull(bytes.TrimSpace(d.data)) { // and yet the record has bytes
			p.put(`,"encode_null":true`)
		}
	}
	optional(`,"error":`, d.problem)
	p.put("}")
}

func (p *page) putBase64(data []byte) {
	if data == nil {
		p.put("null")
		return
	}
	p.put(`"`)
	for len(data) > 0 {
		n := min(len(data), pieceBytes/4*3)
		_, _ = p.out.Write(base64.StdEncoding.AppendEncode(p.out.AvailableBuffer(), data[:n]))
		data = data[n:]
	}
	p.put(`"`)
}

func putString[T string | []byte](p *page, text T) {
	p.put(`"`)
	for piece := range pieces(text) {
		quoted, _ := json.Marshal(string(piece)) // a string can always be encoded
		p.putPrintable(quoted[1 : len(quoted)-1])
	}
	p.put(`"`)
}

// putJSON sends valid JSON without its white space.
func (p *page) putJSON(text []byte) {
	compact, inString, escaped := make([]byte, 0, min(len(text), pieceBytes)), false, false
	var safe bytes.Buffer
	for piece := range pieces(text) {
		compact = compact[:0]
		for _, b := range piece {
			if inString || b > ' ' {
				compact = append(compact, b)
			}
			inString, escaped = inString != (b == '"' && !escaped), b == '\\' && !escaped
		}
		safe.Reset()
		json.HTMLEscape(&safe, compact)
		p.putPrintable(safe.Bytes())
	}
}

// pieces cuts a text between characters.
func pieces[T string | []byte](text T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for len(text) > 0 {
			n := min(len(text), pieceBytes-utf8.UTFMax)
			for n < min(len(text), pieceBytes) && !utf8.RuneStart(text[n]) {
				n++
			}
			if !yield(text[:n]) {
				return
			}
			text = text[n:]
		}
	}
}
