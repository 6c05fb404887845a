package access

import (
	"context"
	"net/netip"
	"slices"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/console/endpoint"
)

// question is whether somebody may do something to one resource.
type question struct {
	who       acl.Subject
	operation acl.Operation
	on        acl.ResourceType
	name      string
}

// verdict is its answer.
type verdict struct {
	Allowed bool     `json:"allowed"`
	Reason  string   `json:"reason"`
	By      []rule   `json:"by"` // the ACLs that decide
	Notes   []string `json:"notes"`
}

// bearing are the ACLs of the question's resource, for whomever.
func (q question) bearing(all []acl.Binding) (found []acl.Binding) {
	filter := acl.Filter{Type: q.on, Name: &q.name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	for _, b := range all {
		if filter.Matches(b) {
			found = append(found, b)
		}
	}
	return found
}

func (q question) allowed(p policy, all ...acl.Binding) bool {
	return p.authorizer().Allows(acl.Set{}.With(q.bearing(all), nil), q.who, q.operation, q.on, q.name)
}

// answeredBy reports whether an ACL speaks of the question: the authorizer's answer turns on it.
func (q question) answeredBy(b acl.Binding) bool {
	if b.Permission == acl.Allow {
		return q.allowed(policy{}, b)
	}
	everything := acl.Binding{Type: q.on, Name: "*", Pattern: acl.Literal, Principal: "User:*", Host: "*", Operation: acl.All, Permission: acl.Allow}
	return !q.allowed(policy{}, everything, b)
}

func (q question) decide(p policy, all []acl.Binding) verdict {
	v := verdict{Allowed: q.allowed(p, all...), By: []rule{}, Notes: []string{}}
	if slices.Contains(p.SuperUsers, q.who.Principal.String()) {
		v.Reason = "This is a super user (super.users). ACLs do not apply."
		return v
	}
	if !v.Allowed && q.on == acl.Topic && (q.operation == acl.Create || q.operation == acl.Delete) {
		if wider := (question{q.who, q.operation, acl.Cluster, acl.ClusterName}).decide(p, all); wider.Allowed {
			wider.Reason = "The same right on the cluster counts for every topic. " + wider.Reason
			if q.operation == acl.Delete {
				wider.Notes = append(wider.Notes, "It allows deleting the topic. Deleting only records needs the right on the topic.")
			}
			return wider
		}
	}
	bearing := q.bearing(all)
	var deciding []acl.Binding
	for _, b := range bearing {
		elsewhere := b
		elsewhere.Host = "*"
		switch answers := q.answeredBy(b); {
		case answers && (b.Permission == acl.Allow) == v.Allowed:
			deciding = append(deciding, b)
		case !answers && q.answeredBy(elsewhere):
			v.Notes = []string{"Some ACLs count only from certain addresses. The answer depends on the client's address."}
		}
	}
	v.By = rulesOf(deciding)
	switch {
	case len(bearing) == 0 && v.Allowed:
		v.Reason = "The resource has no ACL, and " + everyoneSetting + " is true."
	case len(bearing) == 0:
		v.Reason = "The resource has no ACL, so only super users may use it."
	case len(deciding) == 0:
		v.Reason = "None of the resource's ACLs allows it."
	case !v.Allowed:
		v.Reason = "An ACL denies it. That outweighs all that allow it."
	case slices.ContainsFunc(deciding, func(b acl.Binding) bool { return b.Operation == q.operation || b.Operation == acl.All }):
		v.Reason = "An ACL allows it."
	default:
		v.Reason = "An ACL allows another operation that includes it."
	}
	return v
}

func checkRight(ctx context.Context, c endpoint.Call) (verdict, error) {
	r, err := asked[rule](c)
	if err != nil {
		return verdict{}, err
	}
	b := r.binding()
	b.Pattern, b.Permission = acl.Literal, acl.Allow
	if err := b.Validate(); err != nil {
		return verdict{}, endpoint.Invalid("%w", err)
	}
	host, err := netip.ParseAddr(b.Host)
	if err != nil && b.Host != "*" {
		return verdict{}, endpoint.Invalid("Write the client's IP address, or leave it out.")
	}
	p, all, err := inForce(ctx, c)
	if err != nil {
		return verdict{}, err
	}
	v := question{acl.Subject{Principal: principalOf(b.Principal), Host: host}, b.Operation, b.Type, b.Name}.decide(p, all)
	if p.Caveat != "" {
		v.Notes = append(v.Notes, p.Caveat)
	}
	return v, nil
}

func inForce(ctx context.Context, c endpoint.Call) (policy, []acl.Binding, error) {
	all, err := allACLs(ctx, c)
	if err != nil {
		return policy{}, nil, err
	}
	p, err := showPolicy(ctx, c)
	return p, all, err
}
