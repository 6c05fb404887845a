package acl

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func user(name string) model.Principal { return model.Principal{Type: "User", Name: name} }

func alice() Subject { return Subject{Principal: user("alice"), Host: netip.MustParseAddr("10.1.2.3")} }

// rule is of alice and a topic; a name that ends in "…" is a prefix.
func rule(p Permission, op Operation, name string) Binding {
	b := Binding{Topic, name, Literal, "User:alice", "*", op, p}
	if prefix, is := strings.CutSuffix(name, "…"); is {
		b.Name, b.Pattern = prefix, Prefixed
	}
	return b
}

func (b Binding) whose(principal string) Binding { b.Principal = principal; return b }
func (b Binding) from(host string) Binding       { b.Host = host; return b }

func setOf(bindings ...Binding) Set { return Set{}.With(bindings, nil) }

func TestBindingsDecide(t *testing.T) {
	f := func(want bool, op Operation, bindings ...Binding) {
		t.Helper()
		if got := NewAuthorizer(Config{}).Allows(setOf(bindings...), alice(), op, Topic, "orders"); got != want {
			t.Errorf("%s with %v: %t", op, bindings, got)
		}
	}
	f(false, Read)
	for _, name := range []string{"orders", "*", "o…", "orders…"} {
		f(true, Read, rule(Allow, Read, name))
		f(true, Read, rule(Allow, All, name).whose("User:*"))
		f(false, Write, rule(Allow, Read, name))
		f(false, Read, rule(Allow, Read, "orders"), rule(Deny, All, name))
		f(false, Read, rule(Allow, Read, name), rule(Deny, Read, "ord…").whose("User:*"))
	}
	for _, name := range []string{"order", "orders2", "orders2…", "*…", "ord*", "oXders", "oXd…"} {
		f(false, Read, rule(Allow, Read, name))
		f(true, Read, rule(Allow, Read, "orders"), rule(Deny, Read, name))
	}
	for _, principal := range []string{"User:alic", "User:alice2", "user:alice", "Users:alice", "Group:*", "User:a*"} {
		f(false, Read, rule(Allow, Read, "orders").whose(principal))
	}
	f(false, Read, Binding{Group, "orders", Literal, "User:alice", "*", Read, Allow})
	for _, op := range []Operation{Read, Write, Delete, Alter} {
		f(true, Describe, rule(Allow, op, "orders"), rule(Deny, op, "orders"))
		f(false, Describe, rule(Deny, op, "orders"))
		f(false, Describe, rule(Allow, op, "orders"), rule(Deny, Describe, "*"))
		f(false, DescribeConfigs, rule(Allow, op, "orders"))
	}
	f(true, DescribeConfigs, rule(Allow, AlterConfigs, "orders"))
	f(false, Describe, rule(Allow, Create, "orders"), rule(Allow, AlterConfigs, "orders"))
	f(false, Read, rule(Allow, Read, "orders").from("10.1.2.3"), rule(Deny, Read, "orders").from("10.0.0.0/8"))
	f(false, Read, rule(Allow, Read, "orders"), rule(Deny, Read, "orders").from("10.1.2.3"))
}

func TestHostsAreJavasSpellingsOrNetworks(t *testing.T) {
	f := func(want bool, address string, hosts ...string) {
		t.Helper()
		who := alice()
		who.Host, _ = netip.ParseAddr(address)
		for _, host := range hosts {
			if got := NewAuthorizer(Config{}).Allows(setOf(rule(Allow, Read, "t").from(host)), who, Read, Topic, "t"); got != want {
				t.Errorf("%q matches %q: %t", host, address, got)
			}
		}
	}
	for _, address := range []string{"10.1.2.3", "::ffff:10.1.2.3"} {
		f(true, address, "*", "10.1.2.3", "10.1.2.3/32", "10.1.2.2/31", "10.9.9.9/8", "010.001.0.0/16", "0.0.0.0/0")
		f(false, address, "10.1.2.30", "10.1.2.0/31", "010.1.2.3", "::/0", "0:0:0:0:0:ffff:a01:203", "10.*")
	}
	f(true, "::1", "0:0:0:0:0:0:0:1", "::1/128", "[::]/127", "::/0")
	f(false, "::1", "::1", "localhost", "0.0.0.0/0", "::2/127")
	f(true, "fe80::a%eth0", "fe80:0:0:0:0:0:0:a", "FE80::/10")
	f(true, "", "*")
	f(false, "", "0.0.0.0/0", "::/0", "invalid IP")
}

func TestConfigDecidesBesideBindings(t *testing.T) {
	f := func(want bool, c Config, bindings ...Binding) {
		t.Helper()
		if got := NewAuthorizer(c).Allows(setOf(bindings...), alice(), Read, Topic, "orders"); got != want {
			t.Errorf("%+v with %v: %t", c, bindings, got)
		}
	}
	f(true, Config{SuperUsers: []model.Principal{user("bob"), user("alice")}}, rule(Deny, All, "*"))
	f(false, Config{SuperUsers: []model.Principal{user("*"), {Type: "Group", Name: "alice"}}})
	f(true, Config{AllowIfNoACL: true})
	f(true, Config{AllowIfNoACL: true}, rule(Deny, All, "order"), rule(Deny, All, "orders2…"))
	for _, name := range []string{"orders", "o…", "*"} {
		f(false, Config{AllowIfNoACL: true}, rule(Deny, Write, name).whose("User:bob"))
	}
}

func TestOneResourceIsEnoughForAny(t *testing.T) {
	f := func(want bool, bindings ...Binding) {
		t.Helper()
		if got := NewAuthorizer(Config{}).AllowsAny(setOf(bindings...), alice(), Write, Topic); got != want {
			t.Errorf("%v: %t", bindings, got)
		}
	}
	f(false)
	f(false, rule(Allow, Read, "a"), rule(Allow, Write, "a").whose("User:bob"))
	f(false, rule(Allow, Write, "a"), rule(Deny, All, "a"))
	f(false, rule(Allow, Write, "a"), rule(Deny, Write, "*"))
	f(false, rule(Allow, Write, "ab"), rule(Allow, Write, "ac…"), rule(Deny, Write, "a…"))
	f(true, rule(Allow, Write, "ab"), rule(Allow, All, "b"), rule(Deny, Write, "a…"))
	f(true, rule(Allow, Write, "a…"), rule(Deny, Write, "a"), rule(Deny, Write, "ab…"))
	f(true, rule(Allow, Write, "*"), rule(Deny, Write, "h…"))
}

// The comparison with Kafka leaves these out, since Kafka gets them wrong.
func TestOddNamesFollowTheRules(t *testing.T) {
	a := NewAuthorizer(Config{})
	set := setOf(rule(Allow, All, "*").whose("User:*"), rule(Deny, Write, "*").whose("User:*"), rule(Allow, Write, "*a"),
		rule(Deny, All, "!b"))
	for _, who := range []Subject{alice(), {Principal: user("*")}} {
		for _, name := range []string{"*a", "!a"} {
			if !a.Allows(set, who, Read, Topic, name) || a.Allows(set, who, Write, Topic, name) {
				t.Errorf("the wildcard does not count for %s and %s", who.Principal, name)
			}
		}
	}
}

func TestUnknownTypesAreDenied(t *testing.T) {
	a := NewAuthorizer(Config{AllowIfNoACL: true})
	for _, kind := range []ResourceType{-1, 0, AnyResource, typesEnd} {
		if a.Allows(Set{}, alice(), Read, kind, "t") || a.AllowsAny(Set{}, alice(), Read, kind) {
			t.Errorf("type %d is allowed", kind)
		}
	}
}

func TestDecisionsDoNotAllocate(t *testing.T) {
	a := NewAuthorizer(Config{SuperUsers: []model.Principal{user("admin")}})
	for _, s := range shapes() {
		set, asked := s.make(1000)
		q := asked[len(asked)/2]
		allocations := testing.AllocsPerRun(10, func() {
			if !a.Allows(set, q.who, Write, Topic, q.topic) || a.Allows(set, q.who, Read, Topic, q.topic) ||
				!a.AllowsAny(set, q.who, Write, Topic) {
				t.Errorf("%s: a decision is wrong", s.name)
			}
		})
		if allocations != 0 {
			t.Errorf("%s: %v allocations", s.name, allocations)
		}
	}
}
