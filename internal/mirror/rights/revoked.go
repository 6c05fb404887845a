package rights

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/security/acl"
)

// An ACL is shared if both clusters have had it, whether or not a mirror has copied it. If one cluster lacks a
// shared ACL, it was revoked there. If it lacks any other, that says nothing. A reversal tells the old side which of its ACLs
// are shared, and from then on it removes those that the side in use revokes.

// covers reports whether a set has an ACL, or a wildcard or a prefix that stands for it.
func covers(all acl.Set, b acl.Binding) bool {
	return all.Has(b) || isLiteral(b) && slices.ContainsFunc(applyingTo(all, b.Type, b.Name), func(wider acl.Binding) bool {
		wider.Name, wider.Pattern = b.Name, b.Pattern
		return wider == b
	})
}

// allows reports whether a set covers an ALLOW, or one for a wider operation. Replacing READ by ALL revokes nothing.
func allows(all acl.Set, b acl.Binding) bool {
	return b.Permission == acl.Allow && slices.ContainsFunc(applyingTo(all, b.Type, b.Name), func(other acl.Binding) bool {
		wider := b
		wider.Operation = other.Operation
		return other.Operation.Allows(b.Operation) && covers(all, wider)
	})
}

// spelledOut returns a set's ACLs, with the literal ones that its wildcards and prefixes stand for on the mirror's names.
func (s *Scope) spelledOut(all acl.Set) []acl.Binding {
	var literals []acl.Binding
	for t, names := range s.names(all) {
		for name, standing := range names {
			for _, b := range applyingTo(all, t, name) {
				if !isLiteral(b) && standing != Own {
					b.Name, b.Pattern = name, acl.Literal
					literals = append(literals, b)
				}
			}
		}
	}
	return slices.Collect(all.With(literals, nil).All())
}

// IsShared reports whether both clusters have had an ACL.
func (s *Scope) IsShared(b acl.Binding) bool { return s.IsCopy(b) || s.WasCopied(b) || s.IsCommon(b) }

// Lacking returns, as items of loss.Holdings, the ACLs of one cluster that bear on the mirror's applications, and that the other
// has never had.
func (s *Scope) Lacking(one, other acl.Set) map[string]string {
	items := map[string]string{}
	for b := range one.All() {
		if s.isRelevant(b) && s.standingOf(b) != Own && !covers(other, b) && !s.IsShared(b) {
			items[b.String()] = ""
		}
	}
	return items
}

// OnFutureTopics returns the ACLs that name a topic which the mirror would copy if it existed. They may be common too.
func (s *Scope) OnFutureTopics(all acl.Set) []acl.Binding {
	return slices.DeleteFunc(slices.Collect(all.All()), func(b acl.Binding) bool {
		return b.Type != acl.Topic || !isLiteral(b) || s.standingOf(b) != Unknown || !s.SelectsTopic(b.Name)
	})
}

// PlanRevocations is PlanACLs for a mirror that copies no ACLs. It only removes those that the source once copied from here.
func (s *Scope) PlanRevocations(atSource acl.Set) Plan {
	var p Plan
	s.planShared(&p, atSource)
	s.makeSafe(&p)
	return p
}

// planShared adds the revocations of the ACLs that the source once copied from this cluster to a plan. A common ACL is
// this cluster's own, so it only lingers.
func (s *Scope) planShared(p *Plan, atSource acl.Set) {
	revoked := slices.DeleteFunc(s.spelledOut(s.Here), func(b acl.Binding) bool {
		return !s.WasCopied(b) && !s.IsCommon(b) || s.isSettled(b) || covers(atSource, b)
	})
	planned := acl.Set{}.With(p.Remove, nil)
	for _, b := range revoked {
		if s.WasCopied(b) && s.Here.Has(b) && !planned.Has(b) {
			p.Remove = append(p.Remove, b)
		}
	}
	after := s.Here.With(nil, p.Remove)
	p.Lingering = slices.DeleteFunc(revoked, func(b acl.Binding) bool { return !allows(after, b) || allows(atSource, b) })
}

// overridden returns the ALLOWs of one cluster that a DENY limits which only the other cluster has. A denial revokes a right too,
// and one on a prefix also covers the names that do not exist yet.
func (s *Scope) overridden(denying, allowing acl.Set) (allowed []acl.Binding) {
	lacking := slices.DeleteFunc(slices.Collect(denying.All()), func(b acl.Binding) bool { return !s.isLackingDenial(b, allowing) })
	for b := range allowing.All() {
		if !s.IsCopy(b) && slices.ContainsFunc(lacking, func(denial acl.Binding) bool { return Limits(denial, b) }) {
			allowed = append(allowed, b)
		}
	}
	return allowed
}

// isLackingDenial reports whether an ACL denies something to the mirror's applications, and a set does not have it.
func (s *Scope) isLackingDenial(b acl.Binding, in acl.Set) bool {
	return b.Permission == acl.Deny && b.Type != acl.Cluster && s.isRelevant(b) && s.standingOf(b) != Own && !covers(in, b)
}

// dropDerived keeps out the literal ACLs that the source has derived from this cluster's wildcards and prefixes, since they would
// outlive the deletion of those. It removes any that were copied before the reversal said which they are.
func (s *Scope) dropDerived(p *Plan) {
	staying := s.Here.With(nil, p.Remove)
	derived := func(b acl.Binding) bool { return s.WasCopied(b) && covers(staying.With(nil, []acl.Binding{b}), b) }
	p.Create = slices.DeleteFunc(p.Create, derived)
	for b := range staying.All() {
		if derived(b) && s.IsCopy(b) && !s.isSettled(b) {
			p.Remove = append(p.Remove, b)
		}
	}
}

// Remembered returns the ACLs of which the mirror has to remember that they are shared: those in force here, and those that
// were revoked here after a promotion.
func (s *Scope) Remembered(atSource acl.Set) []acl.Binding {
	revoked := slices.DeleteFunc(s.spelledOut(atSource), func(b acl.Binding) bool { return !s.isSettled(b) })
	return slices.DeleteFunc(append(s.spelledOut(s.Here), revoked...), func(b acl.Binding) bool { return !s.IsShared(b) })
}

// Reversal describes a reversal to the mirror's source, the old side.
type Reversal struct {
	// Topics has the topics to reverse. Whole is set if the mirror no longer follows any, so that all other ACLs go back too.
	Topics map[string]bool
	Whole  bool
	// Follows is set if the old side becomes a mirror. Otherwise the applications move there, and its ACLs stay as they are.
	Follows bool
}

// PlanReversal returns the old side's shared ACLs, and the account of the rights that a reversal ends or brings back.
func (s *Scope) PlanReversal(atSource acl.Set, r Reversal) (shared []acl.Binding, account loss.Account) {
	onTopics := func(b acl.Binding) bool { return b.Type == acl.Topic && isLiteral(b) && r.Topics[b.Name] }
	// change adds that an ACL comes into force, or ceases to be.
	change := func(side string, b acl.Binding, begins, expected bool, cause string) {
		state := loss.State{Rights: []loss.Right{{Kind: loss.KindACL, Name: b.String(), Cause: loss.Cause{Why: cause, Expected: expected}}}}
		one := loss.Side{Name: side, Before: state}
		if begins {
			one = loss.Side{Name: side, After: state}
		}
		account = append(account, loss.Of(time.Time{}, one)...)
	}
	shared = slices.DeleteFunc(s.spelledOut(atSource), func(b acl.Binding) bool { return !s.IsShared(b) || !r.Whole && !onTopics(b) })
	revoked := slices.DeleteFunc(slices.Clone(shared), func(b acl.Binding) bool { return covers(s.Here, b) })
	staying := atSource.With(nil, revoked)
	for _, b := range revoked {
		switch {
		case allows(s.Here, b):
		case !r.Follows && b.Permission == acl.Allow:
			change(loss.Applications, b, true, false, "it was revoked here; revoke it at the old side too")
		case r.Follows && allows(staying, b):
			account.Expect(loss.KindACL, b.String(), "it was revoked here, and a wider ACL there still grants it; "+
				"remove or narrow that").Side = loss.OldSide
		case r.Follows && atSource.Has(b):
			change(loss.OldSide, b, false, true, "it was revoked here")
		}
	}
	for _, b := range s.spelledOut(s.Here) {
		switch {
		case covers(atSource, b):
		case r.Follows && r.Whole && s.IsShared(b) && b.Permission == acl.Allow:
			change(loss.OldSide, b, true, false, "it was revoked there; revoke it here too")
		case !r.Follows && r.Whole && !onTopics(b) && s.Here.Has(b) && s.isLackingDenial(b, atSource):
			if slices.ContainsFunc(slices.Collect(atSource.All()), func(allow acl.Binding) bool { return Limits(b, allow) }) {
				change(loss.Applications, b, false, false, "the way back copies no ACLs; create it at the old side")
			}
		case r.Follows || !onTopics(b):
		case b.Permission == acl.Allow && s.IsShared(b):
			change(loss.Applications, b, false, true, "it was revoked at the old side")
		case b.Permission == acl.Deny || s.Here.Has(b):
			change(loss.Applications, b, false, b.Permission == acl.Allow, "the way back copies no ACLs; create it at the old side")
		}
	}
	return shared, account
}
