package schemacopy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// idGap is more ids than a lost registry can have given since its copy was made.
const idGap = 1_000_000

// AfterGap returns the highest id for the copy of a lost registry, whose clients may have later ids in their caches.
func AfterGap(highest int32) int32 {
	if highest > math.MaxInt32-2*idGap { // some ids must be left
		return highest
	}
	return highest + idGap
}

// Purpose says what a copy does about what the target has.
type Purpose int

// The purposes. Only Restore copies the mode of the whole registry, since a source is often made read-only for the move.
const (
	// Import adds versions, and replaces configs and modes.
	Import Purpose = iota
	// Restore only adds. It leaves a gap in the ids of a context that the target is behind in.
	Restore
	// Merge is Import for a target that is followed. It also copies whether a version is soft-deleted.
	Merge
	// Replicate is Merge for a target that has only what came from the source. It removes the configs and modes that the
	// source lacks, and turns such versions into kept ones (stored.IsKept). It does neither if they disagree about an id, or
	// if the source has forgotten that it gave one: it has then begun anew or was restored.
	Replicate
	// Rejoin is Replicate for a target that has taken writes for a trial. It removes the versions that were registered then.
	Rejoin
)

// Problem is an entry that is not copied, or not served in full.
type Problem struct {
	stored.Key
	Reason string `json:"reason"`
	// Conflict says that the cause is a schema of the target.
	Conflict bool `json:"conflict"`
}

func (p Problem) String() string { return p.Key.String() + ": " + p.Reason }

// Plan is the difference between two registries.
type Plan struct {
	// Changes is in the order in which it can be written.
	Changes []stored.Entry
	// Present counts the source's versions that the target has, and Own the target's that the source lacks, except for kept ones.
	Present, Own int
	Problems     []Problem

	purpose Purpose
}

// Conflicts returns the problems whose cause is a schema of the target.
func (p *Plan) Conflicts() []Problem {
	return slices.DeleteFunc(slices.Clone(p.Problems), func(p Problem) bool { return !p.Conflict })
}

// Count returns how many of the changes set an entry of a kind.
func (p *Plan) Count(kind stored.Kind) (n int) {
	for _, e := range p.Changes {
		if e.Kind == kind && !e.Removed {
			n++
		}
	}
	return n
}

type contextID struct {
	context string
	id      int32
}

func idOf(s *rest.Schema) contextID {
	context, _ := stored.Split(s.Subject)
	return contextID{context, s.ID}
}

// planner is the state of Compare.
type planner struct {
	Plan
	// had has the target's entries, with the versions that the plan has stored so far. users has their keys by id.
	had   map[stored.Key]stored.Entry
	users map[contextID][]stored.Key
	// ours has the target's schemas, and added those that the plan adds.
	ours, added map[contextID]*rest.Schema
	failed      map[stored.Key]Problem
}

var registryMode = stored.Key{Kind: stored.KindMode}

// Compare returns what brings the source's entries into the target. Both are in the order of an export.
func Compare(source, target []stored.Entry, purpose Purpose) *Plan {
	p := planner{
		purpose: purpose, had: make(map[stored.Key]stored.Entry, len(target)), users: map[contextID][]stored.Key{},
		ours: map[contextID]*rest.Schema{}, added: map[contextID]*rest.Schema{}, failed: map[stored.Key]Problem{},
	}
	for _, e := range target {
		p.had[e.Key] = e
		if e.Schema != nil {
			id := idOf(e.Schema)
			p.ours[id], p.users[id] = e.Schema, append(p.users[id], e.Key)
			p.countOwn(e.Schema, 1)
		}
	}
	if purpose >= Replicate && (slices.ContainsFunc(source, p.redefinesID) || p.forgetsID(source)) {
		p.purpose = Merge
	}
	stays := make(map[stored.Key]bool, len(source))
	if p.purpose >= Replicate {
		p.keepDeleted(source, target, stays)
	}
	for _, e := range source {
		stays[e.Key] = true
		if e.Schema != nil {
			p.addVersion(e)
		} else {
			p.addSetting(e)
		}
	}
	for _, e := range slices.Backward(target) { // a version before those that it refers to
		if p.purpose >= Replicate && !stays[e.Key] && e.Kind != stored.KindHighestID && e.Key != registryMode {
			p.Changes = append(p.Changes, stored.Entry{Key: e.Key, Removed: true})
		}
	}
	return &p.Plan
}

// countOwn adds n to Own, unless a version is a kept one.
func (p *planner) countOwn(s *rest.Schema, n int) {
	if !stored.IsKept(s.Version, s.Deleted) {
		p.Own += n
	}
}

// put adds the change that stores a version.
func (p *planner) put(e stored.Entry) {
	if id, old := idOf(e.Schema), p.had[e.Key].Schema; old == nil || old.ID != id.id {
		p.users[id] = append(p.users[id], e.Key)
	}
	p.Changes, p.had[e.Key] = append(p.Changes, e), e
}

// redefinesID reports whether the target has an entry's id for another schema.
func (p *planner) redefinesID(e stored.Entry) bool {
	if e.Schema == nil {
		return false
	}
	other := p.ours[idOf(e.Schema)]
	return other != nil && !sameButForKept(other, e.Schema)
}

// forgetsID reports whether the target has an id that the source has yet to give. A deletion does not lower the highest
// id. Ids beyond idGap do not count, since the target has given those itself, as in a drill.
func (p *planner) forgetsID(source []stored.Entry) bool {
	highest := highestIDs(source)
	for id := range p.ours {
		if ahead := id.id - highest[id.context]; ahead > 0 && ahead < idGap {
			return true
		}
	}
	return false
}

// highestIDs returns the highest id that a registry has given in each context.
func highestIDs(entries []stored.Entry) map[string]int32 {
	highest := map[string]int32{}
	for _, e := range entries {
		context, _ := stored.Split(e.Subject)
		highest[context] = max(highest[context], e.HighestID)
		if e.Schema != nil {
			highest[context] = max(highest[context], e.Schema.ID)
		}
	}
	return highest
}

func (p *planner) addVersion(e stored.Entry) {
	s, old := *e.Schema, p.had[e.Key].Schema
	id, fail := idOf(&s), func(conflict bool, format string, args ...any) {
		p.failed[e.Key] = Problem{Key: e.Key, Reason: fmt.Sprintf(format, args...), Conflict: conflict}
		p.Problems = append(p.Problems, p.failed[e.Key])
	}
	if p.purpose >= Replicate && p.ours[id] != nil { // they differ at most in references to kept versions
		p.setReferences(id, s.References)
	}
	known := p.ours[id]
	if known == nil {
		known = p.added[id]
	}
	switch {
	case known != nil && !same(known, &s):
		fail(p.ours[id] != nil, "its id %d belongs to another schema, %v", s.ID, keyOf(*known))
		return
	case old != nil && old.ID == s.ID:
		p.Present++
		p.countOwn(old, -1)
		if old.Deleted == s.Deleted || p.purpose < Merge {
			return
		}
	case old != nil && p.purpose < Replicate:
		fail(true, "it has id %d, and that version exists with id %d", s.ID, old.ID)
		return
	default:
		for _, r := range s.References {
			if cause, failed := p.failed[stored.Target(s.Subject, r)]; failed {
				fail(cause.Conflict, "it refers to %v, which is not copied", cause.Key)
				return
			}
		}
	}
	if known != nil { // the target wants one spelling for an id
		s.Metadata, s.RuleSet = known.Metadata, known.RuleSet
	}
	e.Schema, p.added[id] = &s, &s
	p.put(e)
}

func (p *planner) addSetting(e stored.Entry) {
	old, exists := p.had[e.Key]
	switch {
	case e.Kind == stored.KindHighestID:
		if e.HighestID <= old.HighestID {
			return
		} else if p.purpose == Restore {
			e.HighestID = AfterGap(e.HighestID)
		}
	case e.Key == registryMode && p.purpose != Restore, exists && (p.purpose == Restore || old.Mode == e.Mode && sameConfig(old.Config, e.Config)):
		return
	}
	p.Changes = append(p.Changes, e)
}

// same reports whether two schemas may have one id. Encrypted metadata differs in each record, but its GUID does not.
func same(a, b *rest.Schema) bool {
	return a.Text == b.Text && a.Format() == b.Format() && slices.Equal(a.References, b.References) &&
		(sameContract(a.Metadata, a.RuleSet, b.Metadata, b.RuleSet) || a.GUID != "" && a.GUID == b.GUID && stored.IsEncrypted(a) && stored.IsEncrypted(b))
}

func sameConfig(a, b *stored.Config) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Level == b.Level && a.Alias == b.Alias && a.Group == b.Group && strings.EqualFold(a.Policy, b.Policy) &&
		reflect.DeepEqual([]*bool{a.Normalize, a.ValidateFields, a.ValidateNewSchemas}, []*bool{b.Normalize, b.ValidateFields, b.ValidateNewSchemas}) &&
		sameContract(a.DefaultMetadata, a.DefaultRuleSet, b.DefaultMetadata, b.DefaultRuleSet) &&
		sameContract(a.OverrideMetadata, a.OverrideRuleSet, b.OverrideMetadata, b.OverrideRuleSet)
}

// sameContract compares metadata and rules, which a registry's API and its topic spell differently.
func sameContract(metadata, ruleSet, otherMetadata, otherRuleSet json.RawMessage) bool {
	if bytes.Equal(metadata, otherMetadata) && bytes.Equal(ruleSet, otherRuleSet) {
		return true
	}
	a, err := stored.ParseContract(metadata, ruleSet)
	b, otherErr := stored.ParseContract(otherMetadata, otherRuleSet)
	metadata, ruleSet = a.JSON()
	otherMetadata, otherRuleSet = b.JSON()
	return err == nil && otherErr == nil && bytes.Equal(metadata, otherMetadata) && bytes.Equal(ruleSet, otherRuleSet)
}
