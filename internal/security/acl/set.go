package acl

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/radix"
)

// Set is an immutable set of bindings. The zero value is empty.
//
// Bindings are indexed by resource, then by principal, then by host. A decision therefore visits only those that match
// its subject, and a change copies only the path to its binding.
type Set struct {
	// types is a pointer so that the empty Set, which most images copy, is small.
	types *[typesEnd]ofType
	count int
}

// ofType has the bindings of one resource type.
type ofType struct {
	resources *radix.Tree[resource]
	// byPrincipal has the names of the resources that have bindings of a principal. Its key is that of principals.
	byPrincipal *radix.Tree[*radix.Tree[bool]]
	// deniedGroups counts the denials of each group.
	deniedGroups *radix.Tree[int]
}

type (
	// resource has the bindings of one type and name.
	resource struct{ literal, prefixed *principals }
	// principals is keyed by the name without the type, so that a decision need not concatenate the two.
	principals = radix.Tree[*hosts]
	// hosts is keyed by hostKey.
	hosts = radix.Tree[*entries]
	// entries are never empty, and are in the order of compareEntries.
	entries []entry
)

// entry is a binding without its resource.
type entry struct {
	principal, host string
	operation       Operation
	permission      Permission
}

func (e entry) on(t ResourceType, name string, p Pattern) Binding {
	return Binding{t, name, p, e.principal, e.host, e.operation, e.permission}
}

func compareEntries(a, b entry) int { return Compare(a.on(0, "", 0), b.on(0, "", 0)) }

// place is the position of a binding in a Set, or where it would be inserted, with the nodes on the path to it.
type place struct {
	resource           resource
	principals         *principals
	hosts              *hosts
	entries            entries
	principal, hostKey string
	entry              entry
	index              int
	found              bool
}

func (s *Set) find(b Binding) place {
	p := place{resource: s.of(b.Type).Get(b.Name), hostKey: hostKey(b.Host), entry: entry{b.Principal, b.Host, b.Operation, b.Permission}}
	p.principal = principalKey(b.Principal)
	p.principals = *p.resource.of(b.Pattern)
	p.hosts = p.principals.Get(p.principal)
	if filed := p.hosts.Get(p.hostKey); filed != nil {
		p.entries = *filed
	}
	p.index, p.found = slices.BinarySearchFunc(p.entries, p.entry, compareEntries)
	return p
}

// principalKey returns the name of a principal that is written as TYPE:NAME.
func principalKey(principal string) string {
	_, name, _ := strings.Cut(principal, ":")
	return name
}

func (r *resource) of(p Pattern) **principals {
	if p == Prefixed {
		return &r.prefixed
	}
	return &r.literal
}

// hasPlace reports whether a binding has a specific resource type and pattern, as every valid one does.
func (b Binding) hasPlace() bool { return b.Type.specific() && b.Pattern.specific() }

// Len is the number of bindings.
func (s Set) Len() int { return s.count }

// Has reports whether exactly this binding is in the set.
func (s Set) Has(b Binding) bool { return b.hasPlace() && s.find(b).found }

// With returns the set with some bindings added, and then some removed. Its cost depends on their number, and hardly
// on the set's size. A binding with an invalid type or pattern is ignored.
func (s Set) With(add, remove []Binding) Set {
	var own [typesEnd]ofType
	if s.types != nil {
		own = *s.types
	}
	s.types = &own
	for _, b := range add {
		s.put(b, true)
	}
	for _, b := range remove {
		s.put(b, false)
	}
	if s.count == 0 {
		return Set{}
	}
	return s
}

// put adds a binding if wanted is true, and otherwise removes it.
func (s *Set) put(b Binding, wanted bool) {
	if !b.hasPlace() {
		return
	}
	p := s.find(b)
	var filed *entries
	step := 1
	switch {
	case p.found == wanted:
		return
	case wanted:
		filed = new(slices.Concat(p.entries[:p.index], entries{p.entry}, p.entries[p.index:]))
	default:
		step = -1
		if len(p.entries) > 1 {
			filed = new(slices.Concat(p.entries[:p.index], p.entries[p.index+1:]))
		}
	}
	*p.resource.of(b.Pattern) = p.principals.With(p.principal, p.hosts.With(p.hostKey, filed))
	t := &s.types[b.Type]
	s.count += step
	if group, ok := b.Group(); ok && b.Permission == Deny && group != wildcard {
		t.deniedGroups = t.deniedGroups.With(group, t.deniedGroups.Get(group)+step)
	}
	t.resources = t.resources.With(b.Name, p.resource)
	names := t.byPrincipal.Get(p.principal)
	if named := p.resource.literal.Get(p.principal) != nil || p.resource.prefixed.Get(p.principal) != nil; named != names.Get(b.Name) {
		t.byPrincipal = t.byPrincipal.With(p.principal, names.With(b.Name, named))
	}
}

func (s Set) of(t ResourceType) *radix.Tree[resource] {
	if s.types == nil {
		return nil
	}
	return s.types[t].resources
}

// namesOf returns the names of the resources that have bindings of a principal with a name.
func (s Set) namesOf(t ResourceType, principal string) *radix.Tree[bool] {
	if s.types == nil {
		return nil
	}
	return s.types[t].byPrincipal.Get(principal)
}
