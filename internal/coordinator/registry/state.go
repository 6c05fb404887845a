package registry

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// state is the state machine of __schemas. It implements coordinator.Machine.
type state struct {
	// life tells this machine from those of other leaders, and revision counts its records.
	life     string
	revision uint64

	subjects map[string]*subject // those with versions
	// settings has the entries that are no versions.
	settings map[stored.Key]ownedEntry
	// highest is the highest id that each context has ever had.
	highest map[string]int32

	// These follow from subjects.
	byID      map[contextID]*content
	byGUID    map[stored.GUID][]*content
	referrers map[stored.Key][]*content // what refers to a version
	contexts  map[string]contextUse     // those with versions
	versions  int

	ledger *coordinator.Ledger // knows the owners of records; it may be nil
	shares shares

	// exporting has the entries that existed when the newest export began, so that they are sorted once for all its pages. It
	// serves older exports as well, and is nil after a last page.
	exporting []place
}

// ownedEntry is an entry with the user whom it counts for.
type ownedEntry struct {
	stored.Entry
	owner coordinator.Owner
}

type contextUse struct {
	versions int
	owner    coordinator.Owner
}

type contextID struct {
	context string
	id      int32
}

type subject struct {
	name     string
	versions []*version // ascending
	revision uint64     // the state's, at its last change
}

type version struct {
	subject string
	number  int32
	deleted bool
	owner   coordinator.Owner
	*content
}

// content is a schema with an id. Its definition is immutable, and may be read outside the shard's lock.
type content struct {
	contextID
	// guids are those that it is found by. The first is the one that is stored and shown.
	guids []stored.GUID
	definition
	// prints caches a hash of the parsed schema in each schema.Form; 0 until a look-up has needed it.
	prints [forms]atomic.Uint64
	// contractHash is the same for the metadata and the rules.
	contractHash atomic.Uint64
	users        []*version
	// payer is whom its size counts for.
	payer coordinator.Owner
}

// definition is what makes two schemas the same.
type definition struct {
	format            schema.Format
	text              string
	references        []rest.Reference
	metadata, ruleSet []byte
}

func definitionOf(s *rest.Schema) definition {
	return definition{format: s.Format(), text: s.Text, references: s.References, metadata: s.Metadata, ruleSet: s.RuleSet}
}

func (d *definition) equal(other *definition) bool {
	return d.format == other.format && d.text == other.text && slices.Equal(d.references, other.references) && d.sameContract(other)
}

// sameContract compares metadata and rules by their meaning, since an import keeps the spelling of its source.
func (d *definition) sameContract(other *definition) bool {
	if bytes.Equal(d.metadata, other.metadata) && bytes.Equal(d.ruleSet, other.ruleSet) {
		return true
	}
	metadata, ruleSet := d.contract().JSON()
	otherMetadata, otherRuleSet := other.contract().JSON()
	return bytes.Equal(metadata, otherMetadata) && bytes.Equal(ruleSet, otherRuleSet)
}

func (d *definition) contract() stored.Contract { return contractOf(d.metadata, d.ruleSet) }

func (d *definition) schema() rest.Schema {
	s := rest.Schema{Text: d.text, References: d.references, Metadata: d.metadata, RuleSet: d.ruleSet}
	if d.format != schema.Avro {
		s.Type = d.format
	}
	return s
}

func (d *definition) size() int64 {
	size := entryBytes + len(d.text) + len(d.metadata) + len(d.ruleSet)
	for _, r := range d.references {
		size += entryBytes + len(r.Name) + len(r.Subject)
	}
	return int64(size)
}

func (v *version) key() stored.Key { return versionKey(v.subject, v.number) }

func versionKey(subject string, number int32) stored.Key {
	return stored.Key{Kind: stored.KindSchema, Subject: subject, Version: number}
}

func (v *version) schema() rest.Schema {
	s := v.definition.schema()
	s.Subject, s.Version, s.ID, s.GUID, s.Deleted = v.subject, v.number, v.id, v.guids[0].String(), v.deleted
	return s
}

func newState(life string, userBytesMax int64) *state {
	return &state{
		life: life, subjects: map[string]*subject{}, settings: map[stored.Key]ownedEntry{}, highest: map[string]int32{},
		byID: map[contextID]*content{}, byGUID: map[stored.GUID][]*content{}, referrers: map[stored.Key][]*content{},
		contexts: map[string]contextUse{}, shares: newShares(userBytesMax),
	}
}

// UseLedger implements coordinator.Reserving.
func (s *state) UseLedger(l *coordinator.Ledger) { s.ledger = l }

// Replay implements coordinator.Machine.
func (s *state) Replay(r coordinator.Record) error {
	e, err := stored.Decode(r.Key, r.Value)
	if err != nil {
		return err
	}
	if err := s.apply(e, s.ledger.OwnerOf(r.Key)); err != nil {
		return fmt.Errorf("%v: %w", e.Key, err)
	}
	s.revision++
	if sub := s.subjects[e.Subject]; sub != nil {
		sub.revision = s.revision
	}
	return nil
}

// Loaded implements coordinator.Machine.
func (*state) Loaded(time.Time) coordinator.Outcome { return coordinator.Outcome{} }

// Tick implements coordinator.Machine.
func (*state) Tick(time.Time) coordinator.Outcome { return coordinator.Outcome{} }

// Deadline implements coordinator.Machine.
func (*state) Deadline() (time.Time, bool) { return time.Time{}, false }

// entry returns the entry of a key, which is Removed if there is none.
func (s *state) entry(k stored.Key) stored.Entry {
	if e, found := s.settings[k]; found {
		return e.Entry
	}
	if v := s.version(k); v != nil {
		return stored.SchemaEntry(v.schema())
	}
	return stored.Entry{Key: k, Removed: true}
}

// versionsOf returns a subject's versions, soft-deleted ones too.
func (s *state) versionsOf(subject string) []*version {
	if sub := s.subjects[subject]; sub != nil {
		return sub.versions
	}
	return nil
}

// version returns a version, soft-deleted or not, or nil.
func (s *state) version(k stored.Key) *version {
	versions := s.versionsOf(k.Subject)
	if i, found := search(versions, k.Version); found && k.Kind == stored.KindSchema {
		return versions[i]
	}
	return nil
}

func search(versions []*version, number int32) (int, bool) {
	return slices.BinarySearchFunc(versions, number, func(v *version, n int32) int { return cmp.Compare(v.number, n) })
}

var errIDTaken = errors.New("its id is that of another schema")

// apply sets or removes an entry of an owner. If it fails, nothing has changed.
func (s *state) apply(e stored.Entry, owner coordinator.Owner) error {
	if e.Kind == stored.KindSchema {
		if !e.Removed {
			return s.putVersion(e.Schema, owner)
		}
		s.removeVersion(s.version(e.Key))
		return nil
	}
	if old, found := s.settings[e.Key]; found {
		s.shares.bytes.Add(old.owner, -sizeOf(old.Entry))
		delete(s.settings, e.Key)
	}
	if !e.Removed {
		s.settings[e.Key] = ownedEntry{e, owner}
		s.shares.bytes.Add(owner, sizeOf(e))
	}
	if context, _ := stored.Split(e.Subject); e.HighestID > s.highest[context] {
		s.highest[context] = e.HighestID
	}
	return nil
}

// sizeOf returns what an entry holds, if its schema is shared with no other.
func sizeOf(e stored.Entry) int64 {
	size := int64(entryBytes + len(e.Subject) + len(e.Followed))
	if c := e.Config; c != nil {
		size += int64(len(c.Alias) + len(c.Group) + len(c.DefaultMetadata) + len(c.OverrideMetadata) + len(c.DefaultRuleSet) + len(c.OverrideRuleSet))
	}
	if e.Schema != nil {
		size += new(definitionOf(e.Schema)).size()
	}
	return size
}

func (s *state) putVersion(given *rest.Schema, owner coordinator.Owner) error {
	guids, err := stored.GUIDsOf(given)
	if err != nil {
		return err
	}
	context, _ := stored.Split(given.Subject)
	id, d, old := contextID{context, given.ID}, definitionOf(given), s.version(versionKey(given.Subject, given.Version))
	if c := s.byID[id]; c != nil {
		switch same, own := c.equal(&d), old != nil && old.content == c; {
		case same && own:
			old.deleted = given.Deleted
			return nil
		case !same && (!own || len(c.users) > 1):
			return errIDTaken
		}
	}
	s.removeVersion(old)

	c := s.byID[id]
	if c == nil {
		c = &content{contextID: id, guids: guids, definition: d, payer: owner}
		s.byID[id] = c
		for _, guid := range guids {
			s.byGUID[guid] = append(s.byGUID[guid], c)
		}
		for _, r := range c.references {
			target := stored.Target(given.Subject, r)
			s.referrers[target] = append(s.referrers[target], c)
		}
		s.highest[context] = max(s.highest[context], c.id)
		s.shares.bytes.Add(c.payer, c.size())
	}
	sub := s.subjects[given.Subject]
	if sub == nil {
		sub = &subject{name: given.Subject}
		s.subjects[sub.name] = sub
	}
	v := &version{subject: sub.name, number: given.Version, deleted: given.Deleted, owner: owner, content: c}
	at, _ := search(sub.versions, v.number)
	sub.versions, c.users = slices.Insert(sub.versions, at, v), append(c.users, v)
	s.count(v, 1)
	return nil
}

func (s *state) removeVersion(v *version) {
	if v == nil {
		return
	}
	sub, c := s.subjects[v.subject], v.content
	at, _ := search(sub.versions, v.number)
	sub.versions = slices.Delete(sub.versions, at, at+1)
	if len(sub.versions) == 0 {
		delete(s.subjects, v.subject)
	}
	s.count(v, -1)
	c.users = without(c.users, v)
	if len(c.users) > 0 {
		return
	}
	delete(s.byID, c.contextID)
	for _, guid := range c.guids {
		unlist(s.byGUID, guid, c)
	}
	for _, r := range c.references {
		unlist(s.referrers, stored.Target(v.subject, r), c)
	}
	s.shares.bytes.Add(c.payer, -c.size())
}

// count adds n, which is 1 or -1, of a version to the totals.
func (s *state) count(v *version, n int) {
	s.versions += n
	s.shares.bytes.Add(v.owner, int64(n*(entryBytes+len(v.subject))))
	use, exists := s.contexts[v.context]
	if !exists {
		use.owner = v.owner
		s.shares.addContext(v.context, use.owner, 1)
	}
	use.versions += n
	s.contexts[v.context] = use
	if use.versions == 0 {
		delete(s.contexts, v.context)
		s.shares.addContext(v.context, use.owner, -1)
	}
}

// without removes an item, which the list has, once.
func without[T comparable](list []T, item T) []T {
	at := slices.Index(list, item)
	return slices.Delete(list, at, at+1)
}

func unlist[K comparable](lists map[K][]*content, key K, c *content) {
	lists[key] = without(lists[key], c)
	if len(lists[key]) == 0 {
		delete(lists, key)
	}
}
