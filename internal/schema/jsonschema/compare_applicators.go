package jsonschema

import "strings"

import "strconv"

// compareUnion looks for a branch of the reader that accepts all of the writer.
func (c *comparer) compareUnion(u *union, w writer) {
	first := c.lastBranch[u]
	for i := range u.branches {
		at := (first + i) % len(u.branches)
		if !c.more(1) {
			return
		}
		if c.covers(u.branches[at], w) {
			c.lastBranch[u] = at
			return
		}
	}
	c.failed = true
	if !c.more(1) {
		return
	}
	// If only one branch is of the writer's type, its differences say more.
	var alike []int
	for i, branch := range u.branches {
		if c.writerOf(branch).kinds&w.kinds != 0 {
			alike = append(alike, i)
		}
	}
	if len(alike) == 1 {
		c.require(step{u.keyword, strconv.Itoa(alike[0])}, u.branches[alike[0]], w)
		return
	}
	var what strings.Builder
	what.WriteString(w.kinds.String())
	for _, n := range w.nodes {
		if len(n.names) > 0 {
			what.WriteString(" with the property " + strconv.Quote(brief(n.names[0])))
			break
		}
	}
	c.differAt(step{keyword: u.keyword}, "SUM_TYPE_NARROWED", "no branch of the reader accepts all of the writer's %s", what.String())
}

// compareNot requires that the writer excludes what the reader excludes. For that, the two change sides.
func (c *comparer) compareNot(r *node, w writer) {
	if r.not == nil || !c.more(1) {
		return
	}
	excluded := c.writerOf(r.not).only(w.kinds)
	if excluded.kinds != 0 && !c.some(w, func(n *node) bool { return n.not != nil && c.covers(n.not, excluded) }) {
		c.differAt(step{keyword: "not"}, "NOT_TYPE_EXTENDED", "the reader excludes values that the writer does not")
	}
}

// equivalent reports whether two nodes accept the same values.
func (c *comparer) equivalent(a, b *node) bool {
	return c.covers(a, c.writerOf(b)) && c.covers(b, c.writerOf(a))
}

// compareCondition compares then with then and else with else if the writer has the same if, and otherwise both with all of the writer.
func (c *comparer) compareCondition(r *node, w writer) {
	if r.condition == nil || !c.more(1) {
		return
	}
	then, otherwise := w, w
	for _, n := range w.nodes {
		if n.condition != nil && c.equivalent(r.condition, n.condition) {
			then, otherwise = c.and(then, n.then), c.and(otherwise, n.otherwise)
		}
	}
	c.require(step{keyword: "then"}, r.then, then)
	c.require(step{keyword: "else"}, r.otherwise, otherwise)
}
