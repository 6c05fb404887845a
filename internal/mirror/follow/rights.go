package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/rights"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
)

// ScopeOf returns a mirror's scope, without what AddSource adds.
func ScopeOf(m *site.Mirror) *rights.Scope {
	image, mirror := m.Image(), m.Meta()
	s := &rights.Scope{
		Choice: site.Rights(mirror), Spec: mirror.Spec, Static: m.Governing.In(image).Static, Here: image.ACLs, Reversed: madeByReversal(mirror),
		SelectsTopic: func(name string) bool { return m.Filter.Topic(site.Topic{Name: name}) }, SelectsGroup: m.Filter.Group,
		IsCopy:    func(b acl.Binding) bool { return note.CopiedACL.Of(mirror, aclNoteKey(b)) },
		WasCopied: func(b acl.Binding) bool { return note.SharedACL.Of(mirror, aclNoteKey(b)) },
		IsCommon:  func(b acl.Binding) bool { return note.CommonACL.Of(mirror, aclNoteKey(b)) },
		Topics:    make(map[string]rights.Standing), Groups: make(map[string]rights.Standing), Listed: make(rights.Lists),
		Grants: grantsOf(mirror),
	}
	for r, members := range image.Configs.All() {
		if r.Type == meta.PrincipalGroupResource {
			s.Listed[r.Name] = slices.Sorted(maps.Keys(members))
		}
	}
	for _, name := range mirror.PromotedNames() {
		s.Topics[name] = rights.Moved
	}
	for t := range image.Topics.All() {
		switch {
		case site.In(t, m.Name, model.MirrorFollowing):
			s.Topics[t.Name] = rights.Copied
		case t.MirroredBy(m.Name):
			s.Topics[t.Name] = rights.Moved
		case s.Topics[t.Name] != rights.Moved:
			s.Topics[t.Name] = rights.Own
		}
	}
	return s
}

// AddSource adds to a scope what its decisions on the source's ACLs depend on.
func AddSource(ctx context.Context, m *site.Mirror, s *rights.Scope, atSource acl.Set) (err error) {
	for b := range atSource.All() {
		if _, ok := b.Group(); ok {
			if s.ListedAtSource, err = sourceLists(ctx, m); err != nil {
				return fmt.Errorf("list the source's groups of users: %w", err)
			}
			break
		}
	}
	return addGroups(ctx, m, s, atSource)
}

// sourceLists returns the source's principal groups. One that has them shows them to all who may read its ACLs, so a
// refusal means that it has none.
func sourceLists(ctx context.Context, m *site.Mirror) (rights.Lists, error) {
	stored, err := client.ConfigResources{Node: m, Type: extension.PrincipalGroupResource}.All(ctx)
	if errors.Is(err, client.ErrResourceType) || site.Refused(err) {
		err = nil
	}
	lists := make(rights.Lists)
	for group, members := range stored {
		lists[group] = slices.Sorted(maps.Keys(members))
	}
	return lists, err
}

// addGroups adds the consumer groups of both clusters to a scope, if its decisions depend on them.
func addGroups(ctx context.Context, m *site.Mirror, s *rights.Scope, atSource acl.Set) error {
	needed, reversed := false, note.SharedACL.Any(m.Meta()) // what is shared may be a literal form of this cluster's wildcard
	for _, all := range []acl.Set{atSource, s.Here} {
		for b := range all.Candidates(acl.Filter{Type: acl.Group}) {
			needed = needed || reversed || atSource.Has(b) || s.IsShared(b)
		}
	}
	if !needed || !s.Choice.Narrow() {
		return nil
	}
	listed, err := m.ListGroups(ctx)
	if err != nil && !site.Refused(err) {
		return err
	}
	here, err := m.Groups.TopicsByGroup(ctx)
	if err != nil {
		return err
	}
	var found SourceGroups
	copies := func(topic string) bool { return s.Topics[topic] == rights.Copied }
	if !rights.TakesAllGroups(s.Spec) {
		found = FetchGroups(ctx, m, listed, copies)
	}
	image := m.Image()
	for _, g := range listed {
		reads := len(found.Offsets[g.ID])+len(found.ShareStarts[g.ID])+len(found.Moved[g.ID]) > 0
		if unstable, ok := errors.AsType[*site.UnstableError](found.Failed[g.ID]); ok {
			reads = reads || slices.ContainsFunc(unstable.Topics, copies)
		}
		unknown := found.Failed[g.ID] != nil
		if m.Filter.Group(g.ID) && (reads || rights.TakesAllGroups(s.Spec) || (unknown && s.HasCopies(g.ID))) {
			s.Groups[g.ID] = rights.Copied
		}
	}
	for id, topics := range here {
		s.Groups[id] = standingOfGroup(image, s, id, topics, s.Groups[id] == rights.Copied)
	}
	return nil
}

// standingOfGroup returns the standing of a group that has offsets in the given topics in this cluster. isMirrored
// says whether the mirror takes a group of that name from the source.
func standingOfGroup(image *meta.Image, s *rights.Scope, id string, topics []string, isMirrored bool) rights.Standing {
	var readsOurs, readsOwn, readsPromoted bool
	for _, name := range topics {
		t := image.Topics.ByName(name)
		ours := s.Topics[name] == rights.Copied || s.Topics[name] == rights.Moved
		readsOurs = readsOurs || ours
		readsOwn = readsOwn || (!ours && t != nil && !t.ReadOnly())
		readsPromoted = readsPromoted || s.Topics[name] == rights.Moved
	}
	switch {
	case readsPromoted, readsOurs && readsOwn && s.HasCopies(id):
		return rights.Moved
	case readsOwn:
	case isMirrored, s.SelectsGroup(id) && s.HasCopies(id): // the copy of a group outlives its expiry at the source
		return rights.Copied
	}
	return rights.Own
}

// noteWithheld stores a summary of the ACLs or quotas that are withheld, so that it is known without the source, as
// before a failover. It adds the remedy to their reasons.
func noteWithheld(ctx context.Context, m *site.Mirror, kind string, withheld leftOut) error {
	var summary string
	if len(withheld) > 0 {
		first := slices.MinFunc(withheld, func(a, b loss.Entry) int { return cmp.Compare(a.Name, b.Name) })
		summary = fmt.Sprintf("%d, such as %.200q", len(withheld), first.Name)
	}
	for i := range withheld {
		withheld[i].Reason += "; --rights all copies it"
	}
	return m.Note(ctx, note.Withheld.Set(kind, summary))
}
