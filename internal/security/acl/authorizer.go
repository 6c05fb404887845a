package acl

import (
	"net/netip"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/radix"
)

// Config holds the settings that affect decisions besides the ACLs.
type Config struct {
	SuperUsers   []model.Principal // super.users
	AllowIfNoACL bool              // allow.everyone.if.no.acl.found
	ReadsClaims  bool              // a listener has sasl.oauthbearer.groups.claim.name
}

// Authorizer decides by its Config and the Set that each call passes.
type Authorizer struct {
	config      Config
	superGroups []string // the names of the groups among the super users
}

// NewAuthorizer returns an authorizer with its own copy of the configuration.
func NewAuthorizer(c Config) *Authorizer {
	c.SuperUsers = slices.Clone(c.SuperUsers)
	a := &Authorizer{config: c}
	for _, p := range c.SuperUsers {
		if p.Type == groupType {
			a.superGroups = append(a.superGroups, p.Name)
		}
	}
	return a
}

// Subject is a client's principal, address and groups. The address's zone is ignored.
type Subject struct {
	Principal model.Principal
	Host      netip.Addr
	// Listed has the names of the cluster's groups that list the principal.
	Listed []string
	Claim  Claim
}

// IsSuperUser reports whether super.users names a subject, or one of its groups.
func (a *Authorizer) IsSuperUser(who *Subject) bool {
	return slices.Contains(a.config.SuperUsers, who.Principal) || who.hasGroups() && a.inSuperGroup(who)
}

func (a *Authorizer) inSuperGroup(who *Subject) bool {
	if len(a.superGroups) == 0 {
		return false
	}
	for name := range who.Groups {
		if slices.Contains(a.superGroups, name) {
			return true
		}
	}
	return false
}

// Allows reports whether a subject may perform an operation on a resource. It does not allocate.
func (a *Authorizer) Allows(s Set, who Subject, op Operation, t ResourceType, name string) bool {
	if a.IsSuperUser(&who) {
		return true
	}
	if !t.specific() {
		return false
	}
	q := query{&who, op, a.possibleGroups(s, &who, t)}
	v := q.matchName(s.of(t), name)
	if v&hasBindings == 0 {
		return a.config.AllowIfNoACL
	}
	return v&denied == 0 && v&(allowed|implied) != 0
}

// probeName is the resource that Kafka's authorizeByResourceType tries first, to catch super users. ACLs on this name
// affect the result, so it has to be the same as Kafka's.
const probeName = "hardcode"

// AllowsAny reports whether a subject may perform an operation on at least one resource of a type, like Kafka's
// authorizeByResourceType: an idempotent producer must be able to write somewhere. It may visit every name that has
// bindings of the subject's principal, of its groups or of User:*.
func (a *Authorizer) AllowsAny(s Set, who Subject, op Operation, t ResourceType) bool {
	if a.Allows(s, who, op, t, probeName) {
		return true
	}
	if !t.specific() {
		return false
	}
	q := query{&who, op, a.possibleGroups(s, &who, t)}
	if v := q.match(s.of(t).Get(wildcard).literal); v&(allowed|denied) != 0 {
		return v&denied == 0
	}
	for principal := range who.keys {
		for name := range s.namesOf(t, principal).All {
			if q.allowedAt(s.of(t), name) {
				return true
			}
		}
	}
	return false
}

// keys yields the keys under which a Set has the bindings that can allow the subject something.
func (s *Subject) keys(yield func(string) bool) {
	if yield(s.Principal.Name) && yield(wildcard) {
		s.Groups(yield)
	}
}

// allowedAt reports whether a binding with a name allows the operation without being overridden by a denial. As in
// Kafka, implied operations do not count here.
func (q *query) allowedAt(resources *radix.Tree[resource], name string) bool {
	var prefixes matchResult
	radix.VisitPrefixes(resources, name, func(_ string, r resource) { prefixes |= q.match(r.prefixed) })
	return prefixes&denied == 0 && (prefixes&allowed != 0 || q.match(resources.Get(name).literal)&(allowed|denied) == allowed)
}

// DeniesAll reports whether a subject has no right on any resource of a type, because no binding names it. If it
// returns false, the subject may still have none.
func (a *Authorizer) DeniesAll(s Set, who Subject, t ResourceType) bool {
	for principal := range who.keys {
		if s.namesOf(t, principal) != nil {
			return false
		}
	}
	return !a.config.AllowIfNoACL && !a.IsSuperUser(&who)
}

// possibleGroups returns the groups whose denials apply to a subject although it is not known to be in them.
func (a *Authorizer) possibleGroups(s Set, who *Subject, t ResourceType) *radix.Tree[int] {
	if !a.config.ReadsClaims || who.Claim != UnknownClaim || s.types == nil {
		return nil
	}
	return s.types[t].deniedGroups
}

// query is a subject and an operation to match against bindings.
type query struct {
	*Subject
	operation      Operation
	possibleGroups *radix.Tree[int]
}

// matchResult is a set of flags that says how bindings match a query.
type matchResult uint8

const (
	hasBindings matchResult = 1 << iota // the resource has bindings, for any principal
	allowed
	implied // an allowed operation implies this one
	denied
)

// matchName matches the query against the bindings of all patterns that cover a name.
func (q *query) matchName(resources *radix.Tree[resource], name string) matchResult {
	v := q.match(resources.Get(wildcard).literal)
	radix.VisitPrefixes(resources, name, func(prefix string, r resource) {
		v |= q.match(r.prefixed)
		if len(prefix) == len(name) {
			v |= q.match(r.literal)
		}
	})
	return v
}

// match matches the query against the bindings of one resource pattern, as its principal, as User:* and as its groups.
func (q *query) match(p *principals) matchResult {
	if p == nil {
		return 0
	}
	v := hasBindings | q.matchAs(p, q.Principal) | q.matchAs(p, model.Principal{Type: "User", Name: wildcard})
	if q.hasGroups() {
		v |= q.matchGroups(p)
	}
	return v
}

func (q *query) matchGroups(p *principals) (v matchResult) {
	for name := range q.Groups {
		v |= q.matchAs(p, model.Principal{Type: groupType, Name: name})
	}
	for name := range q.possibleGroups.All {
		v |= q.matchAs(p, model.Principal{Type: groupType, Name: name}) & denied
	}
	return v
}

func (q *query) matchAs(p *principals, as model.Principal) (v matchResult) {
	h := p.Get(as.Name)
	switch {
	case h == nil:
	case h.HasOnly(""): // most bindings are for all hosts
		v = h.Get("").match(as, q.operation)
	default:
		var key addressKey
		radix.VisitPrefixes(h, key.of(q.Host.Unmap()), func(_ string, filed *entries) { v |= filed.match(as, q.operation) })
	}
	return v
}

// match matches entries whose principals have the right name, but possibly another type.
func (all entries) match(as model.Principal, op Operation) (v matchResult) {
	for i := range all {
		e := &all[i]
		named := e.operation == op || e.operation == All
		switch {
		case !named && !e.operation.implies(op):
		case len(e.principal) != len(as.Type)+1+len(as.Name) || e.principal[:len(as.Type)] != as.Type:
		case named && e.permission == Allow:
			v |= allowed
		case named:
			v |= denied
		case e.permission == Allow:
			v |= implied
		}
	}
	return v
}
