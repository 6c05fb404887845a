package avrotest

import "encoding/binary"

// valueDepthMax is the nesting at which appendValue gives up.
const valueDepthMax = 12

// appendValue appends a value of a type in Avro's binary encoding. It reports false if the value is nested too deeply.
func (g *generator) appendValue(dst []byte, m *model, depth int) ([]byte, bool) {
	var parts []*model
	switch m.kind {
	case "null":
	case "boolean":
		dst = append(dst, byte(g.draw(2)))
	case "int", "long":
		dst = binary.AppendVarint(dst, int64(g.draw(1<<20)-1<<19)<<g.draw(12))
	case "enum":
		dst = binary.AppendVarint(dst, int64(g.draw(len(m.symbols))))
	case "union":
		i := g.draw(len(m.inner))
		dst = binary.AppendVarint(dst, int64(i))
		parts = m.inner[i : i+1]
	case "record":
		for _, f := range m.fields {
			parts = append(parts, f.typ)
		}
	case "array", "map":
		for i := range g.draw(3) {
			dst = append(dst, 2) // a block of one item
			if m.kind == "map" {
				dst = append(dst, 2, 'a'+byte(i))
			}
			var ok bool
			if dst, ok = g.appendValue(dst, m.inner[0], depth+1); !ok {
				return nil, false
			}
		}
		dst = append(dst, 0)
	default:
		size, fixed := map[string]int{"float": 4, "double": 8, "fixed": m.size}[m.kind]
		if !fixed {
			size = 1 + g.draw(4)
			dst = binary.AppendVarint(dst, int64(size))
		}
		for range size {
			dst = append(dst, byte(g.draw(127)))
		}
	}
	ok := depth < valueDepthMax
	for _, part := range parts {
		if ok {
			dst, ok = g.appendValue(dst, part, depth+1)
		}
	}
	return dst, ok
}
