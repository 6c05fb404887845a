package access

import (
	"context"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
)

// effect is what adding or removing ACLs would do.
type effect struct {
	ACLs     []rule   `json:"acls"`
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"`
}

// comparison holds all ACLs before and after a change.
type comparison struct {
	policy        access.Policy
	before, after []acl.Binding
}

func previewACLs(ctx context.Context, c endpoint.Call) (effect, error) {
	change, err := queryBody[aclChange](c)
	if err != nil {
		return effect{}, err
	}
	changed, err := change.bindings()
	if err != nil {
		return effect{}, err
	}
	p, all, err := currentRules(ctx, c)
	if err != nil {
		return effect{}, err
	}
	return compare(p, all, changed, change.Remove).effect(changed, c.Principal), nil
}

func compare(p access.Policy, before, changed []acl.Binding, remove bool) comparison {
	after := slices.DeleteFunc(slices.Clone(before), func(b acl.Binding) bool { return slices.Contains(changed, b) })
	if !remove {
		after = append(after, changed...)
	}
	return comparison{p, before, after}
}

func (c comparison) effect(changed []acl.Binding, self string) effect {
	warnings := []string{c.lockout(self)}
	var notes []string
	for _, b := range changed {
		note, warning := c.forPrincipal(b)
		notes, warnings = append(notes, note), append(warnings, c.forOthers(b), warning)
		if len(c.policy.Settings) > 0 { // otherwise tokens may give the group members
			notes = append(notes, c.policy.WhyEmpty(b))
		}
	}
	notes = append(notes, "The change applies at once, on open connections too.", c.policy.Caveat)
	return effect{rulesOf(changed), distinct(notes), distinct(warnings)}
}

func distinct(sentences []string) []string {
	kept := []string{}
	for _, s := range sentences {
		if s != "" && !slices.Contains(kept, s) {
			kept = append(kept, s)
		}
	}
	return kept
}

// sampleQuestion returns a question to which b applies, and as few other ACLs as possible.
func sampleQuestion(p access.Policy, b acl.Binding) access.Question {
	const unnamed = "\x00"
	q := access.Question{Who: p.Subject(b.Principal), Operation: b.Operation, On: b.Type, Name: b.Name}
	q.Who.Host = access.AddressIn(b.Host)
	switch {
	case b.Type == acl.Cluster:
	case b.Pattern == acl.Prefixed:
		q.Name += unnamed
	case b.Name == "*":
		q.Name = unnamed
	}
	return q
}

// forPrincipal says what changes for those whom the ACL names.
func (c comparison) forPrincipal(b acl.Binding) (note, warning string) {
	q, added := sampleQuestion(c.policy, b), slices.Contains(c.after, b)
	before, after := q.Allowed(c.policy, c.before...), q.Allowed(c.policy, c.after...)
	right := b.Operation.String() + " on the " + noun(b.Type)
	switch unmatchable := access.Unmatchable(b); {
	case unmatchable != "" && added:
		return "", unmatchable
	case unmatchable != "":
		return unmatchable, ""
	case added && slices.Contains(c.before, b):
		return "The ACL for " + right + " exists already.", ""
	case c.policy.Authorizer().IsSuperUser(&q.Who):
		return "The user is a super user, and may do everything either way.", ""
	case !after && q.Decide(c.policy, c.after).Allowed: // decide also counts CREATE and DELETE on the cluster
		return "", "The permission " + b.Operation.String() + " on the cluster still allows it for every topic."
	case added && b.Permission == acl.Deny:
		return "", "The operation is refused from then on, whatever the resource's other ACLs allow."
	case added && !after:
		return "", "Another ACL denies " + right + ", and outweighs this one."
	case added:
		return "", ""
	case before && !after:
		return "", "Clients that rely on this ACL are refused from then on."
	case before:
		return "The operation stays allowed without this ACL.", ""
	case after:
		return "", "The operation is allowed from then on."
	case b.Permission == acl.Deny:
		return "The operation is then allowed only where another ACL allows it and none denies it.", ""
	default:
		return "Another ACL denies the operation either way.", ""
	}
}

func noun(t acl.ResourceType) string {
	return strings.ReplaceAll(strings.ToLower(t.String()), "_", " ")
}

// forOthers warns about a resource's first and last ACL, if resources without ACLs are open to everyone.
func (c comparison) forOthers(b acl.Binding) string {
	q, resource := sampleQuestion(c.policy, b), "the "+noun(b.Type)
	if q.Name != b.Name {
		resource = "each matching " + noun(b.Type) + " that has no other"
	}
	switch had, has := len(q.ResourceACLs(c.before)) > 0, len(q.ResourceACLs(c.after)) > 0; {
	case !c.policy.Open || had == has:
		return ""
	case has:
		return "This is the first ACL of " + resource + ". Everybody may use it now (" + access.EveryoneSetting +
			"). Afterwards only super users may, and those whom an ACL allows."
	default:
		return "This is the last ACL of " + resource + ". Without it everybody may do everything there (" + access.EveryoneSetting + ")."
	}
}

// lockout warns if the user would lose the permissions needed to undo the change.
func (c comparison) lockout(self string) string {
	const warning = "You lock yourself out: you can no longer manage ACLs here, nor undo this."
	switch host, locked := access.NewManagers(c.policy, c.before).Lockout(access.NewManagers(c.policy, c.after), self); {
	case !locked:
		return ""
	case host == "*":
		return warning
	default:
		return warning + " That holds if the console's node connects from " + host + "."
	}
}
