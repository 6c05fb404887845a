package avro

import (
	"encoding/binary"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// decoder turns a payload into JSON.
type decoder struct {
	cursor
	out              []byte
	outStart, outMax int
	steps            int // that the encoder has taken for it
}

func (s *parsed) AppendJSON(dst, payload []byte) ([]byte, error) {
	d := decoder{data: payload, out: dst, outStart: len(dst), outMax: len(dst) + schema.JSONBytesMax}
	if err := d.end(d.value(s.root)); err != nil {
		return dst, err
	}
	return d.out, nil
}

func (d *decoder) value(n *node) (f *fault) {
	switch n.kind {
	case kindUnion:
		f = d.union(n)
	case kindRecord:
		f = d.fields(n)
	case kindArray, kindMap:
		f = d.items(n)
	default:
		f = d.scalar(n)
	}
	if f == nil && len(d.out) > d.outMax {
		return faultf("as JSON the value has more than %d bytes", schema.JSONBytesMax)
	}
	return f
}

func (d *decoder) scalar(n *node) (f *fault) {
	start, allowed := len(d.out), true
	var b []byte
	var i int64
	switch n.kind {
	case kindNull:
		d.out = append(d.out, "null"...)
	case kindBoolean:
		var yes bool
		yes, f = d.boolean()
		d.out = strconv.AppendBool(d.out, yes)
	case kindInt, kindLong:
		i, f = d.integer(n.kind)
		d.out, allowed = n.logical.appendInteger(d.out, i), n.logical.allowsCount(i)
	case kindString:
		b, f = d.string()
		d.out, allowed = jsondoc.AppendString(d.out, b), n.logical.name == "" || n.logical.allowsString(string(b))
	case kindEnum:
		if i, f = d.choice(n); f == nil {
			d.out = jsondoc.AppendString(d.out, n.symbols[i])
		}
	default:
		switch b, f = d.bytes(n); {
		case f != nil:
		case n.kind == kindFloat:
			d.out = jsondoc.AppendFloat(d.out, float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		case n.kind == kindDouble:
			d.out = jsondoc.AppendFloat(d.out, math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		default:
			d.out, allowed = n.logical.appendBytes(d.out, b)
		}
	}
	if !allowed {
		d.wrap(start, uncheckedKey)
	}
	return f
}

func (d *decoder) fields(n *node) *fault {
	if f := d.enter(); f != nil {
		return f
	}
	d.out = append(d.out, '{')
	for i, field := range n.fields {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.out = append(jsondoc.AppendString(d.out, field.name), ':')
		if f := d.value(field.typ); f != nil {
			return f.inField(field.name)
		}
	}
	d.out = append(d.out, '}')
	d.depth--
	return nil
}

func (d *decoder) items(n *node) *fault {
	if f := d.enter(); f != nil {
		return f
	}
	brackets := "[]"
	if n.kind == kindMap {
		brackets = "{}"
	}
	d.out = append(d.out, brackets[0])
	b, f := d.nextBlock(n, block{})
	for i := 0; f == nil && b.count > 0; b, f = d.nextBlock(n, b) {
		for end := i + b.count; i < end; i++ {
			key, f := d.key(n)
			if f != nil {
				return f
			}
			if i > 0 {
				d.out = append(d.out, ',')
			}
			if n.kind == kindMap {
				d.out = append(jsondoc.AppendString(d.out, key), ':')
			}
			if f := d.value(n.items); f != nil {
				return f.inElement(n, i, key)
			}
		}
	}
	d.out = append(d.out, brackets[1])
	d.depth--
	return f
}

// appendLatin1 appends bytes as a JSON string with a character for each.
func appendLatin1(dst, data []byte) []byte {
	text := make([]byte, 0, 2*len(data))
	for _, b := range data {
		text = utf8.AppendRune(text, rune(b))
	}
	return jsondoc.AppendString(dst, text)
}
