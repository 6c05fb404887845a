package rights

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// narrowedMax bounds the ACLs that one mirror derives from wildcards and prefixes. Each needs room in the metadata.
const narrowedMax = 100_000

// Plan has the changes that bring this cluster's ACLs up to date.
type Plan struct {
	// Create has the DENYs first, and Remove has them last. So no state in between allows more than the first or the last.
	Create, Remove []acl.Binding
	// Wanted has the ACLs that follow the source, whether they exist here or not.
	Wanted []acl.Binding
	// Lingering has the ALLOWs that the source has revoked, and that this cluster's own ACLs still grant.
	Lingering []acl.Binding
	// Skipped has the ACLs that cannot be copied or removed. Withheld has those that model.RightsAll would copy unchanged.
	Skipped, Withheld []loss.Entry
	// WithheldFrom has the principal of each entry of Withheld.
	WithheldFrom []string
	// Unlisted has the principal groups that lack members here, who then lack the rights that they have at the source.
	Unlisted []loss.Entry
}

func leftOut(b acl.Binding, reason string) loss.Entry {
	return loss.Entry{Kind: "acl", Name: b.String(), Reason: reason}
}

// PlanACLs compares the source's ACLs with this cluster's. It removes only ACLs that the clusters have shared.
func (s *Scope) PlanACLs(atSource acl.Set) Plan {
	var p Plan
	if s.Choice.Narrow() {
		p.Wanted, p.Skipped = s.narrow(atSource)
		p.Withheld, p.WithheldFrom = s.withheld(atSource, s.usersOf(p.Wanted))
	} else {
		p.Wanted = s.unchanged(atSource)
	}
	s.matchLists(&p)
	s.dropUnsafe(&p)
	wanted := acl.Set{}.With(p.Wanted, nil)
	p.Create = slices.DeleteFunc(slices.Collect(wanted.All()), s.Here.Has)
	for b := range s.Here.All() {
		if s.IsCopy(b) && !wanted.Has(b) && !s.isSettled(b) {
			p.Remove = append(p.Remove, b)
		}
	}
	s.planShared(&p, atSource)
	s.dropDerived(&p)
	s.makeSafe(&p)
	if s.Reversed {
		p.Lingering = append(p.Lingering, s.overridden(atSource, s.Here.With(p.Create, p.Remove))...)
	}
	return p
}

// makeSafe orders a plan's changes. Without super.users, it keeps the last ACL that allows ALTER on the cluster.
func (s *Scope) makeSafe(p *Plan) {
	if s.Static["super.users"] == "" && !hasAdministrator(s.Here.With(p.Create, p.Remove)) {
		p.Remove = slices.DeleteFunc(p.Remove, func(b acl.Binding) bool {
			if allowsClusterAlter(b) {
				p.Skipped = append(p.Skipped, leftOut(b, "its copy is kept, because without it nobody could administer this cluster"))
			}
			return allowsClusterAlter(b)
		})
	}
	slices.SortStableFunc(p.Create, func(a, b acl.Binding) int { return cmp.Compare(a.Permission, b.Permission) })
	slices.SortStableFunc(p.Remove, func(a, b acl.Binding) int { return cmp.Compare(b.Permission, a.Permission) })
}

// allowsClusterAlter reports whether an ACL grants ALTER on the cluster, which is the permission to change ACLs.
func allowsClusterAlter(b acl.Binding) bool {
	includesAlter := b.Operation == acl.Alter || b.Operation == acl.All
	return b.Type == acl.Cluster && b.Permission == acl.Allow && includesAlter
}

func hasAdministrator(all acl.Set) bool {
	return slices.ContainsFunc(applyingTo(all, acl.Cluster, acl.ClusterName), allowsClusterAlter)
}

// applyingTo returns the ACLs that apply to a resource.
func applyingTo(all acl.Set, t acl.ResourceType, name string) []acl.Binding {
	filter := acl.Filter{Type: t, Name: &name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	return slices.DeleteFunc(slices.Collect(all.Candidates(filter)), func(b acl.Binding) bool { return !filter.Matches(b) })
}

// names returns the standings of the scope's resources, and of those that are copied because a literal ACL in all names them.
func (s *Scope) names(all acl.Set) map[acl.ResourceType]map[string]Standing {
	names := map[acl.ResourceType]map[string]Standing{acl.Topic: {}, acl.Group: {}, acl.TransactionalID: {}}
	maps.Copy(names[acl.Topic], s.Topics)
	maps.Copy(names[acl.Group], s.Groups)
	for b := range all.All() {
		if s.standingOf(b) == Copied {
			names[b.Type][b.Name] = Copied
		}
	}
	return names
}

// narrow returns, as literal ACLs, those that apply to the copied resources. A moved resource gets the literal form of
// the wildcards and prefixes that were copied before, since those are about to be removed.
func (s *Scope) narrow(atSource acl.Set) (wanted []acl.Binding, skipped []loss.Entry) {
	names := s.names(atSource)
	room := narrowedMax
	for _, t := range slices.Sorted(maps.Keys(names)) {
		for _, name := range slices.Sorted(maps.Keys(names[t])) {
			var applying []acl.Binding
			switch standing := names[t][name]; {
			case name == "*": // a group may have this name, but an ACL cannot name it
			case standing == Copied:
				applying = applyingTo(atSource, t, name)
			case standing == Moved:
				applying = slices.DeleteFunc(applyingTo(s.Here, t, name), func(b acl.Binding) bool { return isLiteral(b) || !s.IsCopy(b) })
			}
			derived := len(slices.DeleteFunc(slices.Clone(applying), isLiteral))
			if derived > room {
				skipped = append(skipped, loss.Entry{Kind: "acl", Name: fmt.Sprintf("all on %s:%s", t, name), Reason: fmt.Sprintf(
					"the source's wildcards and prefixes stand for more than %d ACLs; copy them unchanged with --rights all", narrowedMax)})
				continue
			}
			room -= derived
			for _, b := range applying {
				b.Name, b.Pattern = name, acl.Literal
				wanted = append(wanted, b)
			}
		}
	}
	return wanted, skipped
}

// withheld returns the source's ALLOWs that the mirror's applications may miss here, and their principals. users are the
// principals that have rights on the mirror's topics.
func (s *Scope) withheld(atSource acl.Set, users map[string]bool) (all []loss.Entry, principals []string) {
	for b := range atSource.All() {
		standing := s.standingOf(b)
		madeByHand := s.Here.Has(b) && !s.IsCopy(b)
		if b.Permission != acl.Allow || madeByHand || standing == Copied || s.isSettled(b) || !s.isRelevant(b) {
			continue
		}
		var reason string
		switch ofApplication := s.wholeCluster() || users[b.Principal] || users["User:*"] || isOfSeveral(b); {
		case b.Type != acl.Topic && b.Type != acl.Group && b.Type != acl.TransactionalID:
			reason = "it applies to the whole cluster"
		case !ofApplication && b.Name != "*" && b.Type != acl.Topic:
			continue
		case standing == Own:
			reason = "this cluster uses that name itself"
		case b.Type == acl.TransactionalID:
			reason = "it could apply to this cluster's own transactional ids"
		case isLiteral(b):
			reason = "nothing with that name is copied"
		default:
			reason = "only the mirrored names get this right, and no other or new ones"
		}
		all = append(all, leftOut(b, reason))
		principals = append(principals, b.Principal)
	}
	return all, principals
}

// unchanged returns the source's ACLs that may apply to what the mirror copies, and those that it has copied before.
func (s *Scope) unchanged(atSource acl.Set) (wanted []acl.Binding) {
	var patterns, denials []acl.Binding
	for b := range atSource.All() {
		isOwnTopic := b.Type == acl.Topic && s.standingOf(b) == Own
		switch {
		case s.IsCopy(b) && s.Here.Has(b), s.isRelevant(b) && !isOwnTopic && !s.isSettled(b):
			wanted = append(wanted, b)
			if b.Permission == acl.Allow && !isLiteral(b) {
				patterns = append(patterns, b)
			}
		case b.Permission == acl.Deny && s.standingOf(b) != Moved && s.Choice == model.RightsAll:
			denials = append(denials, b)
		}
	}
	for _, denial := range denials {
		if slices.ContainsFunc(patterns, func(b acl.Binding) bool { return Limits(denial, b) }) {
			wanted = append(wanted, denial)
		}
	}
	return wanted
}

// isRelevant reports whether an ACL may apply to something that the mirror's patterns select.
func (s *Scope) isRelevant(b acl.Binding) bool {
	switch {
	case b.Type == acl.Topic && isLiteral(b):
		return s.SelectsTopic(b.Name)
	case b.Type == acl.Topic && b.Pattern == acl.Prefixed && !s.wholeCluster():
		for name, standing := range s.Topics {
			if standing != Own && strings.HasPrefix(name, b.Name) {
				return true
			}
		}
		return false
	case b.Type == acl.Group && isLiteral(b):
		return s.SelectsGroup(b.Name)
	}
	return true
}

// dropUnsafe moves the ACLs that must not be created from p.Wanted to p.Skipped, along with the ALLOWs that they limit.
func (s *Scope) dropUnsafe(p *Plan) {
	var denials []acl.Binding
	p.Wanted = slices.DeleteFunc(p.Wanted, func(b acl.Binding) bool {
		reason := s.whyUnsafe(b)
		if reason != "" {
			p.Skipped = append(p.Skipped, leftOut(b, reason))
			denials = append(denials, b)
		}
		return reason != ""
	})
	if s.Choice != model.RightsUnlimited {
		var skipped []loss.Entry
		p.Wanted, skipped = WithoutLimited(p.Wanted, denials)
		p.Skipped = append(p.Skipped, skipped...)
	}
}

// whyUnsafe returns why an ACL must not be copied, or "". A copied ACL must never take away a permission on the cluster
// resource, so that the operator can always correct the other ACLs.
func (s *Scope) whyUnsafe(b acl.Binding) string {
	err := b.Validate()
	openWithoutACLs := strings.EqualFold(strings.TrimSpace(s.Static["allow.everyone.if.no.acl.found"]), "true")
	switch {
	case s.Here.Has(b):
	case err != nil:
		return err.Error()
	case b.Type != acl.Cluster:
	case b.Permission == acl.Deny:
		return "it could lock this cluster's operator out; create it by hand if it is wanted"
	case openWithoutACLs && len(applyingTo(s.Here, acl.Cluster, acl.ClusterName)) == 0:
		return "with allow.everyone.if.no.acl.found, the first ACL on the cluster locks all others out; create one for the operator first"
	}
	return ""
}

// WithoutLimited removes from all the ALLOWs that one of the missing ACLs limits, and returns those as left out.
func WithoutLimited(all, missing []acl.Binding) (_ []acl.Binding, skipped []loss.Entry) {
	all = slices.DeleteFunc(all, func(b acl.Binding) bool {
		at := slices.IndexFunc(missing, func(denial acl.Binding) bool { return Limits(denial, b) })
		if at >= 0 {
			skipped = append(skipped, leftOut(b, "it would allow more than at the source without "+missing[at].String()))
		}
		return at >= 0
	})
	return all, skipped
}

// Limits reports whether a DENY may override an ALLOW for some request. It ignores hosts and who is in a group,
// so it errs towards true.
func Limits(denial, allow acl.Binding) bool {
	covers := func(a, b acl.Binding) bool {
		return a.Name == b.Name || (a.Pattern == acl.Literal && a.Name == "*") || (a.Pattern == acl.Prefixed && strings.HasPrefix(b.Name, a.Name))
	}
	isDescribe := denial.Operation == acl.Describe || denial.Operation == acl.DescribeConfigs // which other operations imply
	operations := denial.Operation == allow.Operation || denial.Operation == acl.All || allow.Operation == acl.All || isDescribe
	principals := denial.Principal == allow.Principal || isOfSeveral(denial) || isOfSeveral(allow)
	return denial.Permission == acl.Deny && allow.Permission == acl.Allow && denial.Type == allow.Type && operations && principals &&
		(covers(denial, allow) || covers(allow, denial))
}

// A mirror copies the ACLs of a principal group, but not its list: like users, the lists are this cluster's own. A group
// of the same name may have other members here. matchLists keeps that from allowing anybody more than the source does.

// Lists has the sorted members of each principal group of a cluster.
type Lists map[string][]string

// without returns the members of a group that the other lists do not have in it.
func (l Lists) without(other Lists, group string) []string {
	return slices.DeleteFunc(slices.Clone(l[group]), func(member string) bool {
		_, found := slices.BinarySearch(other[group], member)
		return found
	})
}

// matchLists adapts the wanted ACLs of groups whose lists differ. An ALLOW is left out if the group has further members
// here. A DENY is repeated for each member that it lacks here.
func (s *Scope) matchLists(p *Plan) {
	further, lacking := make(Lists), make(Lists)
	for group := range s.Listed {
		further[group] = s.Listed.without(s.ListedAtSource, group)
	}
	for group := range s.ListedAtSource {
		lacking[group] = s.ListedAtSource.without(s.Listed, group)
	}
	var kept, incomplete []acl.Binding
	needed, room := make(map[string]bool), narrowedMax
	for _, b := range p.Wanted {
		switch group, ok := b.Group(); {
		case !ok:
		case b.Permission == acl.Allow && len(further[group]) > 0 && (s.IsCopy(b) || !s.Here.Has(b)):
			p.Skipped = append(p.Skipped, leftOut(b, fmt.Sprintf("this cluster's group of that name has members that the source "+
				"does not list, such as %s; create the ACL by hand if it is wanted", further[group][0])))
			continue
		case b.Permission == acl.Allow:
			needed[group] = true
		case len(lacking[group]) > room:
			needed[group], incomplete = true, append(incomplete, b)
		default:
			room -= len(lacking[group])
			denial := b
			for _, denial.Principal = range lacking[group] {
				kept = append(kept, denial)
			}
		}
		kept = append(kept, b)
	}
	kept, limited := WithoutLimited(kept, incomplete)
	p.Wanted, p.Skipped = kept, append(p.Skipped, limited...)
	for _, group := range slices.Sorted(maps.Keys(needed)) {
		missing := slices.DeleteFunc(lacking[group], func(member string) bool { // those were removed here on purpose
			return s.Grants[GrantKey(loss.KindMember, member+" in "+acl.GroupPrefix+group)].To != ""
		})
		if len(missing) > 0 {
			p.Unlisted = append(p.Unlisted, loss.Entry{Kind: "acl", Name: acl.GroupPrefix + group, Reason: fmt.Sprintf(
				"its list is not copied, and lacks %d of the source's members here, such as %s; chronik user group add adds them",
				len(missing), missing[0])})
		}
	}
}

// usersOf returns the principals that ACLs allow something on a topic, with the members of the groups among them.
func (s *Scope) usersOf(all []acl.Binding) map[string]bool {
	users := make(map[string]bool)
	for _, b := range all {
		if b.Type != acl.Topic || b.Permission != acl.Allow || users[b.Principal] {
			continue
		}
		users[b.Principal] = true
		if group, ok := b.Group(); ok {
			for _, member := range slices.Concat(s.Listed[group], s.ListedAtSource[group]) {
				users[member] = true
			}
		}
	}
	return users
}

// isOfSeveral reports whether an ACL is for more than one user.
func isOfSeveral(b acl.Binding) bool {
	_, ok := b.Group()
	return ok || b.Principal == "User:*"
}

// Standing is what a topic or a group is to a mirror.
type Standing int8

// The standings.
const (
	// Unknown is that of a name which the mirror does not copy, and which is not in use here.
	Unknown Standing = iota
	// Copied: its ACLs follow the source's.
	Copied
	// Moved: it was copied, and belongs to this cluster now. Its ACLs stay as they are.
	Moved
	// Own: it belongs to this cluster, and the mirror grants nothing on it.
	Own
)

// Scope is what a mirror copies, and what this cluster has besides.
type Scope struct {
	Choice model.MirrorRights
	// Spec's patterns are compiled in SelectsTopic and SelectsGroup.
	Spec                       model.MirrorSpec
	SelectsTopic, SelectsGroup func(name string) bool
	Topics, Groups             map[string]Standing
	// Reversed is set if a reversal has made the mirror, so that this cluster's own ACLs were the applications' once.
	Reversed bool
	// Static has this node's settings.
	Static map[string]string
	// Here has this cluster's ACLs. IsCopy tells those that the mirror has created, and WasCopied those that the source had
	// copied from here before a reversal. IsCommon tells those that both clusters have had without a copy.
	Here                        acl.Set
	IsCopy, WasCopied, IsCommon func(acl.Binding) bool
	// Listed and ListedAtSource have the principal groups of the two clusters.
	Listed, ListedAtSource Lists
	Grants                 Grants
}

// wholeCluster reports whether the mirror has no list of topics. Then the source's applications all belong to it.
func (s *Scope) wholeCluster() bool { return len(s.Spec.Topics) == 0 }

// TakesAllGroups reports whether the patterns alone make a group the mirror's, even if it reads none of its topics.
func TakesAllGroups(spec model.MirrorSpec) bool { return len(spec.Topics) == 0 || len(spec.Groups) > 0 }

func isLiteral(b acl.Binding) bool { return b.Pattern == acl.Literal && b.Name != "*" }

// standingOf returns the standing of the resource that a literal ACL names.
func (s *Scope) standingOf(b acl.Binding) Standing {
	switch {
	case !isLiteral(b):
	case b.Type == acl.Topic:
		return s.Topics[b.Name]
	case b.Type == acl.Group && s.Groups[b.Name] == Unknown && TakesAllGroups(s.Spec) && s.SelectsGroup(b.Name):
		return Copied
	case b.Type == acl.Group:
		return s.Groups[b.Name]
	case b.Type == acl.TransactionalID && s.wholeCluster():
		return Copied
	}
	return Unknown
}

// HasCopies reports whether the mirror has copied an ACL that names a group.
func (s *Scope) HasCopies(group string) bool {
	return slices.ContainsFunc(applyingTo(s.Here, acl.Group, group), func(b acl.Binding) bool { return isLiteral(b) && s.IsCopy(b) })
}

// isSettled reports whether a copied ACL stays whatever the source does, because clients here depend on it.
func (s *Scope) isSettled(b acl.Binding) bool {
	standing := s.standingOf(b)
	if s.Choice.Narrow() {
		return standing == Moved
	}
	return b.Type == acl.Topic && (standing == Moved || standing == Own)
}

// Users returns the principals that a set of ACLs allows something on the mirror's topics.
func (s *Scope) Users(all acl.Set) map[string]bool {
	var applying []acl.Binding
	for name, standing := range s.Topics {
		if standing != Own {
			applying = append(applying, applyingTo(all, acl.Topic, name)...)
		}
	}
	return s.usersOf(applying)
}

// WhyQuotaIsWithheld returns why the quotas of an entity need model.RightsAll, or "". A quota applies to all topics, so
// a mirror of some topics copies only those of the users that Users returns.
func (s *Scope) WhyQuotaIsWithheld(entity []controller.EntityPart, users map[string]bool) string {
	user := slices.IndexFunc(entity, func(p controller.EntityPart) bool { return p.Type == "user" && p.Name != nil })
	switch {
	case !s.Choice.Narrow():
	case user < 0 && slices.ContainsFunc(entity, func(p controller.EntityPart) bool { return p.Name == nil }):
		return "a default quota applies to this cluster's own clients too"
	case !s.wholeCluster() && (user < 0 || !users["User:"+*entity[user].Name]):
		return "it is not the quota of a user with an ACL on a mirrored topic"
	}
	return ""
}
