package acl

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func anyBinding(t *rapid.T) Binding {
	return Binding{
		Type:       rapid.SampledFrom([]ResourceType{Topic, User}).Draw(t, "type"),
		Name:       string(rapid.SliceOfN(rapid.SampledFrom([]byte("ab\xff")), 1, 3).Draw(t, "name")),
		Pattern:    rapid.SampledFrom([]Pattern{Literal, Prefixed}).Draw(t, "pattern"),
		Principal:  rapid.SampledFrom([]string{"User:a", "Group:a", "User:ab", "User:"}).Draw(t, "principal"),
		Host:       rapid.SampledFrom([]string{"*", "10.0.0.1", "10.0.0.1/32", "10.0.0.0/8", "name"}).Draw(t, "host"),
		Operation:  rapid.SampledFrom([]Operation{Read, All}).Draw(t, "operation"),
		Permission: rapid.SampledFrom([]Permission{Allow, Deny}).Draw(t, "permission"),
	}
}

// A set and a map get the same changes. Every set on the way is looked at after the last change.
func TestSetsHoldWhatAMapHeldAndNeverChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pool := rapid.SliceOfN(rapid.Custom(anyBinding), 1, 60).Draw(t, "pool")
		some := rapid.SliceOf(rapid.SampledFrom(pool))
		sets, wants, held := []Set{{}}, [][]Binding{nil}, map[Binding]bool{}
		for i := range 12 {
			add, remove := some.Draw(t, "add"), some.Draw(t, "remove")
			for _, b := range add {
				held[b] = true
			}
			for _, b := range remove {
				delete(held, b)
			}
			sets, wants = append(sets, sets[i].With(add, remove)), append(wants, slices.SortedFunc(maps.Keys(held), Compare))
		}
		for i, set := range sets {
			if got := slices.Collect(set.All()); !slices.Equal(got, wants[i]) || set.Len() != len(got) {
				t.Fatalf("set %d has %d: %v, want %v", i, set.Len(), got, wants[i])
			}
			for _, b := range pool {
				if set.Has(b) != slices.Contains(wants[i], b) {
					t.Fatalf("set %d has %v: %t", i, b, set.Has(b))
				}
			}
			// An empty node that stayed would keep AllowIfNoACL from its resource.
			if !reflect.DeepEqual(set, setOf(wants[i]...)) {
				t.Fatalf("set %d has traces of its history", i)
			}
		}
	})
}

func TestListingCanEndEarly(t *testing.T) {
	first := rule(Allow, Read, "a")
	for b := range setOf(rule(Allow, Read, "b"), rule(Allow, Write, "a"), first).All() {
		if b == first {
			return
		}
	}
	t.Error("the first binding is missing")
}

func TestBindingsOfNoResourceAreLeftOut(t *testing.T) {
	for _, b := range []Binding{{Type: -1, Pattern: Literal}, {Type: typesEnd, Pattern: Literal}, {Type: Topic, Pattern: Match}} {
		if set := setOf(b); set.Len() != 0 || set.Has(b) {
			t.Errorf("%v is kept", b)
		}
	}
}

func TestCandidatesIncludeWhatAFilterMatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		set := setOf(append(rapid.SliceOf(rapid.Custom(anyBinding)).Draw(t, "set"), rule(Allow, Read, wildcard))...)
		like := anyBinding(t)
		f := Filter{
			Type:      rapid.SampledFrom([]ResourceType{like.Type, AnyResource}).Draw(t, "filter's type"),
			Name:      rapid.SampledFrom([]*string{&like.Name, nil}).Draw(t, "filter's name"),
			Pattern:   rapid.SampledFrom([]Pattern{like.Pattern, AnyPattern, Match}).Draw(t, "filter's pattern"),
			Principal: rapid.SampledFrom([]*string{&like.Principal, nil}).Draw(t, "filter's principal"),
			Operation: AnyOperation, Permission: AnyPermission,
		}
		other := func(b Binding) bool { return !f.Matches(b) }
		got, want := slices.DeleteFunc(slices.Collect(set.Candidates(f)), other), slices.DeleteFunc(slices.Collect(set.All()), other)
		if !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	})
}

// AllowsAny is compared with Allows on each name that has a binding, and on a longer one for its prefix.
func TestAllowsAnyIfSomeNameIsAllowed(t *testing.T) {
	a, who := NewAuthorizer(Config{}), Subject{Principal: user("a"), Host: netip.MustParseAddr("10.0.0.1")}
	rapid.Check(t, func(t *rapid.T) {
		bindings := rapid.SliceOf(rapid.Custom(anyBinding)).Draw(t, "set")
		for i := range bindings {
			if bindings[i].Principal == "User:ab" {
				bindings[i].Principal = "User:*"
			}
		}
		set := setOf(bindings...)
		want := slices.ContainsFunc(bindings, func(b Binding) bool {
			return a.Allows(set, who, Read, Topic, b.Name) || a.Allows(set, who, Read, Topic, b.Name+"z")
		})
		if got := a.AllowsAny(set, who, Read, Topic); got != want || want && a.DeniesAll(set, who, Topic) {
			t.Fatalf("%t, want %t", got, want)
		}
	})
}
