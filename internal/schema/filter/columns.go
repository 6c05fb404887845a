package filter

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

const (
	// cellBytesMax bounds the text of a Cell.
	cellBytesMax = 200
	// pathBytesMax bounds a column's path. Fields leaves out longer ones.
	pathBytesMax = 300
	// FieldsMax is how many fields Fields collects. A map with ids as its keys has a field for each.
	FieldsMax = 300
)

// Cell is what a record has at a path.
type Cell struct {
	// Text is the characters of a string, or else JSON with the record's own digits. Several values are shown as an array.
	Text     string `json:"text"`
	IsString bool   `json:"string,omitempty"`
	// Cut is set if Text is only the beginning.
	Cut bool `json:"cut,omitempty"`
}

func cellOf(value jsondoc.Value) *Cell {
	if value.Is(jsondoc.String) {
		return newCell(value.Content(), true)
	}
	return newCell(value.Raw(), false)
}

func newCell(text []byte, isString bool) *Cell {
	kept := text[:min(len(text), cellBytesMax)]
	return &Cell{Text: strings.ToValidUTF8(string(kept), ""), IsString: isString, Cut: len(kept) < len(text)}
}

// Columns extracts the values at some paths from records. It is not for concurrent use.
type Columns struct {
	parser
	columns []column
}

type column struct {
	path []step
	in   *side
}

// CompileColumns parses paths, which are written as in an expression.
func CompileColumns(paths []string) (*Columns, error) {
	c := new(Columns)
	for _, text := range paths {
		c.text, c.rest = text, text
		if len(text) > pathBytesMax || !utf8.ValidString(text) {
			c.failf("a field has at most %d bytes of UTF-8", pathBytesMax)
		}
		path, in := c.path()
		if c.rest != "" {
			c.failf(`expected the end; write an unusual name as ["first name"]`)
		}
		if c.err != nil {
			return nil, fmt.Errorf("`%.100s` is no field: %s", text, c.err.Reason)
		}
		c.columns, in.used = append(c.columns, column{path, in}), true
	}
	return c, nil
}

// Cells returns a record's cell for each column, or nil where the record has no such field.
func (c *Columns) Cells(key, value Part) []*Cell {
	c.key.read(key)
	c.value.read(value)
	cells := make([]*Cell, len(c.columns))
	for i, one := range c.columns {
		cells[i] = one.cell()
	}
	return cells
}

// visit calls f with the values at the column's path, until it returns true. The other Protobuf messages that the record may
// be count only if the first has no such value.
func (c column) visit(f func(jsondoc.Value) bool) {
	found := false
	c.in.holds(c.in.root, c.path, func(value jsondoc.Value) bool {
		found = true
		return f(value)
	})
	if !found && c.in.format == schema.Protobuf {
		c.in.meets(c.path, f)
	}
}

func (c column) cell() (found *Cell) {
	if !slices.ContainsFunc(c.path, func(s step) bool { return s.each }) {
		c.visit(func(value jsondoc.Value) bool {
			found = cellOf(value)
			return true
		})
		return found
	}
	var list []byte
	c.visit(func(value jsondoc.Value) bool {
		raw := value.Raw()
		list = append(append(list, ','), raw[:min(len(raw), cellBytesMax)]...)
		return len(list) > cellBytesMax
	})
	if list == nil {
		return nil
	}
	list[0] = '['
	return newCell(append(list, ']'), false)
}

// Field is a path that records have, with one of its values.
type Field struct {
	Path    string `json:"path"`
	Example *Cell  `json:"example"`
}

// Fields collects the paths that lead to the strings, numbers, booleans and nulls of records. The zero value is ready to use.
type Fields struct {
	// Found has the fields in the order in which they first appeared, up to FieldsMax.
	Found []Field

	index map[string]int
	side  side
}

// Add adds the fields of a record. A key or value that is no object or array has none.
func (f *Fields) Add(key, value Part) {
	if f.index == nil {
		f.index, f.side.used = map[string]int{}, true
	}
	f.addPart("", value)
	f.addPart("$key", key)
}

func (f *Fields) addPart(path string, p Part) {
	f.side.read(p)
	if f.side.root.Is(jsondoc.Object | jsondoc.Array) {
		f.walk(path, f.side.root)
	}
}

func (f *Fields) walk(path string, value jsondoc.Value) {
	if _, inner := f.side.unwrap(value); inner.Present() {
		value = inner
	}
	switch {
	case len(path) > pathBytesMax || len(f.Found) == FieldsMax:
	case value.Is(jsondoc.Object):
		for name, member := range value.Members() {
			if f.side.format != schema.Protobuf || value != f.side.root || string(name.Content()) != schema.OtherKey {
				f.walk(memberPath(path, string(name.Content())), member)
				continue
			}
			for _, other := range member.Items() {
				f.walk(path, other)
			}
		}
	case value.Is(jsondoc.Array):
		path += "[*]"
		for _, item := range value.Items() {
			f.walk(path, item)
		}
	case path != "":
		f.note(path, value)
	}
}

// note adds a field. Any value is a better example than null.
func (f *Fields) note(path string, value jsondoc.Value) {
	if at, seen := f.index[path]; !seen {
		f.index[path] = len(f.Found)
		f.Found = append(f.Found, Field{path, cellOf(value)})
	} else if *f.Found[at].Example == (Cell{Text: "null"}) {
		f.Found[at].Example = cellOf(value)
	}
}

// memberPath appends a member's name to a path, in quotes if the parser needs them.
func memberPath(path, name string) string {
	plain := name != "" && name[0] != '$' && !strings.ContainsFunc(name, func(r rune) bool { return !isInWord(r) })
	switch {
	case plain && path == "":
		return name
	case plain:
		return path + "." + name
	}
	var quoted strings.Builder
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(name) // a string always has an encoding
	return path + "[" + strings.TrimSuffix(quoted.String(), "\n") + "]"
}
