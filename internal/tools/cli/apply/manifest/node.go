package manifest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	// valuesMax bounds the values that are read from all files, counting each use of an anchor, and each ACL.
	valuesMax = 2_000_000
	// mergesMax bounds how deeply merge keys (<<) are nested.
	mergesMax = 16
)

// node is a YAML value of a file. Its methods report what does not fit to the reader, and then return a zero value. A scalar
// is taken by its text, since YAML would turn 1e3, 010 and no into other values.
type node struct {
	r          *reader
	file       *file
	kubernetes bool       // it is part of a Kubernetes resource
	delimited  bool       // it is a key, or a value within braces
	name       string     // its key, for errors
	line       int        // of its key
	key        *yaml.Node // nil unless it is an entry of a mapping
	yaml       *yaml.Node // nil if it is not there
}

// file is a file that is read.
type file struct {
	path  string
	lines []string
}

func (n node) at() Position { return Position{n.file.path, n.line} }

func (n node) failf(format string, args ...any) {
	n.fail(Problem{n.at(), fmt.Sprintf(format, args...)})
}

func (n node) fail(p Problem) {
	if len(n.r.problems) <= problemsShown && !slices.Contains(n.r.problems, p) {
		n.r.problems = append(n.r.problems, p)
	}
}

// count counts one more value, and reports whether it is within the limit.
func (n node) count() bool {
	n.r.values++
	if n.r.values == valuesMax {
		n.failf("the files have more than %d values, with every use of an anchor; apply them separately", valuesMax)
	}
	return n.r.values < valuesMax
}

func (n node) child(name string, line int, value *yaml.Node) node {
	if value.Kind == yaml.AliasNode {
		value = value.Alias
	}
	return node{r: n.r, file: n.file, kubernetes: n.kubernetes, name: name, line: line, yaml: value}
}

func (n node) given() bool { return n.yaml != nil }
func (n node) null() bool  { return n.yaml == nil || n.yaml.ShortTag() == "!!null" }

func (n node) isList() bool { return n.given() && n.yaml.Kind == yaml.SequenceNode }

// text returns a scalar that is not empty, or "" if the node is not given.
func (n node) text() string {
	if n.given() && n.yaml.Kind == yaml.ScalarNode && n.yaml.Value == "" {
		n.failf("%.100s is empty", n.name)
		return ""
	}
	return n.value()
}

// value is like text, but allows "".
func (n node) value() string {
	switch {
	case !n.given():
	case n.null():
		n.failf("%.100s has no value", n.name)
	case n.yaml.Kind != yaml.ScalarNode:
		n.failf("%.100s must be one value, not a list or a mapping; write no space after a colon in it, or put it in quotes", n.name)
	case !strings.HasPrefix(n.yaml.ShortTag(), "!!") || n.yaml.ShortTag() == "!!binary":
		n.failf("%.100s has the tag %.40s, which means nothing here", n.name, n.yaml.Tag)
	default:
		return n.yaml.Value
	}
	return ""
}

// oneOf returns the text, which must be one of some words. It returns the first of them if the node is not given.
func (n node) oneOf(words ...string) string {
	text := n.text()
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, text) }); i >= 0 {
		return words[i]
	}
	if text != "" {
		n.failf("%s is %.100q; write one of %s", n.name, text, strings.Join(words, ", "))
	}
	return words[0]
}

func (n node) flag() bool { return n.oneOf("false", "true") == "true" }

// number returns a number from 1 to most, or 0 if the node is not given.
func (n node) number(most int64) int64 {
	text := n.text()
	if text != "" && n.kubernetes {
		text = n.numberText()
	}
	value, err := strconv.ParseInt(text, 10, 64)
	if text != "" && (err != nil || value < 1 || value > most || text[0] == '0') {
		n.failf("%s is %.100q; write a whole number from 1 to %d", n.name, text, most)
		return 0
	}
	return value
}

// items returns the items of a list. Any other value is a list of one.
func (n node) items() (all []node) {
	if n.null() {
		return nil
	}
	if !n.isList() {
		return []node{n}
	}
	for _, item := range n.yaml.Content {
		if !n.count() {
			break
		}
		all = append(all, n.child(n.name, item.Line, item))
	}
	return all
}

// texts returns the texts of a list that has at least one, or nil if the node is not given.
func (n node) texts() (all []string) {
	items := n.items()
	if n.given() && len(items) == 0 {
		n.failf("%s has no value", n.name)
	}
	for _, item := range items {
		if text := item.text(); text != "" {
			all = append(all, text)
		}
	}
	return all
}

// entries returns the values of a mapping, each named by its key.
func (n node) entries() []node { return n.merged(0) }

func (n node) merged(depth int) (all []node) {
	switch {
	case n.null():
		return nil
	case n.yaml.Kind != yaml.MappingNode:
		n.failf("%.100s must be a mapping, with a line NAME: VALUE for each entry", n.name)
		return nil
	case depth > mergesMax:
		n.failf("merge keys are nested more than %d deep, or an anchor includes itself", mergesMax)
		return nil
	}
	var inherited []node
	lines := map[string]int{}
	for i := 0; i < len(n.yaml.Content) && n.count(); i += 2 {
		key := n.child("a name", n.yaml.Content[i].Line, n.yaml.Content[i])
		if key.yaml.ShortTag() == "!!merge" {
			for _, from := range n.child("<<", key.line, n.yaml.Content[i+1]).items() {
				inherited = append(inherited, from.merged(depth+1)...)
			}
			continue
		}
		name := key.yaml.Value
		if key.yaml.Kind != yaml.ScalarNode || name == "" {
			name = key.text()
		}
		if first, repeated := lines[name]; repeated {
			key.failf("%.100s is given twice, first in line %d", name, first)
		} else if name != "" {
			lines[name] = key.line
			entry := n.child(name, key.line, n.yaml.Content[i+1])
			entry.key, entry.delimited = key.yaml, n.yaml.Style&yaml.FlowStyle != 0
			all = append(all, entry)
		}
	}
	for _, entry := range inherited {
		if _, overridden := lines[entry.name]; !overridden {
			lines[entry.name] = entry.line
			all = append(all, entry)
		}
	}
	return all
}

// fields is a mapping whose keys are fixed.
type fields struct {
	node
	all []node
}

// fields returns a mapping. It refuses keys other than the known ones, unless none are given.
func (n node) fields(known ...string) fields {
	f := fields{n, n.entries()}
	for _, field := range f.all {
		if len(known) == 0 || slices.Contains(known, field.name) {
			continue
		}
		if near := settings.Nearest(field.name, slices.Values(known)); near != "" {
			field.failf("unknown field %.100q; did you mean %s?", field.name, near)
		} else {
			field.failf("unknown field %.100q; the fields here are %s", field.name, strings.Join(known, ", "))
		}
	}
	return f
}

// get returns a field, which may not be given. Kubernetes drops a field that is null.
func (f fields) get(name string) node {
	if i := slices.IndexFunc(f.all, func(n node) bool { return n.name == name && !(n.kubernetes && n.null()) }); i >= 0 {
		return f.all[i]
	}
	return node{r: f.r, file: f.file, name: name, line: f.line}
}

// need returns a field that must be there, even if it is null.
func (f fields) need(name string) node {
	if i := slices.IndexFunc(f.all, func(n node) bool { return n.name == name }); i >= 0 {
		return f.all[i]
	}
	f.failf("%s is missing", name)
	return f.get(name)
}
