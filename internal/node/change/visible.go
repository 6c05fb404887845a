package change

import (
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/security/acl"
)

// Rights reports whether the ACLs allow one client an operation on a resource.
type Rights func(op acl.Operation, on acl.ResourceType, name string) bool

// VisibleFacts is Facts for a client that is subject to ACLs. It returns false if the client may not know of the event at all.
// An event whose resource name was truncated is shown without any facts, because ACLs cannot be matched against a part of a name.
func (e *Event) VisibleFacts(allows Rights) ([]nodeinfo.Fact, bool) {
	if e.Resource.truncated {
		return []nodeinfo.Fact{}, true
	}
	seesConfigs := e.Resource.allowed(acl.DescribeConfigs, allows)
	if !e.Resource.allowed(acl.Describe, allows) || e.OfConfig && !seesConfigs {
		return nil, false
	}
	visible := Event{Resource: e.Resource, OutcomeUnknown: e.OutcomeUnknown}
	for _, d := range e.Details {
		if d.offsets != nil {
			d = Text(d.Name, d.offsets.filtered(func(topic string) bool { return allows(acl.Describe, acl.Topic, topic) }))
		}
		if seesConfigs || !d.isConfig {
			visible.Details = append(visible.Details, d)
		}
	}
	return visible.Facts(), true
}

// allowed reports whether the client may perform op on the resource. A resource of an unknown type is hidden.
func (r Resource) allowed(op acl.Operation, allows Rights) bool {
	switch r.Type {
	case Topic, Partition:
		return allows(op, acl.Topic, r.Name)
	case Subject:
		return allows(op, acl.Topic, r.aclName)
	case Group:
		return allows(op, acl.Group, r.Name)
	case Transaction:
		return allows(op, acl.TransactionalID, r.Name)
	case Token:
		return allows(op, acl.DelegationToken, r.Name)
	case ACL: // it reveals the name of a topic, a group or a transactional id; a filter for any type may mean each of them
		for _, on := range [...]acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID} {
			if (r.aclType == on || r.aclType == acl.AnyResource) && !allows(op, on, r.Name) {
				return false
			}
		}
		return true
	case Cluster, Broker, Node, Feature, User, QuotaEntity, Mirror, Registry, Subscription, PrincipalGroup, TopicPolicy:
		return allows(op, acl.Cluster, acl.ClusterName)
	}
	return false
}
