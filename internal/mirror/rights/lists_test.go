package rights

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// For random ACLs and lists, nobody may do more here than at the source, and with equal lists exactly as much.
func TestOtherMembersGetNoMoreThanAtTheSource(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	pick := func(words string) string { all := strings.Fields(words); return all[random.IntN(len(all))] }
	users := []string{"User:ann", "User:bob"}
	draw := func() Lists { return Lists{"x": users[:random.IntN(3)], "y": users[random.IntN(3):]} }
	allows := func(all acl.Set, lists Lists, user string) bool {
		who := acl.Subject{Principal: model.Principal{Type: "User", Name: user[len("User:"):]}}
		for group, members := range lists {
			if slices.Contains(members, user) {
				who.Listed = append(who.Listed, group)
			}
		}
		return acl.NewAuthorizer(acl.Config{}).Allows(all, who, acl.Read, acl.Topic, "a1")
	}
	for _, choice := range []model.MirrorRights{model.RightsMirrored, model.RightsAll} {
		var here acl.Set
		for i := range 1000 {
			var all []acl.Binding
			for range random.IntN(4) {
				b := parse(fmt.Sprint(pick("+x +x -x"), " read topic ", pick("* a* a1")))[0]
				b.Principal = pick("User:ann User:* Group:x Group:x Group:y Group:y")
				all = append(all, b)
			}
			s := scope(choice, here)
			s.ListedAtSource, s.Listed = draw(), draw()
			if i%2 == 0 {
				s.Listed = s.ListedAtSource
			}
			p := s.PlanACLs(setOf(all))
			here = here.With(p.Create, p.Remove)
			for _, user := range users {
				got, want := allows(here, s.Listed, user), allows(setOf(all), s.ListedAtSource, user)
				if got != want && (got || i%2 == 0) {
					t.Fatalf("%s: %t by %v and %v, at the source %v and %v", user, got, p.Wanted, s.Listed, all, s.ListedAtSource)
				}
			}
		}
	}
}

func TestMembersCountAsUsersOfTheMirroredTopics(t *testing.T) {
	s, b := scope(model.RightsMirrored, acl.Set{}), parse("+x read topic a1")[0]
	s.Listed, b.Principal = Lists{"x": {"User:ann"}, "y": {"User:bob"}}, "Group:x"
	if users := s.Users(setOf([]acl.Binding{b})); !users["User:ann"] || users["User:bob"] {
		t.Errorf("got %v", users)
	}
}
