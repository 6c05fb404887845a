package acl

import "iter"

// Denies reports whether a binding denies a subject an operation on a resource. A lack of bindings is no denial.
func (a *Authorizer) Denies(s Set, who Subject, op Operation, t ResourceType, name string) bool {
	if a.IsSuperUser(&who) || !t.specific() {
		return false
	}
	q := query{&who, op, a.possibleGroups(s, &who, t)}
	return q.matchName(s.of(t), name)&denied != 0
}

// ResourceNames yields each name and prefix of a type that has bindings.
func (s Set) ResourceNames(t ResourceType) iter.Seq[string] {
	return func(yield func(string) bool) {
		s.of(t).All(func(name string, _ resource) bool { return yield(name) })
	}
}
