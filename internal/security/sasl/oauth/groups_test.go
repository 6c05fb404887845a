package oauth

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/security/acl"
)

func TestGroupsComeFromTheNamedClaim(t *testing.T) {
	c := usualConfig()
	c.GroupsDelimiter = ","
	f := func(name string, changes claims, problem string, want ...string) {
		t.Helper()
		c.GroupsClaim = name
		g, err := c.grant(usualClaims(changes), time.Unix(1000, 0))
		expect(t, err, problem)
		if got := slices.Collect(g.Groups.All); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	two := []string{"b", "a, c"}
	f("", claims{"groups": two, "": two}, "")
	f("groups", nil, "")
	f("groups", claims{"groups": two}, "", "a, c", "b")
	f("groups", claims{"groups": "b, Domain Users,"}, "", "Domain Users", "b")
	f("realm_access.roles", claims{"realm_access": claims{"roles": two}}, "", "a, c", "b")
	f("realm_access.roles", claims{"realm_access": "roles", "roles": two}, "")
	f("https://example.com/groups", claims{"https://example.com/groups": "a"}, "", "a")
	f("access.my.app.roles", claims{"access": claims{"my": claims{}, "my.app": claims{"roles": "a"}}}, "", "a")
	f("groups", claims{"groups": claims{"a": true}}, "neither a list nor a string")
	f("groups", claims{"groups": []any{"a", 1}}, "not a string")
	f("groups", claims{"_claim_names": claims{"groups": "src1"}}, "only says where to fetch it")
	var many []string
	for i := range acl.ClaimedGroupsMax + 1 {
		many = append(many, fmt.Sprint(i))
	}
	f("groups", claims{"groups": many}, "exceed the limit of 256 groups")
	c.GroupsDelimiter = "space"
	f("scope", claims{"scope": " b  a,c"}, "", "a,c", "b")
}
