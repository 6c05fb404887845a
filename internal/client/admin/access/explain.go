package access

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/security/acl"
)

// Question asks whether a subject may perform an operation on one resource. Every answer comes from the nodes' own
// authorizer, which is also asked about single ACLs to find those that decide.
type Question struct {
	Who       acl.Subject
	Operation acl.Operation
	On        acl.ResourceType
	Name      string
}

// Decision is the answer to a Question.
type Decision struct {
	Allowed bool
	Reason  string
	By      []acl.Binding // the ACLs that decide
	Notes   []string
}

// ResourceACLs returns the ACLs that apply to the question's resource, for any principal.
func (q Question) ResourceACLs(all []acl.Binding) (found []acl.Binding) {
	filter := acl.Filter{Type: q.On, Name: &q.Name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	for _, b := range all {
		if filter.Matches(b) {
			found = append(found, b)
		}
	}
	return found
}

// Allowed returns the authorizer's answer.
func (q Question) Allowed(p Policy, all ...acl.Binding) bool {
	return p.Authorizer().Allows(acl.Set{}.With(q.ResourceACLs(all), nil), q.Who, q.Operation, q.On, q.Name)
}

// answeredBy reports whether an ACL applies to the question, that is, whether it can change the authorizer's answer.
func (q Question) answeredBy(p Policy, b acl.Binding) bool {
	p = Policy{ReadsClaims: p.ReadsClaims}
	if b.Permission == acl.Allow {
		return q.Allowed(p, b)
	}
	everything := acl.Binding{
		Type: q.On, Name: "*", Pattern: acl.Literal, Principal: "User:*", Host: "*", Operation: acl.All, Permission: acl.Allow,
	}
	return !q.Allowed(p, everything, b)
}

// Decide answers the question, with the reason and the deciding ACLs.
func (q Question) Decide(p Policy, all []acl.Binding) Decision {
	v := Decision{Allowed: q.Allowed(p, all...), Notes: []string{}}
	if p.Authorizer().IsSuperUser(&q.Who) {
		v.Reason = "This is a super user (super.users). ACLs do not apply."
		for name := range q.Who.Groups {
			if slices.Contains(p.SuperUsers, acl.GroupPrefix+name) {
				v.note(q.membership(name))
			}
		}
		return v
	}
	if !v.Allowed && q.On == acl.Topic && (q.Operation == acl.Create || q.Operation == acl.Delete) {
		if wider := (Question{q.Who, q.Operation, acl.Cluster, acl.ClusterName}).Decide(p, all); wider.Allowed {
			wider.Reason = "The same permission on the cluster counts for every topic. " + wider.Reason
			if q.Operation == acl.Delete {
				wider.note("It allows deleting the topic. Deleting only records needs the permission on the topic.")
			}
			return wider
		}
	}
	ofResource := q.ResourceACLs(all)
	for _, b := range ofResource {
		q.weigh(p, b, &v)
	}
	switch {
	case len(ofResource) == 0 && v.Allowed:
		v.Reason = "The resource has no ACL, and " + EveryoneSetting + " is true."
	case len(ofResource) == 0:
		v.Reason = "The resource has no ACL, so only super users may use it."
	case len(v.By) == 0:
		v.Reason = "None of the resource's ACLs allows it."
	case !v.Allowed:
		v.Reason = "An ACL denies it. That outweighs all that allow it."
	case slices.ContainsFunc(v.By, func(b acl.Binding) bool { return b.Operation == q.Operation || b.Operation == acl.All }):
		v.Reason = "An ACL allows it."
	default:
		v.Reason = "An ACL allows another operation that includes it."
	}
	return v
}

// weigh adds an ACL of the resource to a decision if it decides, and otherwise notes what could make it count.
func (q Question) weigh(p Policy, b acl.Binding, v *Decision) {
	group, ofGroup := b.Group()
	agrees := (b.Permission == acl.Allow) == v.Allowed
	elsewhere, member := b, q
	elsewhere.Host, member.Who.Listed = "*", []string{group}
	switch {
	case q.answeredBy(p, b):
		if agrees {
			v.By = append(v.By, b)
		}
		if agrees && ofGroup && b.Principal != q.Who.Principal.String() {
			v.note(q.membership(group))
		}
	case q.answeredBy(p, elsewhere):
		v.note("Some ACLs count only from certain addresses. The answer depends on the client's address.")
	case ofGroup && !agrees && p.ReadsClaims && q.Who.Claim == "" && member.answeredBy(p, b):
		v.note("Some ACLs count only for groups. The answer depends on the groups in the client's OAuth token.")
	}
}

// membership says why a group's ACLs count for the subject.
func (q Question) membership(group string) string {
	switch {
	case slices.Contains(q.Who.Listed, group):
		return fmt.Sprintf("%s is in Group:%s by the cluster's list.", q.Who.Principal, group)
	case q.Who.Claim == acl.UnknownClaim:
		return fmt.Sprintf("A delegation token does not show whether its owner is in Group:%s, so that group's denials apply.", group)
	}
	return fmt.Sprintf("%s is in Group:%s by the claim of its OAuth token.", q.Who.Principal, group)
}

func (v *Decision) note(sentence string) {
	if !slices.Contains(v.Notes, sentence) {
		v.Notes = append(v.Notes, sentence)
	}
}
