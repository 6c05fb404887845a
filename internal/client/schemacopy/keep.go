package schemacopy

import (
	"slices"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// keeper plans what a replica does with the versions that its source has deleted permanently. Records may still use their
// ids, so each becomes a kept version of its subject (stored.IsKept). It cannot stay under its number, which the source
// may give to another schema. References follow the versions that they name.
//
// Example: the source deletes version 1 of "a", which refers to version 1 of "b", and then that one. The replica then has
// version 2000000001 of "a", with the same id and GUID, which refers to version 2000000001 of "b".
//
// An id is readable after any prefix of the changes, since a version is stored under its new number before it loses the old
// one. The next plan finds it there.
type keeper struct {
	*planner
	// offered has the source's versions, and theirs one of them for each id.
	offered map[stored.Key]*rest.Schema
	theirs  map[contextID]*rest.Schema
	// places has the numbers of the kept versions of both sides, and highest the highest of each subject.
	places  map[subjectID]int32
	highest map[string]int32
	// moved has the new numbers of the target's versions that are kept.
	moved map[stored.Key]int32
}

type subjectID struct {
	subject string
	id      int32
}

// keepDeleted adds the changes that keep the target's versions which the source lacks, and adds their new keys to stays.
// It does not remove them from their old places.
func (p *planner) keepDeleted(source, target []stored.Entry, stays map[stored.Key]bool) {
	k := keeper{
		planner: p, offered: map[stored.Key]*rest.Schema{}, theirs: map[contextID]*rest.Schema{},
		places: map[subjectID]int32{}, highest: map[string]int32{}, moved: map[stored.Key]int32{},
	}
	for _, e := range source {
		if s := e.Schema; s != nil {
			k.offered[e.Key], k.theirs[idOf(s)] = s, s
		}
	}
	for _, e := range slices.Concat(source, target) {
		if e.Schema != nil && e.Version > stored.KeptAbove {
			k.notePlace(e.Schema)
		}
	}
	var dropped map[stored.Key]bool
	if p.purpose == Rejoin {
		dropped = ownVersions(source, target)
	}
	for _, e := range target { // a version after those that it refers to
		if e.Schema == nil {
			continue
		}
		k.followMoves(e.Schema)
		if other := k.offered[e.Key]; !dropped[e.Key] && (other == nil || other.ID != e.Schema.ID) {
			stays[k.keep(*p.had[e.Key].Schema)] = true
		}
	}
}

// notePlace notes the number of a kept version. A source that is a replica has kept versions too, and its numbers prevail.
func (k *keeper) notePlace(s *rest.Schema) {
	k.highest[s.Subject] = max(k.highest[s.Subject], s.Version)
	theirs, ours, place := k.offered[keyOf(*s)], k.had[keyOf(*s)].Schema, subjectID{s.Subject, s.ID}
	contested := theirs != nil && ours != nil && theirs.ID != ours.ID
	if s.Deleted && !contested && k.places[place] == 0 {
		k.places[place] = s.Version
	}
}

// followMoves makes a schema refer to the new numbers of kept versions, unless the source has it as it is.
func (k *keeper) followMoves(s *rest.Schema) {
	if other := k.theirs[idOf(s)]; other != nil && slices.Equal(other.References, s.References) {
		return
	}
	references := slices.Clone(s.References)
	for i, r := range references {
		if number, moved := k.moved[stored.Target(s.Subject, r)]; moved {
			references[i].Version = number
		}
	}
	k.setReferences(idOf(s), references)
}

// keep stores a version as a kept one, and returns its new key.
func (k *keeper) keep(s rest.Schema) stored.Key {
	place := subjectID{s.Subject, s.ID}
	if k.places[place] == 0 {
		k.highest[s.Subject] = max(k.highest[s.Subject], stored.KeptAbove) + 1
		k.places[place] = k.highest[s.Subject]
	}
	k.moved[keyOf(s)] = k.places[place]
	s.Version, s.Deleted = k.places[place], true
	if k.had[keyOf(s)].Schema == nil {
		k.put(stored.SchemaEntry(s))
	}
	return keyOf(s)
}

// setReferences changes the references of one of the target's ids. All versions with one id must be equal at any time, so
// all but the first are removed meanwhile.
func (p *planner) setReferences(id contextID, references []rest.Reference) {
	if slices.Equal(p.ours[id].References, references) {
		return
	}
	var users []rest.Schema
	for _, key := range p.users[id] {
		if s := p.had[key].Schema; s.ID == id.id { // the plan may have replaced it
			users = append(users, *s)
		}
	}
	for _, s := range users[min(len(users), 1):] {
		p.Changes = append(p.Changes, stored.Entry{Key: keyOf(s), Removed: true})
	}
	for _, s := range users {
		s.References = references
		p.put(stored.SchemaEntry(s))
	}
	changed := *p.ours[id]
	changed.References = references
	p.ours[id] = &changed
}

// sameButForKept is same for schemas of which one may refer to kept versions, and the other to their originals.
func sameButForKept(a, b *rest.Schema) bool {
	if len(a.References) == 0 || len(a.References) != len(b.References) {
		return same(a, b)
	}
	adapted := *a
	adapted.References = slices.Clone(a.References)
	for i, r := range b.References {
		if max(r.Version, a.References[i].Version) > stored.KeptAbove {
			adapted.References[i].Version = r.Version
		}
	}
	return same(&adapted, b)
}

// ownVersions returns the versions that a replica has registered itself while it took writes, and that no kept schema
// needs. Their ids are far above the source's, or are ids that the source has anyway.
func ownVersions(source, target []stored.Entry) map[stored.Key]bool {
	highest, theirs := highestIDs(source), map[contextID]bool{}
	own, needed := map[stored.Key]bool{}, map[stored.Key]bool{}
	for _, e := range source {
		if e.Schema != nil {
			theirs[idOf(e.Schema)], needed[e.Key] = true, true
		}
	}
	for _, e := range slices.Backward(target) { // a version before those that it refers to
		s := e.Schema
		if s == nil {
			continue
		}
		id := idOf(s)
		if !stored.IsKept(s.Version, s.Deleted) && (id.id-highest[id.context] >= idGap || theirs[id] && !needed[e.Key]) {
			own[e.Key] = true
			continue
		}
		for _, r := range s.References {
			needed[stored.Target(s.Subject, r)] = true
		}
	}
	return own
}
