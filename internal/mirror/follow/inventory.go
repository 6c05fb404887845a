package follow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/rights"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/security/acl"
)

// inventoryTimeout is how long a command waits for the source's holdings. What has not come by then is unknown.
const inventoryTimeout = 5 * time.Second

// grantBytes is the size of a note on a grant.
const grantBytes = 80

func grantsOf(mirror *meta.Mirror) rights.Grants { return maps.Collect(note.Grant.All(mirror)) }

// noteGrants updates the notes on the users and members that both clusters have had.
func noteGrants(ctx context.Context, m *site.Mirror) (leftOut, error) {
	noted, here := grantsOf(m.Meta()), m.Image().Grants()
	if len(here.Items) == 0 && len(noted) == 0 {
		return nil, nil
	}
	next, _ := noted.Review(holdings.Read(ctx, m.Client, loss.KindUser, loss.KindMember), here)
	return nil, storeGrants(ctx, m, noted, next)
}

// noteOwnGrants notes each user, member and ACL that this cluster gets after a promotion, until ctx ends. The source may have the same
// ones, and cannot be asked while it is down. Example: bob is added here after a failover, and removed again; the fail back has to name him.
func (f *Follower) noteOwnGrants(ctx context.Context, m *site.Mirror) {
	count := func(image *meta.Image) (counts [3]int) {
		if mirror := image.Mirrors.ByName(m.Name); mirror != nil && mirror.AnyPromoted() {
			counts[0], counts[2] = len(image.Users.Names()), image.ACLs.Len()
			_, counts[1] = image.Configs.PrincipalGroups()
		}
		return counts
	}
	for noted := [3]int{}; ; {
		image, err := m.AwaitImage(ctx, func(image *meta.Image) bool { return count(image) != noted })
		if err != nil {
			return
		}
		err = f.runStep(ctx, m, f.grants, func(ctx context.Context, m *site.Mirror) (leftOut, error) {
			var acls []note.Change
			scope, room := ScopeOf(m), site.SpareNoteBytes(m.Meta())/grantBytes
			for b := range image.ACLs.All() {
				if len(acls) < room && !scope.IsShared(b) && !note.OwnACL.Of(m.Meta(), aclNoteKey(b)) {
					acls = append(acls, note.OwnACL.Set(aclNoteKey(b), true))
				}
			}
			return nil, cmp.Or(noteAll(ctx, m, acls), storeGrants(ctx, m, grantsOf(m.Meta()), grantsOf(m.Meta()).WithOwn(image.Grants())))
		})
		if err == nil {
			noted = count(image)
		} else if retry.Sleep(ctx, m.Interval()) != nil {
			return
		}
	}
}

// storeGrants replaces the notes. It adds only as many as there is room for.
func storeGrants(ctx context.Context, m *site.Mirror, noted, next rights.Grants) error {
	room := site.SpareNoteBytes(m.Meta()) / grantBytes
	var notes []note.Change
	for key, g := range next {
		_, old := noted[key]
		if !old {
			room--
		}
		if old || room >= 0 {
			notes = append(notes, note.Grant.Set(key, g))
		}
	}
	for key := range noted {
		if _, kept := next[key]; !kept {
			notes = append(notes, note.Grant.Remove(key))
		}
	}
	return noteAll(ctx, m, notes)
}

// RegainedGrants returns the account of the users and members that applications would get back by moving here, as of the
// mirror's last look. It needs neither the source nor a running mirror.
func RegainedGrants(image *meta.Image, mirror *meta.Mirror) (regained loss.Account) {
	if note.Grant.Any(mirror) {
		_, regained = grantsOf(mirror).Review(loss.Mirror.Unknown(""), image.Grants())
	}
	return regained
}

// Inventory returns the account of the Listed rows of loss.Inventory for applications that move here from the source. It also
// names the groups that read the moving topics, and that the mirror's patterns leave out.
func Inventory(ctx context.Context, m *site.Mirror, moving []*meta.Topic) loss.Account {
	source, atSource := sourceHoldings(ctx, m)
	addUnselectedGroups(ctx, m, moving, &source)
	scope := ScopeOf(m)
	for name := range scope.Lacking(atSource, scope.Here) {
		source.Add(loss.KindACL, name, "")
	}
	return compare(m, loss.Source, grantsOf(m.Meta()), source, m.Image().Holdings())
}

func addUnselectedGroups(ctx context.Context, m *site.Mirror, moving []*meta.Topic, source *loss.Holdings) {
	ctx, cancel := context.WithTimeout(ctx, inventoryTimeout)
	defer cancel()
	found, err := m.ReadUnselectedGroups(ctx)
	if err != nil {
		source.Doubt(loss.KindGroup, err.Error())
	}
	names := site.Names(moving)
	for kind, offsets := range map[string]site.GroupOffsets{loss.KindGroup: found.Offsets, loss.KindQueue: found.ShareStarts} {
		for id := range offsets.Select(func(key site.GroupTopic) bool { return slices.Contains(names, key.Topic) }) {
			source.Add(kind, id, "")
		}
	}
}

// UnknownInventory is Inventory for a source that does not answer.
func UnknownInventory() loss.Account {
	return loss.LeftBehind(loss.Source, loss.Mirror.Unknown("it does not answer"), loss.Holdings{})
}

// sourceHoldings reads the source's holdings. Its ACLs are returned apart, without those of write fences.
func sourceHoldings(ctx context.Context, m *site.Mirror) (loss.Holdings, acl.Set) {
	ctx, cancel := context.WithTimeout(ctx, inventoryTimeout)
	defer cancel()
	var kinds []string
	for _, row := range loss.Inventory() {
		if row.Kind != loss.KindACL {
			kinds = append(kinds, row.Kind)
		}
	}
	source := holdings.Read(ctx, m.Client, kinds...)
	atSource, _, err := m.SourceACLs(ctx)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		source.Doubt(loss.KindACL, err.Error())
	}
	return source, atSource
}

// compare returns what the mirror's applications regain and leave behind if they move. It changes from.
func compare(m *site.Mirror, side string, grants rights.Grants, from, to loss.Holdings) loss.Account {
	_, regained := grants.Review(from, to)
	for _, kind := range []string{loss.KindUser, loss.KindMember} { // Review has named these, without advising to add them
		from.Drop(kind, func(name string) bool {
			return !to.Has(kind, name) && grants[rights.GrantKey(kind, name)].To != ""
		})
	}
	from.Drop(loss.KindMirror, func(name string) bool { return name == m.Name })
	from.Drop(loss.KindGroupSetting, func(name string) bool {
		_, group, _ := strings.Cut(name, " of ")
		return !m.Filter.Group(group)
	})
	from.Drop(loss.KindDeletedTopic, func(name string) bool { // a promoted topic's records are all here, or were in an account
		return !m.Filter.Topic(site.Topic{Name: name}) || m.Meta().WasPromoted(name)
	})
	left := loss.LeftBehind(side, from, to)
	for i, e := range left {
		if t := m.Image().Topics.ByName(e.Name); e.Kind == loss.KindDeletedTopic && t != nil && t.DeletedAtSource() {
			left[i].Reason = "this cluster keeps its copy, which may lack the last records; chronik topic undelete at the source lets it catch up"
		}
	}
	return append(regained, left...)
}

// reversedInventory is Inventory for a reversal. If the old side follows, the applications stay here, and a promotion there compares
// again. Until then only the rights count that the old side still gives.
func reversedInventory(ctx context.Context, m *site.Mirror, grants rights.Grants, follows bool) loss.Account {
	if follows {
		if len(grants) == 0 {
			return nil
		}
		_, regained := grants.Review(m.Image().Grants(), holdings.Read(ctx, m.Client, loss.KindUser, loss.KindMember))
		return regained.AsNotices()
	}
	source, atSource := sourceHoldings(ctx, m)
	scope, here := ScopeOf(m), m.Image().Holdings()
	here.Items[loss.KindACL] = scope.Lacking(scope.Here, atSource)
	delete(here.Items, loss.KindGroupSetting) // the way back carries them with the groups, or names them there
	return compare(m, loss.Here, grants, here, source)
}

// Own returns a notice for each ACL and group's setting that bears on the mirror's applications, and has not come from the source.
func Own(m *site.Mirror) (own loss.Account) {
	const reason = "only this cluster has it; it stays, and a reversal would copy it to the source"
	scope := ScopeOf(m)
	for name := range scope.Lacking(scope.Here, acl.Set{}) {
		own.Add(loss.KindACL, name, reason)
	}
	for r, local := range m.Image().Configs.All() {
		for name := range local {
			if r.Type == meta.GroupResource && m.Filter.Group(r.Name) && !agree(local, note.GroupSettings.Of(m.Meta(), r.Name), name) {
				own.Add(loss.KindGroupSetting, name+" of "+r.Name, reason)
			}
		}
	}
	slices.SortFunc(own, func(a, b loss.Entry) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return own.AsNotices()
}
