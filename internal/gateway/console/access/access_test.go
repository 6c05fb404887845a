package access

import (
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/security/acl"
)

// parse reads "PERMISSION user OPERATION topic [host]". A topic that ends in - is a prefix.
func parse(lines ...string) (all []acl.Binding) {
	for _, line := range lines {
		w := append(strings.Fields(line), "*")
		r := rule{"TOPIC", w[3], "LITERAL", w[1], w[4], w[2], w[0]}
		if strings.HasSuffix(r.Name, "-") {
			r.Pattern = "PREFIXED"
		} else if r.Name == acl.ClusterName {
			r.Type = "CLUSTER"
		}
		all = append(all, r.binding())
	}
	return all
}

func TestDecisionsNameTheACLThatDecides(t *testing.T) {
	all := parse("ALLOW * READ a-", "DENY bob READ a-1", "ALLOW ann WRITE b 10.0.0.0/8", "ALLOW ann CREATE kafka-cluster",
		"ALLOW Group:dev WRITE d", "DENY Group:guests ALL d")
	p := access.Policy{
		Open: true, SuperUsers: []string{"User:root", "Group:ops"}, Groups: map[string][]string{"dev": {"User:ann"}, "ops": {"User:oli"}},
	}
	var claim acl.Claim
	f := func(asked string, allowed bool, words string, by ...acl.Binding) {
		t.Helper()
		q := sampleQuestion(p, parse("ALLOW " + asked)[0])
		q.Who.Claim = claim
		v := q.Decide(p, all)
		if v.Allowed != allowed || !strings.Contains(v.Reason+strings.Join(v.Notes, ""), words) || !slices.Equal(v.By, by) {
			t.Errorf("got %+v", v)
		}
	}
	f("ann READ a-1", true, "allows it", all[0])
	f("bob READ a-1", false, "denies it", all[1])
	f("bob DESCRIBE a-1", true, "includes it", all[0])
	f("bob WRITE a-1", false, "None")
	f("root WRITE a-1", true, "super user")
	f("bob WRITE c", true, "no ACL")
	f("ann WRITE b", false, "depends on the client's address")
	f("ann WRITE b 10.1.2.3", true, "allows it", all[2])
	f("ann CREATE b", true, "on the cluster", all[3])
	f("ann WRITE d", true, "User:ann is in Group:dev by the cluster's list", all[4])
	f("bob WRITE d", false, "None")
	f("oli WRITE a-1", true, "in Group:ops by")
	p.ReadsClaims = true
	f("ann WRITE d", true, "depends on the groups in the client's OAuth token", all[4])
	claim, _ = acl.NewClaim([]string{"guests"})
	f("ann WRITE d", false, "in Group:guests by the claim", all[5])
	claim = acl.UnknownClaim
	f("ann WRITE d", false, "A delegation token does not show", all[5])
}

func TestEffectsOfACLs(t *testing.T) {
	// An ACL that exists is removed, and any other is added.
	f := func(p access.Policy, changed, want string, existing ...string) {
		t.Helper()
		e := compare(p, parse(existing...), parse(changed), slices.Contains(existing, changed)).effect(parse(changed), "User:me")
		if got := strings.Join(e.Warnings, " "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("warnings %q, want %q", got, want)
		}
	}
	open, closed := access.Policy{Open: true}, access.Policy{}
	const read, manage = "ALLOW ann READ a-1", "ALLOW me ALTER kafka-cluster"
	f(open, read, "first ACL")
	f(closed, read, "")
	f(open, read, "", "ALLOW bob READ a-")
	f(open, "ALLOW bob READ a-", "first ACL of each matching topic", read)
	f(open, read, "last ACL", read)
	f(closed, read, "refused from then on", read)
	f(closed, read, "", read, "ALLOW * ALL *")
	f(closed, read, "outweighs this one", "DENY * READ *")
	f(closed, "DENY ann READ a-1", "allowed from then on", "DENY ann READ a-1", read)
	f(closed, "DENY ann DELETE a", "still allows", "ALLOW ann DELETE kafka-cluster")
	f(closed, read+" ::1", "matches no client")
	f(closed, read+" 10.0.0.1", "")
	f(closed, read+"*", "no wildcard")
	f(closed, manage, "lock yourself out", manage)
	f(access.Policy{SuperUsers: []string{"User:me"}}, manage, "", manage)
	f(open, "ALLOW ann DESCRIBE kafka-cluster", "lock yourself out")
	f(closed, "DENY * ALL kafka-cluster 10.0.0.0/8", "connects from 10.0.0.0/8", manage)
	const ofGroup = "ALLOW Group:ops ALTER kafka-cluster"
	member := access.Policy{Groups: map[string][]string{"ops": {"User:me"}}}
	f(member, ofGroup, "lock yourself out", ofGroup)
	f(member, manage, "", manage, ofGroup)
}

func TestARemovalIsNeverAFilter(t *testing.T) {
	for _, r := range []rule{
		{"ANY", "a", "LITERAL", "ann", "*", "READ", "ALLOW"},
		{"TOPIC", "a", "MATCH", "ann", "*", "READ", "ALLOW"},
		{"TOPIC", "a", "LITERAL", "", "*", "READ", "ALLOW"},
		{"TOPIC", "a", "LITERAL", "ann", "*", "ANY", "ALLOW"},
	} {
		if _, err := (aclChange{rule: r, Remove: true}).bindings(); err == nil {
			t.Errorf("%v is accepted", r)
		}
	}
}

func TestEffectsOfQuotas(t *testing.T) {
	of := func(entityType, name string, value float64) access.Quota {
		return access.Quota{
			Entity: access.Entity{{Type: entityType, Name: name, Default: name == ""}}, Name: "request_percentage", Value: value,
		}
	}
	all := []access.Quota{of("user", "", 1), of("user", "ann", 2)}
	f := func(change quotaChange, before, after float64, shadowed bool) {
		t.Helper()
		if e := change.effect(all); e.Before.Value != before || e.After.Value != after || e.Shadowed != shadowed {
			t.Errorf("from %v to %v, shadowed: %t", e.Before, e.After, e.Shadowed)
		}
	}
	f(quotaChange{Quota: of("user", "bob", 3)}, 1, 3, false)
	f(quotaChange{Quota: all[1], Remove: true}, 2, 1, false)
	f(quotaChange{Quota: of("client-id", "app", 3)}, 1, 1, true)
}
