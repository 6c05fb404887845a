package follow

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/rights"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
)

// changesPerCommand keeps a command below the controller's limit.
const changesPerCommand = 1000

// aclNoteKey returns the key of note.CopiedACL for an ACL. The key is stored, so its format must not change.
func aclNoteKey(b acl.Binding) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %q %q %d %d", b.Type, b.Name, b.Pattern, b.Principal, b.Host,
		b.Operation, b.Permission))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// CheckEnforced fails if a mirror is to copy ACLs into a cluster that would not apply them.
func CheckEnforced(m *site.Mirror, atSource acl.Set) error {
	if m.Meta().Spec.NoACLs || !m.WouldIgnore(atSource) {
		return nil
	}
	return errors.New("the source has ACLs, and this cluster would let every client read the copy: " +
		"set authorizer.class.name on all nodes, or give the mirror --no-acls")
}

// copyACLs creates the source's ACLs here, and removes the shared ones that the source has removed. A mirror that copies no
// ACLs still does the latter after a reversal, and notices when a lingering ACL is gone.
func copyACLs(ctx context.Context, m *site.Mirror) (leftOut, error) {
	omits := m.Meta().Spec.NoACLs
	if omits && !note.SharedACL.Any(m.Meta()) && note.LingeringACLs.Of(m.Meta()) == nil {
		return nil, nil
	}
	atSource, doubtful, err := m.SourceACLs(ctx)
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, nil
	case err != nil:
		return leftOutIfRefused("acl", fmt.Errorf("describe the source's ACLs: %w", err))
	}
	if err := CheckEnforced(m, atSource); err != nil {
		return leftOut{{Kind: "acl", Name: loss.All, Reason: err.Error()}}, nil //nolint:nilerr // the records are still copied
	}
	scope := ScopeOf(m)
	if err := AddSource(ctx, m, scope, atSource); err != nil {
		return nil, err
	}
	plan := scope.PlanRevocations(atSource)
	if !omits {
		plan = scope.PlanACLs(atSource)
	}
	refused, missing, err := createACLs(ctx, m, plan.Create)
	if err != nil {
		return nil, fmt.Errorf("create ACLs: %w", err)
	}
	// An ALLOW that was copied earlier must go as well, if the controller has refused a DENY that limits it.
	for _, b := range plan.Wanted {
		limited := slices.ContainsFunc(missing, func(denial acl.Binding) bool { return rights.Limits(denial, b) })
		if limited && scope.Here.Has(b) && scope.IsCopy(b) {
			plan.Remove = slices.Insert(plan.Remove, 0, b)
		}
	}
	if err := removeACLs(ctx, m, plan.Remove); err != nil {
		return nil, fmt.Errorf("delete ACLs: %w", err)
	}
	if err := updateACLNotes(ctx, m, scope, atSource, plan); err != nil || omits {
		return nil, err
	}
	err = noteWithheld(ctx, m, "acl", plan.Withheld)
	return slices.Concat(doubtful, plan.Skipped, plan.Unlisted, refused, plan.Withheld), err
}

// createACLs creates ACLs, the DENYs first. It returns those that are not created, and among them the
// DENYs that the controller has refused.
func createACLs(ctx context.Context, m *site.Mirror, all []acl.Binding) (skipped leftOut, missing []acl.Binding, _ error) {
	for _, permission := range []acl.Permission{acl.Deny, acl.Allow} {
		part := slices.DeleteFunc(slices.Clone(all), func(b acl.Binding) bool { return b.Permission != permission })
		part, limited := rights.WithoutLimited(part, missing)
		skipped = append(skipped, limited...)
		for bindings := range slices.Chunk(part, changesPerCommand) {
			var notes []note.Change
			for _, b := range bindings {
				notes = append(notes, note.CopiedACL.Set(aclNoteKey(b), true))
			}
			if err := m.Note(ctx, notes...); err != nil {
				return nil, nil, err
			}
			result, err := m.Submit(ctx, controller.CreateACLs{Bindings: bindings})
			created, _ := result.(controller.ACLsCreated)
			for i, b := range bindings {
				if err != nil || created.Errs[i] == nil {
					m.Audit.ACL(m.Name, b, true, err)
					continue
				}
				skipped = append(skipped, loss.Entry{Kind: "acl", Name: b.String(), Reason: created.Errs[i].Message})
				if b.Permission == acl.Deny {
					missing = append(missing, b)
				}
			}
			if err != nil {
				return nil, nil, err
			}
		}
	}
	return skipped, missing, nil
}

func removeACLs(ctx context.Context, m *site.Mirror, all []acl.Binding) error {
	for bindings := range slices.Chunk(all, changesPerCommand) {
		var command controller.DeleteACLs
		for _, b := range bindings {
			command.Filters = append(command.Filters, acl.Filter{
				Type: b.Type, Name: &b.Name, Pattern: b.Pattern, Principal: &b.Principal, Host: &b.Host, Operation: b.Operation,
				Permission: b.Permission,
			})
		}
		result, err := m.Submit(ctx, command)
		deleted, _ := result.(controller.ACLsDeleted)
		for i, b := range bindings {
			if err != nil || len(deleted.Filters[i].Bindings) > 0 {
				m.Audit.ACL(m.Name, b, false, err)
			}
		}
		for _, matched := range deleted.Filters {
			if matched.Err != nil {
				err = matched.Err
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// PlanReversedRights returns the rights that the source shares with this cluster, and what a reversal of the topics does to them.
// follows says whether the source becomes a mirror. rights/revoked.go has the rules that keep a revoked right revoked.
func PlanReversedRights(ctx context.Context, m *site.Mirror, topics []string, follows bool) *mirrorjob.ReverseResult {
	mirror := m.Meta()
	reversal := rights.Reversal{Topics: map[string]bool{}, Whole: len(m.Topics(model.MirrorFollowing, model.MirrorHeld)) == 0, Follows: follows}
	for _, name := range topics {
		reversal.Topics[name] = true
	}
	for b := range m.Image().ACLs.All() { // the applications that will create a topic go back too
		if reversal.Whole && b.Type == acl.Topic && m.Image().Topics.ByName(b.Name) == nil && m.Filter.Topic(site.Topic{Name: b.Name}) {
			reversal.Topics[b.Name] = true
		}
	}
	grants := grantsOf(mirror).Reversed()
	r := &mirrorjob.ReverseResult{Account: reversedInventory(ctx, m, grants, follows), Shared: mirrorjob.SharedRights{Grants: grants}}
	r.Shared.GroupSettings = maps.Collect(note.GroupSettings.All(mirror))
	if reversal.Whole && !mirror.Spec.NoQuotas {
		r.Shared.Quotas = slices.Sorted(maps.Keys(maps.Collect(note.CopiedQuota.All(mirror))))
	}
	if follows && len(r.Shared.Quotas) > 0 {
		r.Account = append(r.Account, replacedQuotas(ctx, m, r.Shared.Quotas)...)
	}
	shares := note.CopiedACL.Any(mirror) || note.SharedACL.Any(mirror) || note.CommonACL.Any(mirror) || note.OwnACL.Any(mirror)
	if !shares && (follows || mirror.Spec.NoACLs || m.Image().ACLs.Len() == 0) {
		return r
	}
	atSource, _, err := m.SourceACLs(ctx)
	scope := ScopeOf(m)
	scope.IsCommon = func(b acl.Binding) bool { // also if no mirror ran while both had it
		return note.CommonACL.Of(mirror, aclNoteKey(b)) || note.OwnACL.Of(mirror, aclNoteKey(b)) && atSource.Has(b)
	}
	if err == nil {
		err = AddSource(ctx, m, scope, atSource)
	}
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
	case err != nil:
		r.Account.Add(loss.KindACL, loss.All, "it is unknown whether revoked ones come back, since the old side's cannot be read: %v", err)
	default:
		shared, account := scope.PlanReversal(atSource, reversal)
		r.Account = slices.Concat(account, r.Account.Without(account))
		for _, b := range shared {
			r.Shared.ACLs = append(r.Shared.ACLs, aclNoteKey(b))
		}
	}
	return r
}

// ShareRights records, at the old side, the result of PlanReversedRights.
func ShareRights(ctx context.Context, m *site.Mirror, shared mirrorjob.SharedRights) error {
	var notes []note.Change
	for _, key := range shared.ACLs {
		notes = append(notes, note.SharedACL.Set(key, true))
	}
	for key, g := range shared.Grants {
		notes = append(notes, note.Grant.Set(key, g))
	}
	for id, values := range shared.GroupSettings {
		notes = append(notes, note.GroupSettings.Set(id, values))
	}
	for _, key := range shared.Quotas {
		notes = append(notes, note.CopiedQuota.Set(key, true))
	}
	return noteAll(ctx, m, notes)
}

// updateACLNotes removes the notes of the ACLs that need none any more, and stores those that are common or linger.
func updateACLNotes(ctx context.Context, m *site.Mirror, scope *rights.Scope, atSource acl.Set, plan rights.Plan) error {
	mirror, now := m.Meta(), ScopeOf(m)
	now.Groups = scope.Groups
	remembered := map[string]bool{}
	for _, b := range now.Remembered(atSource) {
		remembered[aclNoteKey(b)] = true
	}
	var notes []note.Change
	for _, kind := range []note.Keyed[string, bool]{note.CopiedACL, note.SharedACL, note.CommonACL} {
		for key := range kind.All(mirror) {
			if !remembered[key] {
				notes = append(notes, kind.Remove(key))
			}
		}
	}
	notes = append(notes, commonNotes(scope, append(scope.OnFutureTopics(atSource), plan.Wanted...), site.SpareNoteBytes(mirror))...)
	var names []string
	for _, b := range plan.Lingering[:min(len(plan.Lingering), changesPerCommand)] {
		names = append(names, b.String())
	}
	return noteAll(ctx, m, append(notes, note.LingeringACLs.Set(names)))
}

// commonNotes returns the notes for the wanted ACLs that this cluster has of its own, as many as fit into room bytes.
func commonNotes(scope *rights.Scope, wanted []acl.Binding, room int) (notes []note.Change) {
	const noteBytes = 32 // its key and value
	for _, b := range wanted {
		if len(notes) < room/noteBytes && scope.Here.Has(b) && !scope.IsShared(b) {
			notes = append(notes, note.CommonACL.Set(aclNoteKey(b), true))
		}
	}
	return notes
}

// noteAll changes any number of notes.
func noteAll(ctx context.Context, m *site.Mirror, all []note.Change) error {
	for notes := range slices.Chunk(all, changesPerCommand) {
		if err := m.Note(ctx, notes...); err != nil {
			return err
		}
	}
	return nil
}
