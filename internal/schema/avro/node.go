package avro

import "strings"

// kind is one of Avro's types, without what parameterizes it.
type kind uint8

// The primitives come first, and the named types last.
const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindArray
	kindMap
	kindUnion
	kindRecord
	kindEnum
	kindFixed
	kinds
)

func (k kind) String() string {
	return [kinds]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map", "union", "record",
		"enum", "fixed"}[k]
}

func (k kind) primitive() bool { return k <= kindString }

// kindOf returns the kind of a keyword, or kinds.
func kindOf(keyword string) kind {
	k := kindNull
	for k < kinds && k.String() != keyword {
		k++
	}
	return k
}

// name is a type's full name.
type name struct{ space, simple string }

// qualify returns the name that text stands for in a namespace.
func qualify(text, space string) name {
	if own, simple, ok := strings.CutLast(text, "."); ok {
		return name{own, simple}
	}
	return name{space, text}
}

func (n name) String() string {
	if n.space == "" {
		return n.simple
	}
	return n.space + "." + n.simple
}

// node is a type. References are resolved, so a recursive type is a cycle.
type node struct {
	kind kind
	// empty says that its values take no bytes.
	empty bool
	// unprefixed says that it is bytes and the whole schema. Confluent's serializers then write no length.
	unprefixed bool
	isError    bool // a record that is declared as "error"
	size       int  // of a fixed

	items    *node   // of an array or a map
	branches []*node // of a union
	fields   []*field
	nonEmpty []*field // the fields that take bytes
	symbols  []string
	// index has the positions of the fields or the symbols, and labels those of the branches.
	index       map[string]int
	labels      map[name]int
	branchIndex *branchIndex
	// keys is the sum of the hashes of the keys in a record's JSON, or in that of a logical type's unchecked value.
	keys uint32

	name          name
	aliases       []name
	doc           *string
	defaultSymbol *string
	properties    []member
	logical       logical
}

// field is a field of a record.
type field struct {
	name         string
	typ          *node
	doc          *string
	defaultValue *value // nil if it has none
	order        string // empty if ascending
	aliases      []string
	properties   []member
}

func (n *node) named() bool { return n.kind >= kindRecord }

func (n *node) floating() bool { return n.kind == kindFloat || n.kind == kindDouble }

// bits returns the size of a number.
func (n *node) bits() int {
	if n.kind == kindInt || n.kind == kindFloat {
		return 32
	}
	return 64
}

// label is what tells the branches of a union apart. As one string, it would copy the namespace for each use.
func (n *node) label() name {
	if n.named() {
		return n.name
	}
	return name{simple: n.kind.String()}
}

// String describes the type in a message.
func (n *node) String() string {
	switch {
	case n.named():
		return n.kind.String() + " " + n.name.String()
	case n.logical.name != "":
		return n.kind.String() + " (" + n.logical.name + ")"
	case n.kind == kindUnion:
		var labels []string
		for _, branch := range n.branches {
			labels = append(labels, branch.label().String())
			if len(labels) == listedMax+1 {
				break
			}
		}
		return "union [" + list(labels) + "]"
	}
	return n.kind.String()
}

// listedMax bounds the names that a message lists.
const listedMax = 8

func list(names []string) string {
	if len(names) > listedMax {
		return strings.Join(names[:listedMax], ", ") + ", ..."
	}
	return strings.Join(names, ", ")
}

// findEmpty sets empty and nonEmpty in a record, and in the records that it holds directly. By skipping what takes no
// bytes, Validate does work in proportion to the payload: forty records that each hold the next twice are 2^40 nulls.
func (n *node) findEmpty(seen map[*node]bool) {
	if n.kind != kindRecord || seen[n] {
		return
	}
	seen[n] = true
	for _, f := range n.fields {
		f.typ.findEmpty(seen)
		if !f.typ.empty {
			n.nonEmpty = append(n.nonEmpty, f)
		}
	}
	n.empty = len(n.nonEmpty) == 0
}
