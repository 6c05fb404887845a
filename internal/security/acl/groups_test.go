package acl

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func claimOf(t testing.TB, groups ...string) Claim {
	t.Helper()
	c, err := NewClaim(groups)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func numbered(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("team-", i))
	}
	return names
}

func TestClaimIsABoundedSet(t *testing.T) {
	if got := slices.Collect(claimOf(t, "b", "", "a,c", "*", "b").All); !slices.Equal(got, []string{"a,c", "b"}) {
		t.Errorf("got %q", got)
	}
	if claimOf(t, "", "*") != "" || len(slices.Collect(UnknownClaim.All)) > 0 {
		t.Error("a claim has a group without a name")
	}
	claimOf(t, numbered(ClaimedGroupsMax)...)
	claimOf(t, strings.Repeat("a", ClaimBytesMax))
	for i, groups := range [][]string{numbered(ClaimedGroupsMax + 1), {strings.Repeat("a", ClaimBytesMax+1)}, {"a\x00b"}} {
		if _, err := NewClaim(groups); err == nil {
			t.Errorf("claim %d is accepted", i)
		}
	}
}

// A group's binding decides as the same binding for each member would, and as one for a stranger otherwise.
func TestGroupsDecideAsTheirMembersBindingsWould(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	draw := func(from ...string) string { return from[r.IntN(len(from))] }
	operations := []Operation{All, Read, Write, Describe}
	groups := []string{"a", "ab", "alice", "bob"}
	for range 3000 {
		a, who := NewAuthorizer(Config{AllowIfNoACL: r.IntN(4) == 0, ReadsClaims: true}), alice()
		claimed := []string{draw(groups...), draw(groups...)}[:r.IntN(3)]
		who.Listed, who.Claim = []string{draw(groups...)}[:r.IntN(2)], claimOf(t, claimed...)
		var given, expanded []Binding
		for range r.IntN(6) {
			b := rule(Deny+Permission(min(1, r.IntN(3))), operations[r.IntN(4)], draw("orders", "o…", "*", "other")).
				whose(draw("User:", "Group:", "Group:") + draw("a", "ab", "alice", "bob", "*")).from(draw("*", "*", "10.0.0.0/8", "10.9.9.9"))
			given = append(given, b)
			if group, ok := b.Group(); ok {
				b.Principal = "User:stranger"
				if slices.Contains(slices.Concat(who.Listed, claimed), group) {
					b.Principal = "User:alice"
				}
			}
			expanded = append(expanded, b)
		}
		set, plain := setOf(given...), setOf(expanded...)
		for _, op := range operations[1:] {
			allowed, somewhere := a.Allows(set, who, op, Topic, "orders"), a.AllowsAny(set, who, op, Topic)
			if allowed != a.Allows(plain, alice(), op, Topic, "orders") || somewhere != a.AllowsAny(plain, alice(), op, Topic) ||
				(allowed || somewhere) && a.DeniesAll(set, who, Topic) {
				t.Fatalf("%s by %q with %v: %t, and somewhere %t", op, slices.Collect(who.Groups), given, allowed, somewhere)
			}
		}
	}
}

func TestMembersOfASuperGroupMayDoEverything(t *testing.T) {
	a := NewAuthorizer(Config{SuperUsers: []model.Principal{{Type: "Group", Name: "ops"}, user("admin")}, ReadsClaims: true})
	set := setOf(rule(Deny, All, "*").whose("Group:ops"))
	f := func(want bool, who Subject) {
		t.Helper()
		if a.Allows(set, who, Write, Topic, "t") != want || a.AllowsAny(set, who, Write, Topic) != want || a.DeniesAll(set, who, User) == want {
			t.Errorf("%+v is not decided as %t", who, want)
		}
	}
	f(true, Subject{Principal: user("a"), Listed: []string{"dev", "ops"}})
	f(true, Subject{Principal: user("a"), Claim: claimOf(t, "dev", "ops")})
	f(false, Subject{Principal: user("ops"), Listed: []string{"admin"}, Claim: claimOf(t, "admin")})
	f(false, Subject{Principal: user("a"), Claim: UnknownClaim})
}

func TestUnknownClaimHasEveryDenialAndNoRight(t *testing.T) {
	who := alice()
	who.Listed, who.Claim = []string{"listed"}, UnknownClaim
	f := func(want, readsClaims bool, set Set) {
		t.Helper()
		a := NewAuthorizer(Config{ReadsClaims: readsClaims})
		if a.Allows(set, who, Write, Topic, "t") != want || a.AllowsAny(set, who, Write, Topic) != want {
			t.Errorf("%v is not decided as %t", slices.Collect(set.All()), want)
		}
	}
	own, denial := rule(Allow, Write, "t").whose("Group:listed"), rule(Deny, Write, "t…").whose("Group:other")
	unrelated := rule(Deny, Read, "t").whose("Group:other")
	f(false, true, setOf(own, denial))
	f(true, false, setOf(own, denial))
	f(true, true, setOf(own, unrelated, denial.whose("Group:*"), denial.whose("User:other")))
	f(false, true, setOf(own.whose("Group:other"), unrelated))
	f(false, true, setOf(own, denial, unrelated).With(nil, []Binding{unrelated}))
	f(true, true, setOf(own, denial).With(nil, []Binding{denial}))
}

func TestDecisionsWithGroupsDoNotAllocate(t *testing.T) {
	a := NewAuthorizer(Config{SuperUsers: []model.Principal{{Type: "Group", Name: "ops"}}, ReadsClaims: true})
	set := setOf(rule(Allow, All, "ord…").whose("Group:team-7"), rule(Deny, Read, "orders").whose("Group:team-9").from("10.0.0.0/8"))
	for _, who := range []Subject{
		{Listed: numbered(10)}, {Claim: claimOf(t, numbered(ClaimedGroupsMax)...)}, {Listed: numbered(8), Claim: UnknownClaim},
	} {
		who.Principal, who.Host = alice().Principal, alice().Host
		allocations := testing.AllocsPerRun(10, func() {
			if !a.Allows(set, who, Write, Topic, "orders") || a.Allows(set, who, Read, Topic, "orders") ||
				!a.AllowsAny(set, who, Write, Topic) || !a.DeniesAll(set, who, User) {
				t.Error("a decision is wrong")
			}
		})
		if allocations != 0 {
			t.Errorf("%v allocations", allocations)
		}
	}
}

func BenchmarkAllowsByClaim(b *testing.B) {
	a, set := NewAuthorizer(Config{}), setOf(rule(Allow, Write, "orders").whose("Group:team-0"))
	for _, count := range []int{1, 10, ClaimedGroupsMax} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			who := alice()
			who.Claim = claimOf(b, numbered(count)...)
			for b.Loop() {
				if !a.Allows(set, who, Write, Topic, "orders") {
					b.Fatal("denied")
				}
			}
		})
	}
}
