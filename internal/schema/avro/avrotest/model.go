// Package avrotest generates pairs of Avro schemas, of which the second is an edit of the first, for tests.
package avrotest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema"
)

// Pair returns a schema and a later version. Some have imports, and a few are invalid. All choices come from draw, which
// returns a number below n.
func Pair(draw func(n int) int) (older, newer schema.Source) {
	older, newer, _ = PairWithPayloads(draw)
	return older, newer
}

// PairWithPayloads returns two versions of a schema, and a function that draws a payload of the older one. That function
// reports false if it gave up, deep in a recursive type.
func PairWithPayloads(draw func(n int) int) (older, newer schema.Source, payload func() ([]byte, bool)) {
	g := &generator{draw: draw, spaces: []string{""}, edited: map[*model]*model{}}
	if g.oneIn(3) {
		g.spaces = []string{"shop"}
	} else if g.oneIn(2) {
		g.spaces = []string{"com.shop", "com.shop.v2", "été"}
	}
	first := g.record(0)
	if g.oneIn(6) {
		g.named = nil
		first = g.any(0)
	}
	g.named = nil
	second := g.edit(first)
	return g.source(first), g.source(second), func() ([]byte, bool) { return g.appendValue(nil, first, 0) }
}

// model is a type, before it is spelled.
type model struct {
	kind        string
	space, name string
	aliases     []string
	logical     string   // its properties, in JSON
	inner       []*model // a union's branches, or the one type in an array or a map
	fields      []field
	symbols     []string
	hasDefault  bool // of an enum
	size        int
}

type field struct {
	name       string
	aliases    []string
	typ        *model
	hasDefault bool
}

func (m *model) fullName() string { return strings.TrimPrefix(m.space+"."+m.name, ".") }

type generator struct {
	draw   func(int) int
	spaces []string
	names  int
	named  []*model // the types that may be used again
	edited map[*model]*model
}

// oneIn is false for the draw 0, towards which a failing case shrinks.
func (g *generator) oneIn(n int) bool { return g.draw(n) == n-1 }

func pick[T any](g *generator, from ...T) T { return from[g.draw(len(from))] }

func (g *generator) name(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

func (g *generator) define(kind string) *model {
	m := &model{kind: kind, space: pick(g, g.spaces...), name: g.name(pick(g, "T", "_t", "Ü"))}
	g.named = append(g.named, m)
	return m
}

func (g *generator) primitive() *model {
	m := &model{kind: pick(g, "int", "long", "float", "double", "string", "bytes", "boolean", "null")}
	if g.oneIn(5) {
		m.logical = map[string]string{"int": `"logicalType":"date"`, "long": `"logicalType":"timestamp-micros"`,
			"bytes": fmt.Sprintf(`"scale":%d,"logicalType":"decimal","precision":20`, g.draw(4))}[m.kind]
	}
	return m
}

func (g *generator) any(depth int) *model {
	switch choice := g.draw(14); {
	case choice < 5 || depth > 3:
		return g.primitive()
	case choice == 5:
		m := g.define("enum")
		m.symbols, m.hasDefault = []string{"A", "B", "C"}[:1+g.draw(3)], g.oneIn(3)
		return m
	case choice == 6:
		m := g.define("fixed")
		m.size = g.draw(4)
		return m
	case choice == 7:
		return g.record(depth)
	case choice < 10:
		return &model{kind: pick(g, "array", "map"), inner: []*model{g.any(depth + 1)}}
	case choice < 12 && len(g.named) > 0:
		return &model{kind: "union", inner: []*model{{kind: "null"}, pick(g, g.named...)}}
	}
	m := &model{kind: "union"}
	for range 1 + g.draw(3) {
		g.addBranch(m, g.any(depth+1))
	}
	return m
}

// addBranch leaves out most of what would make the union invalid.
func (g *generator) addBranch(union, branch *model) {
	same := func(m *model) bool { return m.kind == branch.kind && m.name == branch.name }
	if branch.kind != "union" && !slices.ContainsFunc(union.inner, same) || g.oneIn(40) {
		union.inner = slices.Insert(union.inner, g.draw(len(union.inner)+1), branch)
	} else if len(union.inner) == 0 {
		union.inner = []*model{g.primitive()}
	}
}

func (g *generator) record(depth int) *model {
	m := g.define("record")
	for range 1 + g.draw(4) {
		m.fields = append(m.fields, field{name: g.name("f"), typ: g.any(depth + 1), hasDefault: g.oneIn(2)})
	}
	return m
}

// edit returns a copy with changes, of which some are compatible.
func (g *generator) edit(old *model) *model {
	if m := g.edited[old]; m != nil {
		return m
	}
	m := new(*old)
	g.edited[old] = m
	m.inner, m.fields = nil, nil
	for _, inner := range old.inner {
		if m.kind == "union" {
			g.addBranch(m, g.edit(inner))
		} else {
			m.inner = []*model{g.editUse(inner)}
		}
	}
	for _, f := range old.fields {
		f.typ = g.editUse(f.typ)
		m.fields = append(m.fields, f)
	}
	if m.name != "" && g.oneIn(8) {
		g.rename(m)
	}
	if g.oneIn(3) {
		g.editContent(m)
	}
	return m
}

// editUse may also put a type into a union, take it out of one, or replace it.
func (g *generator) editUse(old *model) *model {
	m := g.edit(old)
	switch choice := g.draw(30); {
	case choice == 29:
		return g.any(2)
	case choice < 26:
		return m
	case m.kind == "union":
		return m.inner[0]
	}
	union := &model{kind: "union", inner: []*model{m}}
	g.addBranch(union, g.primitive())
	return union
}

func (g *generator) rename(m *model) {
	m.aliases = pick(g, nil, []string{m.fullName()}, []string{m.name}, []string{"other." + m.name, m.fullName(), m.fullName()})
	if g.oneIn(2) {
		m.space = pick(g, g.spaces...)
	}
	if g.oneIn(2) {
		m.name = g.name("T")
	}
}

func (g *generator) editContent(m *model) {
	switch m.kind {
	case "record":
		switch i := g.draw(len(m.fields)); g.draw(4) {
		case 0:
			m.fields = slices.Insert(m.fields, i, field{name: g.name("f"), typ: g.any(2), hasDefault: !g.oneIn(3)})
		case 1:
			m.fields = slices.Delete(m.fields, i, i+1)
		case 2:
			slices.Reverse(m.fields)
		default:
			f := &m.fields[i]
			f.aliases = pick(g, []string{f.name}, []string{"unused", f.name}, nil, []string{f.name, m.fields[0].name})
			f.name = g.name("f")
		}
	case "enum":
		m.symbols, m.hasDefault = pick(g, []string{"C", "B", "A", "D"}, []string{"B"}, []string{"A", "C"}), g.oneIn(2)
	case "fixed":
		m.size = g.draw(4)
	case "union":
		if i := g.draw(len(m.inner)); len(m.inner) > 1 && g.oneIn(2) {
			m.inner = slices.Delete(m.inner, i, i+1)
		} else {
			g.addBranch(m, g.any(2))
		}
	case "array", "map":
		m.kind = pick(g, m.kind, m.kind, m.kind, "array", "map")
	default:
		promoted := map[string]string{"int": "long", "long": "float", "float": "double", "string": "bytes", "bytes": "string"}[m.kind]
		if g.oneIn(3) {
			*m = *g.primitive()
		} else if promoted != "" {
			*m = model{kind: promoted}
		}
	}
}
