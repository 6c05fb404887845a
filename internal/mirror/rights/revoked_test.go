package rights

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

func TestTheOldSideRemovesOnlyWhatWasRevoked(t *testing.T) {
	for name, c := range map[string]struct{ here, shared, atSource, removed, lingering string }{
		"revoked":              {"+ann read topic a1, +bob read topic a1", "+ann read topic a1, +bob read topic a1", "+bob read topic a1", "+ann read topic a1", ""},
		"never copied":         {"+ann read topic a1", "", "", "", ""},
		"replaced by a prefix": {"+ann read topic a1", "+ann read topic a1", "+ann read topic a*", "", ""},
		"not copied back":      {"+ann read group own", "+ann read group own", "+ann read group own", "", ""},
		"promoted since":       {"+ann read topic a4", "+ann read topic a4", "", "", ""},
		"widened":              {"+ann read topic a*", "+ann read topic a1", "+ann all topic a1", "", ""},
		"implied by another":   {"+ann describe topic a*", "+ann describe topic a1", "+ann read topic a1", "", ""},
		"narrowed":             {"+ann all topic a*", "+ann all topic a1", "+ann read topic a1", "", "+ann all topic a1"},
		"part of a wildcard":   {"+ann read topic *", "+ann read topic a1, +ann read topic a2", "+ann read topic a2", "", "+ann read topic a1"},
	} {
		s := scope(model.RightsMirrored, acl.Set{})
		s.Here, s.WasCopied = setOf(parse(c.here)), setOf(parse(c.shared)).Has
		p := s.PlanACLs(setOf(parse(c.atSource)))
		if !slices.Equal(p.Remove, parse(c.removed)) || !slices.Equal(p.Lingering, parse(c.lingering)) {
			t.Errorf("%s: removes %v, and leaves %v", name, p.Remove, p.Lingering)
		}
	}
}

func TestAReversalNamesEveryRightThatComesBack(t *testing.T) {
	const ann = "+ann read topic a4"
	for name, c := range map[string]struct {
		here, copied, atSource string
		follows                bool
		want                   string
	}{
		"unchanged":                    {ann, ann, ann, true, "1 shared"},
		"the old side's own":           {"", "", ann, true, "0 shared"},
		"revoked here":                 {"", ann, ann, true, "1 shared, expected"},
		"revoked here, back to Kafka":  {"", ann, ann, false, "1 shared, exception"},
		"revoked below a wildcard":     {"", ann, "+ann read topic *", false, "1 shared, exception"},
		"revoked, and a prefix stays":  {"", ann, "+ann read topic a*", true, "1 shared, expected"},
		"widened below a prefix":       {"+ann all topic a4", ann, "+ann read topic a*", true, "1 shared"},
		"unchanged below a prefix":     {ann, ann, "+ann read topic a*", true, "1 shared"},
		"revoked at the old side":      {ann, ann, "", true, "0 shared, exception"},
		"revoked at Kafka":             {ann, ann, "", false, "0 shared, expected"},
		"granted here":                 {ann, "", "", true, "0 shared"},
		"granted here, back to Kafka":  {ann, "", "", false, "0 shared, expected"},
		"denied here, back to Kafka":   {"-ann read topic *", "", "", false, "0 shared, exception"},
		"this cluster's administrator": {"+root all topic *", "", "", false, "0 shared"},
	} {
		s := scope(model.RightsMirrored, setOf(parse(c.copied)))
		s.Here = setOf(parse(c.here))
		shared, account := s.PlanReversal(setOf(parse(c.atSource)), Reversal{Topics: map[string]bool{"a4": true}, Whole: true, Follows: c.follows})
		got := fmt.Sprint(len(shared), " shared")
		for _, e := range account {
			got += map[bool]string{true: ", expected", false: ", exception"}[e.Expected]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDerivedACLsDoNotComeBack(t *testing.T) {
	const own, derived, added = "+ann read topic a*", "+ann read topic a1", "+ann read topic a2"
	f := func(here, copies, want string) {
		t.Helper()
		s := scope(model.RightsMirrored, setOf(parse(copies)))
		s.Here, s.WasCopied = setOf(parse(here+","+copies)), setOf(parse(derived)).Has
		p := s.PlanACLs(setOf(parse(derived + "," + added)))
		if got := slices.Collect(s.Here.With(p.Create, p.Remove).All()); !slices.Equal(got, parse(want)) {
			t.Errorf("with %q and the copies %q: %v", here, copies, got)
		}
	}
	f(own, "", own+","+added)
	f(own, derived, own+","+added)
	f("", "", derived+","+added)
}

func TestADenialThatTheOldSideLacksRevokesItsRight(t *testing.T) {
	for name, c := range map[string]struct {
		old, inUse string
		revoked    bool
	}{
		"a prefix of ids":    {"+ann write id tx*", "-ann write id tx*", true},
		"a prefix of groups": {"+ann read group *", "-ann read group g*", true},
		"both sides have it": {"+ann write id *, -ann write id tx*", "-ann write id tx*", false},
		"another user's":     {"+ann write id tx*", "-bob write id tx*", false},
		"another prefix":     {"+ann write id tx*", "-ann write id other*", false},
		"an unrelated topic": {"+ann read topic *", "-ann read topic b", false},
	} {
		old, inUse := setOf(parse(c.old)), setOf(parse(c.inUse))
		s := scope(model.RightsMirrored, acl.Set{})
		s.Here = old
		if p := s.PlanACLs(inUse); len(p.Lingering) > 0 {
			t.Errorf("%s: a standby that was never in use leaves %v", name, p.Lingering)
		}
		s.Reversed = true
		if p := s.PlanACLs(inUse); len(p.Lingering) > 0 != c.revoked {
			t.Errorf("%s: the fail back leaves %v", name, p.Lingering)
		}
		s.Here = inUse
		if _, account := s.PlanReversal(old, Reversal{Whole: true}); len(account.Exceptions()) > 0 != c.revoked {
			t.Errorf("%s: the way back has the account %+v", name, account)
		}
	}
}
