package registry

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

func (s *state) order() *stored.Order {
	return stored.NewOrder(func(k stored.Key) []rest.Reference {
		if v := s.version(k); v != nil {
			return v.references
		}
		return nil
	})
}

// Export returns the page of entries after a cursor, which is empty for the first. If the state has the given revision,
// the first page says only that. Of subjects that are not allowed, it has only the versions that allowed ones need.
func (r *Registry) Export(ctx context.Context, after, revision string, allowed Allowed) (stored.Page, error) {
	from := stored.Position{Rank: -1}
	if after != "" {
		if data, err := base64.RawURLEncoding.DecodeString(after); err != nil || json.Unmarshal(data, &from) != nil {
			return stored.Page{}, rest.Errorf(rest.InvalidVersion, `%.50q is no cursor: give the field "next" of the page before.`, after)
		}
	}
	return read(ctx, r, func(s *state) (stored.Page, error) {
		page := stored.Page{IDRange: stored.IDRangeOf(r.history().seed)}
		page.Revision = fmt.Sprintf("%s-%d-%d", s.life, page.IDRange, s.revision)
		withheld, sum := s.withheld(allowed)
		page.Withheld = len(withheld)
		if page.Withheld > 0 { // a change of rights changes the export
			page.Revision += fmt.Sprintf("-%x", sum)
		}
		shown := func(subject string) bool { return !withheld[subject] }
		if after == "" && revision == page.Revision {
			page.Unchanged = true
			return page, nil
		}
		if after == "" || s.exporting == nil {
			s.exporting = s.places()
		}
		first, found := slices.BinarySearchFunc(s.exporting, from, place.Compare)
		if found {
			first++
		}
		var size int64
		for i, p := range s.exporting[first:] {
			if len(page.Entries) == stored.PageEntriesMax || size > stored.PageBytes { // so the cursor names an entry of the page
				cursor, err := json.Marshal(s.exporting[first+i-1].Position)
				if err != nil {
					return page, err
				}
				page.Next = base64.RawURLEncoding.EncodeToString(cursor)
				break
			}
			key := stored.Key{Kind: p.kind, Subject: p.Subject, Version: p.Version}
			e := s.entry(key)
			if context, _ := stored.Split(p.Subject); p.kind == stored.KindHighestID {
				e = stored.Entry{Key: key, HighestID: s.highest[context]}
			}
			if !e.Removed && (shown(p.Subject) || p.kind == stored.KindSchema && s.needed(s.version(key), shown, map[*content]bool{})) {
				page.Entries, size = append(page.Entries, e), size+sizeOf(e)
			}
		}
		if page.Next == "" {
			s.exporting = nil
		}
		for k, e := range s.settings {
			if k.Kind == stored.KindFollowed && after == "" && shown(k.Subject) {
				page.Followed = append(page.Followed, e.Entry)
			}
		}
		stored.Sort(page.Followed)
		return page, nil
	})
}

// withheld returns the subjects with versions or settings that are not allowed, and a checksum of their names.
func (s *state) withheld(allowed Allowed) (subjects map[string]bool, sum uint64) {
	if allowed == nil {
		return nil, 0
	}
	subjects = make(map[string]bool)
	check := func(subject string) {
		if _, name := stored.Split(subject); name != "" && !subjects[subject] && !allowed(subject) {
			subjects[subject] = true
			sum += maphash.String(withheldSeed, subject)
		}
	}
	for subject := range s.subjects {
		check(subject)
	}
	for k := range s.settings {
		check(k.Subject)
	}
	return subjects, sum
}

// withheldSeed keeps a client from testing names against the checksum.
var withheldSeed = maphash.MakeSeed()

type place struct {
	stored.Position
	kind stored.Kind
}

// places returns the entries of an export, in its order.
func (s *state) places() []place {
	order, places := s.order(), make([]place, 0, s.versions+len(s.highest)+len(s.settings))
	add := func(k stored.Key) { places = append(places, place{order.Of(k), k.Kind}) }
	for context := range s.highest {
		add(highestKey(context))
	}
	for _, name := range slices.Sorted(maps.Keys(s.subjects)) { // which leaves little for the sort below
		for _, v := range s.subjects[name].versions {
			add(v.key())
		}
	}
	for k := range s.settings {
		if k.Kind == stored.KindConfig || k.Kind == stored.KindMode {
			add(k)
		}
	}
	slices.SortStableFunc(places, func(a, b place) int { return a.Compare(b.Position) })
	return places
}

// Import applies entries as they are, whatever the modes. It parses no text and follows no reference: clients need what the
// source has, even if this registry would not take it from a user. With dryRun it only answers.
func (r *Registry) Import(ctx context.Context, in stored.Import, dryRun bool) (stored.Imported, error) {
	if len(in.Entries) > stored.PageEntriesMax {
		return stored.Imported{}, rest.Errorf(rest.TooLarge, "An import may have %d entries, and this has %d: send several.",
			stored.PageEntriesMax, len(in.Entries))
	}
	entries := make([]stored.Entry, len(in.Entries))
	for i, given := range in.Entries {
		var refusal error
		if entries[i], refusal = checkEntry(given); refusal != nil {
			code := rest.InvalidSchema
			if e, ok := errors.AsType[*rest.Error](refusal); ok {
				code = e.Code
			}
			return stored.Imported{}, rest.Errorf(code, "Cannot import %v. %v", given.Key, refusal)
		}
	}
	return write(ctx, r, func(e *edit) (result stored.Imported, _ error) {
		e.imports = true
		for _, entry := range entries {
			before := len(e.records)
			if err := e.importEntry(entry, in.Follow); err != nil {
				return stored.Imported{}, err
			}
			if len(e.records) > before {
				result.Changed++
			} else {
				result.Unchanged++
			}
		}
		if dryRun {
			e.records = nil
		}
		return result, nil
	})
}

// checkEntry returns an entry as it is stored, or why it is invalid.
func checkEntry(given stored.Entry) (e stored.Entry, err error) {
	e = stored.Entry{Kind: given.Kind, Subject: stored.Canonical(given.Subject), Removed: given.Removed}
	if e.Kind == stored.KindSchema {
		e.Version = given.Version
	}
	if err := checkScope(e.Subject); err != nil {
		return e, err
	}
	_, name := stored.Split(e.Subject)
	switch kind := e.Kind; {
	case e.Removed && slices.Contains([]stored.Kind{stored.KindSchema, stored.KindConfig, stored.KindMode, stored.KindFollowed}, kind):
	case kind == stored.KindSchema && given.Schema != nil && given.Schema.ID > 0 && e.Version > 0:
		d := definitionOf(given.Schema)
		d.metadata, d.ruleSet = compact(d.metadata), compact(d.ruleSet)
		s := d.schema()
		s.Subject, s.Version, s.ID, s.GUID, s.Deleted = e.Subject, e.Version, given.Schema.ID, given.Schema.GUID, given.Schema.Deleted
		e.Schema, err = &s, cmp.Or(checkSubject(e.Subject), complete(&s))
	case kind == stored.KindConfig && given.Config != nil:
		e.Config = new(stored.Config)
		*e.Config, err = checkConfig(e.Subject, *given.Config, stored.ParseContract)
	case kind == stored.KindMode:
		e.Mode, err = checkMode(e.Subject, given.Mode)
	case kind == stored.KindHighestID && !e.Removed && name == "":
		e.HighestID = given.HighestID
	case kind == stored.KindFollowed && name == "" && given.Followed != "" && len(given.Followed) <= SubjectBytesMax:
		e.Followed = given.Followed
	default:
		err = errors.New("its kind is not known, or it lacks what that kind needs")
	}
	return e, err
}

// compact returns JSON as a record has it: without blanks, and nil for null. It leaves invalid JSON alone.
func compact(data []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, data) != nil {
		return data
	} else if b.String() == "null" {
		return nil
	}
	return b.Bytes()
}

// importEntry puts an entry unless it makes no difference.
func (e *edit) importEntry(entry stored.Entry, follow bool) error {
	if entry.Kind != stored.KindFollowed {
		switch err := e.checkNotFollowed(entry.Subject); {
		case err != nil && !follow:
			return err
		case err == nil && follow:
			return rest.Errorf(rest.NotPermitted, "Cannot copy %v: it does not follow another registry, or no longer.", entry.Key)
		}
	}
	context, _ := stored.Split(entry.Subject)
	switch old := e.entry(entry.Key); {
	case entry.Kind == stored.KindHighestID:
		if entry.HighestID <= e.highest[context] {
			return nil
		}
		entry.Restores = old.Restores
		if !follow { // a registry that is followed gives the next id itself, so this one has to skip again
			entry.Seed = old.Seed
		}
		e.grows = true
		return cmp.Or(e.put(entry), e.shares.checkTotalBytes())
	case entry.Removed && entry.Kind == stored.KindSchema && !follow:
		return rest.Errorf(rest.NotPermitted, "An import cannot remove %v: delete it.", entry.Key)
	case entry.Removed:
		return e.remove(entry.Key)
	case entry.Kind != stored.KindSchema:
		_, was := stored.Encode(old)
		if _, is := stored.Encode(entry); bytes.Equal(was, is) {
			return nil
		}
		return e.put(entry)
	}
	next := entry.Schema
	if !follow {
		if err := e.checkFits(next); err != nil {
			return err
		}
	}
	if v := e.version(entry.Key); v != nil && v.id == next.ID && v.equal(new(definitionOf(next))) {
		// Whether a version that exists is deleted stays this registry's own decision, unless it follows.
		if v.deleted == next.Deleted || !follow {
			return nil
		}
	}
	return e.put(entry)
}
