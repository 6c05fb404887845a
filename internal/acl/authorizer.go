package acl

import (
	"net/netip"
	"slices"

	"github.com/chronik/chronik/internal/model"
)

// Config is what decides beside the bindings.
type Config struct {
	SuperUsers   []model.Principal // super.users
	AllowIfNoACL bool              // allow.everyone.if.no.acl.found
}

// Authorizer decides by a Config and the bindings that it is given each time.
type Authorizer struct{ config Config }

// NewAuthorizer keeps nothing of the configuration's memory.
func NewAuthorizer(c Config) *Authorizer {
	c.SuperUsers = slices.Clone(c.SuperUsers)
	return &Authorizer{c}
}

// Subject is who asks, and from where. The zone of an address does not count.
type Subject struct {
	Principal model.Principal
	Host      netip.Addr
}

// Allows reports whether a subject may do something to a resource. It does not allocate.
func (a *Authorizer) Allows(s Set, who Subject, op Operation, t ResourceType, name string) bool {
	if slices.Contains(a.config.SuperUsers, who.Principal) {
		return true
	}
	if !t.specific() {
		return false
	}
	q := question{who, op}
	v := q.ask(s.of(t).get(wildcard).literal)
	along(s.of(t), name, func(node *tree[resource]) {
		v |= q.ask(node.value.prefixed)
		if len(node.key) == len(name) {
			v |= q.ask(node.value.literal)
		}
	})
	if v&governed == 0 {
		return a.config.AllowIfNoACL
	}
	return v&denied == 0 && v&(allowed|implied) != 0
}

// probeName is the resource that Kafka tries first, for the sake of super users. The name shows in
// the answer where it has bindings, so it has to be the same.
const probeName = "hardcode"

// AllowsAny reports whether a subject may do something to at least one resource of a type, as
// Kafka's authorizeByResourceType does: an idempotent producer has to be able to write somewhere.
// It may look at every name of the type that has bindings.
func (a *Authorizer) AllowsAny(s Set, who Subject, op Operation, t ResourceType) bool {
	if a.Allows(s, who, op, t, probeName) {
		return true
	}
	if !t.specific() {
		return false
	}
	q := question{who, op}
	if v := q.ask(s.of(t).get(wildcard).literal); v&(allowed|denied) != 0 {
		return v&denied == 0
	}
	return s.of(t) != nil && q.allowedBelow(s.of(t))
}

// allowedBelow reports whether a binding at a node or below it allows what none there takes back.
// Kafka counts no implied right here.
func (q *question) allowedBelow(node *tree[resource]) bool {
	if v := q.ask(node.value.prefixed); v&(allowed|denied) != 0 {
		return v&denied == 0
	}
	return q.ask(node.value.literal)&(allowed|denied) == allowed || slices.ContainsFunc(node.children, q.allowedBelow)
}

// question is what is asked of the bindings of each resource.
type question struct {
	Subject
	operation Operation
}

// verdict is all that some bindings say to a question.
type verdict uint8

const (
	governed verdict = 1 << iota // there are bindings, for whomever
	allowed
	implied // another operation is allowed that brings this one with it
	denied
)

func (q *question) ask(p *principals) verdict {
	if p == nil {
		return 0
	}
	return governed | q.askAs(p, q.Principal) | q.askAs(p, model.Principal{Type: "User", Name: wildcard})
}

func (q *question) askAs(p *principals, as model.Principal) (v verdict) {
	h := p.get(as.Name)
	switch {
	case h == nil:
	case h.key == "" && len(h.children) == 0: // most bindings are for all hosts
		v = h.value.say(as, q.operation)
	default:
		var key addressKey
		along(h, key.of(q.Host.Unmap()), func(node *hosts) { v |= node.value.say(as, q.operation) })
	}
	return v
}

// say is the verdict of entries whose principals have the right name, but maybe another type.
func (all entries) say(as model.Principal, op Operation) (v verdict) {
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
