// Package filter evaluates conditions on the fields of records in JSON, such as
//
//	customer.name == "Zoë" and not (items[*].price > 100 or $key.region matches "^eu-")
//
// A condition is a path, and then a comparison (==, !=, <, <=, >, >=) with a literal, contains or matches with a literal, or
// exists. It holds if it does for any value at the path, so none holds for a missing field. Numbers are compared exactly, as
// decimals, also with a string of digits, because JSON encodings write 64-bit integers and decimals that way. Times and
// durations are compared by their value. Records have no common schema, so a condition that does not fit them cannot be
// refused. Filter.Notes describes it afterwards.
//
// Columns extracts the values at such paths, and Fields lists the paths that records have.
//
// An expression is untrusted input. Its size is bounded, and matching takes at most Filter.Steps steps for each byte.
package filter

import (
	"fmt"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// Filter is a compiled expression, with what it has seen of the records. It is not for concurrent use.
type Filter struct {
	root       test
	conditions []*condition
	steps      int
	key, value side
	matched    bool
}

// Part is a record's key or value. If it is nil it counts as null. If it is not JSON, or is beyond the limits of
// package jsondoc, it counts as a string.
type Part struct {
	Data []byte
	// Format is set if it was decoded. Avro's JSON can have a wrapper around the value of a union, and Protobuf's can show
	// the record as several messages.
	Format schema.Format
}

// side is the key or the value of the present record. It is read only if a condition uses it.
type side struct {
	used     bool
	format   schema.Format
	document jsondoc.Document
	root     jsondoc.Value
}

// test is a part of an expression. It reports whether the present record meets that.
type test func() bool

// Matches reports whether a record meets the conditions.
func (f *Filter) Matches(key, value Part) bool {
	f.key.read(key)
	f.value.read(value)
	matches := f.root()
	f.matched = f.matched || matches
	return matches
}

func (s *side) read(p Part) {
	if !s.used {
		return
	}
	if p.Data == nil {
		p.Data = []byte("null")
	}
	var err error
	if s.root, err = s.document.Parse(p.Data); err != nil {
		s.root = s.document.Quote(p.Data)
	}
	s.format = p.Format
}

// Steps returns how many steps matching takes at most for each byte of a record, in instructions of a regular expression.
func (f *Filter) Steps() int { return f.steps }

// Notes has a sentence for each condition that has fitted none of the records so far, because of its field or its type,
// or that was read in a way that the user may not mean. A nil filter has none.
func (f *Filter) Notes() (notes []string) {
	if f == nil {
		return nil
	}
	for _, c := range f.conditions {
		switch {
		case c.remark != "":
			notes = append(notes, fmt.Sprintf("In `%.100s`, %s", c.text, c.remark))
		case c.compared || !c.tried || c.operator == "exists" && f.matched:
		case c.mismatch != "":
			notes = append(notes, fmt.Sprintf("In `%.100s`, %s", c.text, c.mismatch))
		default:
			notes = append(notes, fmt.Sprintf("None of the records that were tested has the field `%.100s`.", c.field))
		}
	}
	return notes
}
