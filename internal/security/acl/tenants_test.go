package acl

import "testing"

func TestAResourceBelongsToThoseWithTheNarrowestRight(t *testing.T) {
	allow := func(user string, op Operation, p Pattern, name string) Binding {
		return Binding{Group, name, p, "User:" + user, "*", op, Allow}
	}
	tenantOf := Set{}.With([]Binding{
		allow("admin", All, Literal, "*"),
		allow("ann", All, Prefixed, "a"), allow("ann", Read, Prefixed, "a"),
		allow("bob", Read, Prefixed, "ab"), allow("cay", Read, Literal, "ab"),
		allow("ann", Read, Prefixed, "both"), allow("bob", Read, Prefixed, "both"),
		allow("monitor", Describe, Prefixed, "ax"), {Group, "ay", Prefixed, "User:eve", "*", Read, Deny},
	}, nil).Tenants(Group, Read)
	for name, want := range map[string]string{
		"other": "", "a": "User:ann", "abc": "User:bob", "ab": "User:cay", "both": "User:ann\nUser:bob", "ax1": "User:ann", "ay1": "User:ann",
	} {
		if got := tenantOf(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got := (Set{}).Tenants(Group, Read)("a"); got != "" {
		t.Errorf("without ACLs: got %q", got)
	}
}
