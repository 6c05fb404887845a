package avro

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/schema"
)

// The limits of a comparison. Each type of one schema can meet each of the other.
const (
	comparedMax = 50_000_000 // types, fields, symbols and aliases
	findingsMax = 200_000    // what is remembered: pairs of named types, and differences
	// comparedDepthMax is above schema.DepthMax, because a type that is used by name adds no depth to the text.
	comparedDepthMax = 10 * schema.DepthMax
)

// finding is why a reader cannot read a writer: a reason, or the findings further in. Nil means that it can. Findings
// have no absolute place, so that the one for a pair of named types holds wherever they meet.
type finding struct {
	step   string // from the outer finding's place to this one's: a field's name, "[]" or nothing
	reason func() string
	inner  []*finding
}

// comparison applies the rules of Java's SchemaCompatibility, and ends each reason with Java's name for it. Unlike Java, it
// does not count on a default that no reader can fill in, and it compares logical types.
type comparison struct {
	ctx context.Context
	// pairs has the findings for a reader's and a writer's named type. It has nil while they are being compared, so
	// recursive types are compatible unless something else in them is not.
	pairs                     map[[2]*node]*finding
	compared, findings, depth int
	defaults                  defaults
	err                       error
}

func (s *parsed) Incompatibilities(ctx context.Context, writer schema.Schema) ([]string, error) {
	w, ok := writer.(*parsed)
	if !ok {
		return []string{fmt.Sprintf("the reader is %s, and the writer is %s", s.Format(), writer.Format())}, nil
	}
	c := comparison{ctx: ctx, pairs: map[[2]*node]*finding{}, defaults: defaults{knownSymbols: true}, err: ctx.Err()}
	found := c.compare(s.root, w.root)
	if c.err != nil || found == nil {
		return nil, c.err
	}
	return found.appendReasons(nil, nil), nil
}

func (f *finding) appendReasons(reasons, steps []string) []string {
	switch {
	case f.step == "" || len(steps) == schema.DepthMax:
	case f.step == "[]":
		steps = append(steps, f.step)
	default:
		steps = append(steps, "."+f.step)
	}
	if f.reason != nil {
		return append(reasons, (&schema.FieldError{Path: joinPath(steps), Reason: f.reason()}).Error())
	}
	for _, inner := range f.inner {
		if len(reasons) < schema.ReasonsMax {
			reasons = inner.appendReasons(reasons, steps)
		}
	}
	return reasons
}

// spend counts work, and reports whether the comparison may go on.
func (c *comparison) spend(work int) bool {
	const between = 1 << 12
	before := c.compared
	c.compared += work
	switch {
	case c.err != nil:
	case c.compared > comparedMax || len(c.pairs)+c.findings > findingsMax || c.depth > comparedDepthMax:
		c.err = fmt.Errorf("%w to compare: the limits are %d steps, %d pairs of types and differences, and a depth of %d",
			schema.ErrTooLarge, comparedMax, findingsMax, comparedDepthMax)
	case before/between != c.compared/between:
		c.err = c.ctx.Err()
	}
	return c.err == nil
}

// because returns a finding whose text is made only if it is reported.
func (c *comparison) because(format string, args ...any) *finding {
	c.findings++
	return &finding{reason: func() string { return fmt.Sprintf(format, args...) }}
}

// add returns f, which may be nil, with what was found a step further in, which may be nil too.
func (c *comparison) add(f *finding, step string, inner *finding) *finding {
	if inner == nil {
		return f
	}
	if f == nil {
		f = &finding{}
	}
	if len(f.inner) < schema.ReasonsMax {
		c.findings++
		f.inner = append(f.inner, &finding{step: step, inner: []*finding{inner}})
	}
	return f
}

func (c *comparison) compare(reader, writer *node) (found *finding) {
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case !c.spend(1):
	case writer.kind == kindUnion:
		for _, branch := range writer.branches {
			found = c.add(found, "", c.compare(reader, branch))
		}
	case reader.kind == kindUnion:
		return c.chooseBranch(reader, writer)
	case reader.kind != writer.kind && !promotes(writer.kind, reader.kind):
		return c.because("the reader's %s cannot read the writer's %s (TYPE_MISMATCH)", reader, writer)
	case misreads(reader, writer):
		return c.because("the reader's %s would give another meaning to the writer's %s: keep the logical type, or add a new field",
			cmp.Or(reader.logical.String(), reader.kind.String()), cmp.Or(writer.logical.String(), writer.kind.String()))
	case reader.items != nil:
		return c.add(found, "[]", c.compare(reader.items, writer.items))
	case reader.named():
		pair := [2]*node{reader, writer}
		if known, ok := c.pairs[pair]; ok {
			return known
		}
		c.pairs[pair] = nil
		found = c.compareNamed(reader, writer)
		c.pairs[pair] = found
	}
	return found
}

func promotes(from, to kind) bool {
	return kindInt <= from && from < to && to <= kindDouble || from == kindBytes && to == kindString || from == kindString && to == kindBytes
}

// misreads reports whether a reader that can decode a value would take it for another, as 12.50 for 1.250, or milliseconds for
// microseconds. A type may gain or lose a logical type, since the stored value stays what it is, and a decimal may get more digits.
func misreads(reader, writer *node) bool {
	r, w := reader.logical, writer.logical
	if r.name == "" || w.name == "" {
		return reader.kind != writer.kind && (r.name != "" || w.isDecimal())
	}
	return r.name != w.name || r.declared.scale != w.declared.scale || r.declared.precision < w.declared.precision
}

// chooseBranch looks for a branch that reads the writer. As in a reader, one with its type and name comes before one to
// which it can be promoted.
func (c *comparison) chooseBranch(union, writer *node) (closest *finding) {
	var promoted *node
	for _, branch := range union.branches {
		if !c.spend(1) {
			return nil
		}
		if promoted == nil && promotes(writer.kind, branch.kind) {
			promoted = branch
		}
		if branch.kind != writer.kind || !c.sameName(branch, writer) {
			continue
		}
		if closest = c.compare(branch, writer); closest == nil {
			return nil
		}
	}
	if closest != nil {
		return closest
	}
	if promoted != nil {
		return c.compare(promoted, writer)
	}
	return c.because("the reader's %s has no branch for the writer's %s: add one (MISSING_UNION_BRANCH)", union, writer)
}

// sameName ignores namespaces, except in aliases.
func (c *comparison) sameName(reader, writer *node) bool {
	return reader.name.simple == writer.name.simple || c.spend(len(reader.aliases)) && slices.Contains(reader.aliases, writer.name)
}

func (c *comparison) compareNamed(reader, writer *node) (found *finding) {
	if !c.sameName(reader, writer) {
		found = c.add(found, "", c.because("the reader's %s is called %s by the writer: keep the name, or add it as an alias (NAME_MISMATCH)",
			reader, writer.name))
	}
	if reader.size != writer.size {
		found = c.add(found, "", c.because("the reader's %s has %d bytes, and the writer's has %d (FIXED_SIZE_MISMATCH)",
			reader, reader.size, writer.size))
	}
	if reader.defaultSymbol == nil && c.spend(len(writer.symbols)) {
		var missing []string
		for _, symbol := range writer.symbols {
			if _, ok := reader.index[symbol]; !ok && len(missing) <= listedMax {
				missing = append(missing, symbol)
			}
		}
		if missing != nil {
			found = c.add(found, "", c.because("the reader's %s lacks the writer's %s: add them, or give the enum a default (MISSING_ENUM_SYMBOLS)",
				reader, symbols(missing)))
		}
	}
	for _, f := range reader.fields {
		if !c.spend(1 + len(f.aliases)) {
			break
		}
		found = c.add(found, f.name, c.compareField(f, writer))
	}
	return found
}

// symbols are listed in a message.
type symbols []string

func (s symbols) String() string { return "symbols [" + list(s) + "]" }

func (c *comparison) compareField(f *field, writer *node) *finding {
	position, written := writer.index[f.name]
	for _, alias := range f.aliases {
		if i, ok := writer.index[alias]; ok && written {
			return c.because("its name and aliases match both %q and %q of the writer: remove the alias", writer.fields[position].name, alias)
		} else if ok {
			position, written = i, true
		}
	}
	switch {
	case written:
		return c.compare(f.typ, writer.fields[position].typ)
	case f.defaultValue == nil:
		return c.because("the writer lacks it, and the reader has no default for it: give it one (READER_FIELD_MISSING_DEFAULT_VALUE)")
	case !c.defaults.has(f):
		c.err = cmp.Or(c.err, c.defaults.err())
		return c.because("the writer lacks it, and the reader's default, %s, does not fit its type %s: correct it (READER_FIELD_MISSING_DEFAULT_VALUE)",
			f.defaultValue, f.typ)
	}
	return nil
}
