package rights

import (
	"slices"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// Users returns the principals that a set of ACLs allows something on the mirror's topics.
func (s *Scope) Users(all acl.Set) map[string]bool {
	var applying []acl.Binding
	for name, standing := range s.Topics {
		if standing != Own {
			applying = append(applying, applyingTo(all, acl.Topic, name)...)
		}
	}
	return s.usersOf(applying)
}

// WhyQuotaIsWithheld returns why the quotas of an entity need model.RightsAll, or "". A quota applies to all topics, so
// a mirror of some topics copies only those of the users that Users returns.
func (s *Scope) WhyQuotaIsWithheld(entity []controller.EntityPart, users map[string]bool) string {
	user := slices.IndexFunc(entity, func(p controller.EntityPart) bool { return p.Type == "user" && p.Name != nil })
	switch {
	case !s.Choice.Narrow():
	case user < 0 && slices.ContainsFunc(entity, func(p controller.EntityPart) bool { return p.Name == nil }):
		return "a default quota applies to this cluster's own clients too"
	case !s.wholeCluster() && (user < 0 || !users["User:"+*entity[user].Name]):
		return "it is not the quota of a user with an ACL on a mirrored topic"
	}
	return ""
}
