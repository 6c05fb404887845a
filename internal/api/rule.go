package api

import "github.com/chronik/chronik/internal/acl"

// right is an operation on resources of a type.
type right struct {
	op acl.Operation
	on acl.ResourceType
}

func onTopic(op acl.Operation) right       { return right{op, acl.Topic} }
func onGroup(op acl.Operation) right       { return right{op, acl.Group} }
func onCluster(op acl.Operation) right     { return right{op, acl.Cluster} }
func onTransaction(op acl.Operation) right { return right{op, acl.TransactionalID} }

// rule is what an API asks of its client. Each row of the table has one.
type rule struct {
	// whole are needed for the request as a whole. Start checks them before any handler runs.
	whole []right
	// parts are needed for each thing that the request names or lists. A handler asks by
	// call.check or call.shows, and call.topic does so for it.
	parts []right
	// instead is an operation on the cluster that stands for all of them; 0: none does.
	instead acl.Operation
	// note says in words what else counts, for docs/apis.md.
	note string
}

func needs(rights ...right) rule { return rule{whole: rights} }
func each(rights ...right) rule  { return rule{parts: rights} }

// anybody is the rule of an API that no ACL closes.
func anybody() rule { return rule{} }

func (r rule) each(rights ...right) rule {
	r.parts = rights
	return r
}

func (r rule) orOnCluster(op acl.Operation) rule {
	r.instead = op
	return r
}

func (r rule) noting(note string) rule {
	r.note = note
	return r
}

// forPart returns the operation that is needed on each resource of a type. It is false where the
// rule asks for a right on the cluster, which covers everything.
func (r *rule) forPart(on acl.ResourceType) (acl.Operation, bool) {
	for _, p := range r.parts {
		if p.on == on {
			return p.op, true
		}
	}
	if len(r.whole) == 0 || r.whole[0].on != acl.Cluster {
		panic("BUG: a handler uses a resource that its rule says nothing of: " + on.String())
	}
	return 0, false
}
