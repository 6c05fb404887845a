package differential

import (
	"errors"
	"fmt"
	"strings"
)

// A scenario's requests are written as the fields of kmsg's structs, in a notation that is
// JSON without most of its quotes and commas:
//
//	{Topics: [{Topic: @t Partitions: [{Partition: 0|-1 Offset: 5}]}] TimeoutMillis: 1000}
//
// a|b|c are alternatives: one request is made for each.

// object is fields in the order in which they are written.
type object []field

type field struct {
	name  string
	value any // of object, []any, scalar, choice
}

// scalar is a word, or text in quotes.
type scalar struct {
	text   string
	quoted bool
}

// choice are alternatives.
type choice []scalar

// parser reads one value.
type parser struct{ rest string }

// parseValue reads a text that is one value and no more.
func parseValue(text string) (any, error) {
	p := &parser{rest: text}
	value, err := p.value()
	if err == nil && p.skip() {
		err = fmt.Errorf("what is %.20q for?", p.rest)
	}
	return value, err
}

// skip passes over blanks and commas, and reports whether something is left.
func (p *parser) skip() bool {
	p.rest = strings.TrimLeft(p.rest, " \t\n,")
	return p.rest != ""
}

func (p *parser) take(what string) bool {
	after, found := strings.CutPrefix(p.rest, what)
	p.rest = after
	return found
}

func (p *parser) value() (any, error) {
	switch {
	case !p.skip():
		return nil, errors.New("a value is missing")
	case p.take("{"):
		return p.object()
	case p.take("["):
		return p.array()
	}
	var all choice
	for {
		one, err := p.scalar()
		if err != nil {
			return nil, err
		}
		all = append(all, one)
		if !p.take("|") {
			break
		}
	}
	if len(all) == 1 {
		return all[0], nil
	}
	return all, nil
}

func (p *parser) object() (any, error) {
	fields := object{}
	for {
		switch {
		case !p.skip():
			return nil, errors.New("a } is missing")
		case p.take("}"):
			return fields, nil
		}
		name, after, found := strings.Cut(p.rest, ":")
		if !found || strings.ContainsAny(name, " {}[]") {
			return nil, fmt.Errorf("a field is missing before %.20q", p.rest)
		}
		p.rest = after
		value, err := p.value()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		fields = append(fields, field{name, value})
	}
}

func (p *parser) array() (any, error) {
	all := []any{}
	for {
		switch {
		case !p.skip():
			return nil, errors.New("a ] is missing")
		case p.take("]"):
			return all, nil
		}
		value, err := p.value()
		if err != nil {
			return nil, err
		}
		all = append(all, value)
	}
}

func (p *parser) scalar() (scalar, error) {
	if p.take(`"`) {
		text, after, found := strings.Cut(p.rest, `"`)
		if !found {
			return scalar{}, errors.New("a quote is missing")
		}
		p.rest = after
		return scalar{text, true}, nil
	}
	end := strings.IndexAny(p.rest+" ", " \t\n,|{}[]")
	word := p.rest[:end]
	if word == "" {
		return scalar{}, fmt.Errorf("a word is missing before %.20q", p.rest)
	}
	p.rest = p.rest[end:]
	return scalar{word, false}, nil
}

// choices is how many requests the alternatives in a value make.
func choices(value any) int {
	count := 1
	switch value := value.(type) {
	case object:
		for _, m := range value {
			count *= choices(m.value)
		}
	case []any:
		for _, v := range value {
			count *= choices(v)
		}
	case choice:
		count = len(value)
	}
	return count
}

// chosen returns a value with one alternative for each choice. Counting nth up enumerates all combinations.
func (s *selection) chosen(value any) any {
	switch value := value.(type) {
	case object:
		one := object{}
		for _, m := range value {
			one = append(one, field{m.name, s.chosen(m.value)})
		}
		return one
	case []any:
		one := []any{}
		for _, v := range value {
			one = append(one, s.chosen(v))
		}
		return one
	case choice:
		one := value[s.nth%len(value)]
		s.nth /= len(value)
		s.picked = append(s.picked, one.text)
		return one
	default:
		return value
	}
}

// selection is the number of one of the requests that a value makes.
type selection struct {
	nth    int
	picked []string
}
