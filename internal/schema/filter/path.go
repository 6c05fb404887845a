package filter

import (
	"bytes"
	"unicode"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// step is a part of a path: an object's field, an array's element, or with each set, all that either has.
type step struct {
	name            string
	index           int // from the end, if it is negative
	isElement, each bool
}

// meets is holds for the whole key or value, and for each other Protobuf message that it may be.
func (s *side) meets(path []step, wanted func(jsondoc.Value) bool) bool {
	if s.format == schema.Protobuf && s.root.Is(jsondoc.Object) && s.root.Member(schema.OtherKey).Present() {
		for _, other := range s.root.Member(schema.OtherKey).Items() {
			if s.holds(other, path, wanted) {
				return true
			}
		}
	}
	return s.holds(s.root, path, wanted)
}

// holds reports whether any value at a path is wanted. The path may name the branch in a union's wrapper, or leave it out.
func (s *side) holds(value jsondoc.Value, path []step, wanted func(jsondoc.Value) bool) bool {
	if branch, inner := s.unwrap(value); inner.Present() {
		switch {
		case len(path) > 0 && path[0].names(branch):
			return s.holds(inner, path[1:], wanted)
		case len(path) == 0 || !path[0].each || string(branch) == "map": // for [*], anything else may be a map with one entry
			value = inner
		}
	}
	if len(path) == 0 {
		return wanted(value)
	}
	first, isArray := path[0], value.Is(jsondoc.Array)
	switch {
	case !value.Is(jsondoc.Array|jsondoc.Object) || !first.each && first.isElement != isArray:
		return false
	case !first.each && !isArray:
		member := value.Member(first.name)
		return member.Present() && s.holds(member, path[1:], wanted)
	case first.index < 0:
		first.index += value.Count()
	}
	for i, item := range value.Items() {
		if (first.each || i == first.index) && s.holds(item, path[1:], wanted) {
			return true
		}
	}
	return false
}

// contains reports whether an element of an array equals the literal of a condition.
func (s *side) contains(array jsondoc.Value, c *condition) bool {
	c.compared = c.compared || array.Count() == 0
	for _, item := range array.Items() {
		if _, inner := s.unwrap(item); inner.Present() {
			item = inner
		}
		if c.equals(item) {
			return true
		}
	}
	return false
}

// unwrap returns the branch and the value in Avro's wrapper. The value is absent if there is no wrapper. Without the schema,
// a wrapper is known by its one name: that of a primitive type, or one with a namespace or a capital, as types have and fields do not.
func (s *side) unwrap(value jsondoc.Value) (branch []byte, inner jsondoc.Value) {
	if s.format != schema.Avro || !value.Is(jsondoc.Object) || value.Count() != 1 {
		return nil, inner
	}
	for name, member := range value.Members() {
		branch, inner = name.Content(), member
	}
	switch string(branch) {
	case "int", "long", "float", "double", "bytes", "string", "map":
		return branch, inner
	}
	if first, _ := utf8.DecodeRune(branch); unicode.IsUpper(first) || bytes.ContainsRune(branch, '.') {
		return branch, inner
	}
	return nil, jsondoc.Value{}
}

// names reports whether the step is a branch's name, with or without its namespace.
func (s step) names(branch []byte) bool {
	return !s.each && !s.isElement && (s.name == string(branch) || s.name == string(branch[bytes.LastIndexByte(branch, '.')+1:]))
}
