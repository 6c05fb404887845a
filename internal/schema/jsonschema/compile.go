package jsonschema

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

const (
	// nodesMax bounds the subschemas in use, each of which takes about 500 bytes.
	nodesMax = 100_000
	// compiledBytesMax bounds the names, URIs and values that are copied. A text can cause more than its own size:
	// each $id repeats those around it, and a $ref can make a schema of a part of an enum.
	compiledBytesMax = 4 * schema.SourceBytesMax
)

// compiler makes the nodes of a schema. It compiles what the root uses, so a definition that nothing refers to is not checked.
// Its first error stays, and makes the rest of its work cheap.
type compiler struct {
	ctx context.Context
	err error
	index

	nodes map[value]*node
	// queue has the nodes in the order in which they were found. A chain of $refs would be too long for recursion.
	queue       []queued
	patterns    map[string]*pattern
	patternSize int
	bytes       int
	omissions   []omission
}

// queued is a node with what it is made from.
type queued struct {
	node  *node
	text  value
	scope *scope
}

func (c *compiler) compile() (*node, error) {
	root := c.node(c.root.root, c.root)
	for i := 0; i < len(c.queue) && c.spend(0); i++ {
		c.fill(c.queue[i])
	}
	c.refuseCycles()
	return root, c.err
}

func (c *compiler) fail(at value, format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%s: %s", c.place(at), fmt.Sprintf(format, args...))
	}
}

func (c *compiler) tooLarge(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w: %s", schema.ErrTooLarge, fmt.Sprintf(format, args...))
	}
}

// spend counts bytes, and reports whether to go on.
func (c *compiler) spend(bytes int) bool {
	c.bytes += bytes
	if c.bytes > compiledBytesMax {
		c.tooLarge("its URIs and values take more than %d bytes", compiledBytesMax)
	}
	if c.err == nil {
		c.err = c.ctx.Err()
	}
	return c.err == nil
}

// place returns the JSON pointer of a value, for a message.
func (c *compiler) place(at value) string {
	var place strings.Builder
	place.WriteString(brief(c.importNames[at.Root()]) + "#")
	for i, name := range at.Steps() {
		if name.Present() {
			place.WriteString(pointerStep(name.Content()))
		} else {
			place.WriteString("/" + strconv.Itoa(i))
		}
	}
	return place.String()
}

// expect reports whether a value is present and of some kinds. It is an error if it is of another.
func (c *compiler) expect(v value, kinds kind) bool {
	if c.err == nil && v.Present() && !v.Is(kinds) {
		c.fail(v, "expected %v, but found %v", kinds, v.Kind())
	}
	return c.err == nil && v.Present()
}

// node returns the node of a subschema, which is filled later. It is nil if there is no subschema.
func (c *compiler) node(v value, outer *scope) *node {
	if !c.expect(v, jsondoc.Object|jsondoc.Boolean) {
		return nil
	}
	n := c.nodes[v]
	if n == nil {
		if len(c.nodes) == nodesMax {
			c.tooLarge("it has more than %d subschemas", nodesMax)
		}
		n = newNode()
		c.nodes[v] = n
		c.queue = append(c.queue, queued{n, v, c.scopeAt(v, outer)})
	}
	return n
}

// keywords reads the keywords of one subschema.
type keywords struct {
	*compiler
	scope  *scope
	values map[string]value
}

func (c *compiler) fill(q queued) {
	n := q.node
	if q.text.Is(jsondoc.Boolean) {
		if !q.text.IsTrue() {
			n.kinds = 0
		}
		return
	}
	k := keywords{c, q.scope, map[string]value{}}
	for name, v := range q.text.Members() {
		if keyword := string(name.Content()); q.scope.draft.knows(keyword) {
			k.values[keyword] = v
		}
	}
	n.hasDefault = k.values["default"].Present()
	for _, keyword := range [...]string{"$ref", "$recursiveRef", "$dynamicRef"} {
		if v := k.values[keyword]; c.expect(v, jsondoc.String) {
			n.all = append(n.all, c.node(c.resolve(v, keyword != "$ref", q.scope)))
		}
	}
	if len(n.all) > 0 && q.scope.draft < draft2019 {
		return // Until then, $ref hid the keywords beside it.
	}
	k.fillKinds(n)
	k.fillApplicators(n)
	k.fillScalars(n)
	k.fillArray(n)
	k.fillObject(n)
}

func (k keywords) schema(keyword string) *node { return k.node(k.values[keyword], k.scope) }

func (k keywords) schemas(keyword string) (nodes []*node) {
	if v := k.values[keyword]; k.expect(v, jsondoc.Array) {
		for _, item := range v.Items() {
			nodes = append(nodes, k.node(item, k.scope))
		}
	}
	return nodes
}

func (k keywords) members(keyword string) []jsondoc.Member {
	if v := k.values[keyword]; k.expect(v, jsondoc.Object) {
		return v.DistinctMembers(false)
	}
	return nil
}

func (k keywords) strings(v value) (all []string) {
	if k.expect(v, jsondoc.Array) {
		for _, item := range v.Items() {
			if k.expect(item, jsondoc.String) {
				all = append(all, string(item.Content()))
			}
		}
	}
	return all
}

func (k keywords) number(keyword string) *number {
	if v := k.values[keyword]; k.expect(v, jsondoc.Number) {
		return &number{jsondoc.ParseDecimal(v.Raw()), brief(v.Raw())}
	}
	return nil
}

// span reads the keywords that are "min" and "max" before a name.
func (k keywords) span(name string, s *span) {
	read := func(v value, count *int) {
		if !k.expect(v, jsondoc.Integer) {
			return
		}
		d := jsondoc.ParseDecimal(v.Raw())
		if d.Sign() < 0 {
			k.fail(v, "a count cannot be negative")
		}
		*count = math.MaxInt
		if digits, ok := d.Shifted(0, 18); ok {
			*count, _ = strconv.Atoi(digits)
		}
	}
	read(k.values["min"+name], &s.min)
	read(k.values["max"+name], &s.max)
}

func (k keywords) fillKinds(n *node) {
	if v := k.values["type"]; k.expect(v, jsondoc.String|jsondoc.Array) {
		n.kinds = 0
		if v.Is(jsondoc.String) {
			n.kinds = k.kindNamed(v, string(v.Content()))
		} else {
			for _, name := range k.strings(v) {
				n.kinds |= k.kindNamed(v, name)
			}
		}
	}
	if v := k.values["enum"]; k.expect(v, jsondoc.Array) {
		var values []value
		for _, item := range v.Items() {
			values = append(values, item)
		}
		n.enums = append(n.enums, k.enum(v, values))
	}
	if v := k.values["const"]; v.Present() {
		n.enums = append(n.enums, k.enum(v, []value{v}))
	}
}

func (k keywords) kindNamed(at value, name string) kind {
	if named := jsondoc.KindNamed(name); named != 0 {
		return named
	}
	k.fail(at, "%q is no type; use %v, or integer", brief(name), jsondoc.Any)
	return 0
}

func (k keywords) enum(text value, values []value) *enum {
	e := &enum{values: values, keys: map[string]bool{}}
	if k.spend(len(text.Raw())) {
		e.text = brief(text.Append(nil, jsondoc.Stored))
		for _, v := range values {
			e.keys[string(v.Append(nil, jsondoc.Key))] = true
			e.kinds |= v.Kind()
		}
	}
	return e
}

func (k keywords) fillApplicators(n *node) {
	n.all = append(n.all, k.schemas("allOf")...)
	for _, keyword := range [...]string{"anyOf", "oneOf"} {
		if k.values[keyword].Present() {
			n.unions = append(n.unions, &union{keyword, k.schemas(keyword)})
		}
	}
	n.not = k.schema("not")
	n.condition = k.schema("if")
	if n.condition != nil {
		n.then, n.otherwise = k.schema("then"), k.schema("else")
	}
}

func (k keywords) fillScalars(n *node) {
	for _, side := range [...]int{-1, 1} {
		inclusive, exclusive := bound{side: side}, bound{side: side, exclusive: true}
		limit := k.number(inclusive.keyword())
		// Draft 4 has a flag where the others have a number. Schemas mix them up, and neither can be mistaken.
		if flag := k.values[exclusive.keyword()]; flag.Is(jsondoc.Boolean) {
			inclusive.exclusive = flag.IsTrue()
		} else if limit := k.number(exclusive.keyword()); limit != nil {
			exclusive.number = *limit
			n.bounds = append(n.bounds, exclusive)
		}
		if limit != nil {
			inclusive.number = *limit
			n.bounds = append(n.bounds, inclusive)
		}
	}
	n.multipleOf = k.number("multipleOf")
	if n.multipleOf != nil && (n.multipleOf.Sign() <= 0 || n.multipleOf.Digits() > jsondoc.DivisorDigitsMax) {
		k.fail(k.values["multipleOf"], "expected a number above 0, of at most %d significant digits", jsondoc.DivisorDigitsMax)
	}
	k.span("Length", &n.length)
	if v := k.values["pattern"]; k.expect(v, jsondoc.String) {
		n.pattern = k.pattern(v, string(v.Content()))
	}
}

func (k keywords) fillArray(n *node) {
	k.span("Items", &n.itemCount)
	if v := k.values["uniqueItems"]; k.expect(v, jsondoc.Boolean) {
		n.unique = v.IsTrue()
	}
	switch items := k.values["items"]; {
	case !items.Is(jsondoc.Array):
		n.tuple, n.rest = k.schemas("prefixItems"), k.schema("items")
	case k.scope.draft < draft2020:
		n.tuple, n.rest = k.schemas("items"), k.schema("additionalItems")
	default:
		k.fail(items, "draft 2020-12 has one schema here; put a tuple into prefixItems")
	}
	n.contains, n.containsMarks = k.schema("contains"), k.scope.draft == draft2020
	k.span("Contains", &n.containsCount)
	n.unevaluatedItems = k.schema("unevaluatedItems")
}

func (k keywords) fillObject(n *node) {
	k.span("Properties", &n.propertyCount)
	for _, m := range k.members("properties") {
		if n.properties == nil {
			n.properties = map[string]*node{}
		}
		name := string(m.Name)
		n.names, n.properties[name] = append(n.names, name), k.node(m.Value, k.scope)
	}
	for _, m := range k.members("patternProperties") {
		n.patterns = append(n.patterns, patternProperty{k.pattern(m.Value, string(m.Name)), k.node(m.Value, k.scope)})
	}
	for _, name := range k.strings(k.values["required"]) {
		if n.required == nil {
			n.required = map[string]int{}
		}
		if _, twice := n.required[name]; !twice {
			n.required[name], n.requiredNames = len(n.requiredNames), append(n.requiredNames, name)
		}
	}
	for _, keyword := range [...]string{"dependencies", "dependentRequired", "dependentSchemas"} {
		for _, m := range k.members(keyword) {
			d := dependency{name: string(m.Name)}
			if m.Value.Is(jsondoc.Array) {
				d.needs = k.strings(m.Value)
			} else {
				d.schema = k.node(m.Value, k.scope)
			}
			n.dependencies = append(n.dependencies, d)
		}
	}
	n.additional, n.propertyNames = k.schema("additionalProperties"), k.schema("propertyNames")
	n.unevaluatedProperties = k.schema("unevaluatedProperties")
}

// refuseCycles establishes the invariant of node. A schema with such a cycle has no meaning.
func (c *compiler) refuseCycles() {
	texts := make(map[*node]value, len(c.queue))
	for _, q := range c.queue {
		texts[q.node] = q.text
	}
	const visiting = -1
	heights := make(map[*node]int, len(c.queue))
	var visit func(n *node, depth int) int
	visit = func(n *node, depth int) int {
		switch {
		case n == nil || c.err != nil:
			return 0
		case heights[n] == visiting:
			c.fail(texts[n], "it refers to itself for the same value; a recursion has to pass through a property or an item")
		case depth+max(heights[n], 1) > schema.DepthMax:
			c.tooLarge("more than %d subschemas lead to each other for the same value, at %s", schema.DepthMax, c.place(texts[n]))
		case heights[n] == 0:
			heights[n] = visiting
			height := 0
			for _, inner := range n.inPlace() {
				height = max(height, visit(inner, depth+1))
			}
			heights[n] = height + 1
		}
		return heights[n]
	}
	for _, q := range c.queue {
		visit(q.node, 0)
	}
}
