package registry

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// edit collects the records of a write. It applies each entry at once, so that the next is checked against it, and undo
// takes them all back: the state changes for good only by replay. Each prefix of the records therefore leaves a valid state.
type edit struct {
	*state
	records []coordinator.Record
	// grows says that the records need memory. What only deletes is never refused.
	grows bool
	// imports lifts the limits of one user, since what is imported may be the work of many.
	imports bool

	replaced      []ownedEntry
	highestBefore map[string]int32
}

// put sets or removes an entry.
func (e *edit) put(entry stored.Entry) error {
	context, _ := stored.Split(entry.Subject)
	old := e.entry(entry.Key)
	if old.Schema != nil && (entry.Removed || entry.Schema.ID != old.Schema.ID) {
		if err := e.raise(context, e.highest[context]); err != nil {
			return err
		}
	}
	key, value := stored.Encode(entry)
	if size, limit := len(key)+len(value), BatchBytesMax-64<<10; size > limit {
		return rest.Errorf(rest.TooLarge, "As JSON, %v has %d bytes, and may have %d.", entry.Key, size, limit)
	}
	if _, saved := e.highestBefore[context]; !saved {
		if e.highestBefore == nil {
			e.highestBefore = make(map[string]int32)
		}
		e.highestBefore[context] = e.highest[context]
	}
	owner, bytesBefore, contextsBefore := e.ledger.OwnerOf(key), e.shares.totalBytes(), len(e.contexts)
	if err := e.apply(entry, owner); err != nil {
		return rest.Errorf(rest.NotPermitted, "Cannot store %v: %v.", entry.Key, err)
	}
	e.records, e.replaced = append(e.records, coordinator.Record{Key: key, Value: value}), append(e.replaced, ownedEntry{old, owner})
	if e.shares.totalBytes() <= bytesBefore || entry.Kind == stored.KindHighestID { // a deletion may need that entry
		return nil
	}
	e.grows = true
	switch {
	case e.imports:
		return e.shares.checkTotalBytes()
	case len(e.contexts) > contextsBefore && context != stored.DefaultContext:
		return cmp.Or(e.shares.checkContexts(owner), e.shares.checkBytes(owner))
	}
	return e.shares.checkBytes(owner)
}

// remove removes an entry, if it exists.
func (e *edit) remove(k stored.Key) error {
	if e.entry(k).Removed {
		return nil
	}
	return e.put(stored.Entry{Key: k, Removed: true})
}

// raise records that a context has had an id, unless a record says so already.
func (e *edit) raise(context string, id int32) error {
	old := e.settings[highestKey(context)]
	if old.HighestID >= id {
		return nil
	}
	return e.put(stored.Entry{Key: highestKey(context), HighestID: id, Restores: old.Restores, Seed: old.Seed})
}

func highestKey(context string) stored.Key {
	return stored.Key{Kind: stored.KindHighestID, Subject: stored.Join(context, "")}
}

// restoredIDGap is more ids than a context can have given after a restore point. Clients may still have those in their caches.
const restoredIDGap = 1_000_000

// history says why other registries may have given ids that this one does not know. See Options.
type history struct {
	restores int32
	seed     uint64
}

// mirrorGap returns how many ids a context skips so that it gives none that a mirror's source gives, which goes on from
// the same highest id. The distance is random, because another copy of that source skips too. It is a share of the ids
// that are left, so that many switches do not use them up. At first it is 1 to 9.4 million in the lower range of
// stored.IDRangeOf, and 11.5 to 20 million in the upper.
func mirrorGap(highest int64, seed uint64) int64 {
	left := max(math.MaxInt32-highest, 0)
	margin, width := left>>11, left>>8
	return margin + int64(stored.IDRangeOf(seed)-1)*(width+2*margin) + int64(seed/2%uint64(width+1))
}

// newID returns an id that a context has never had.
func (e *edit) newID(context string, h history) (int32, error) {
	old := e.settings[highestKey(context)]
	highest := int64(e.highest[context])
	skipped := int64(max(h.restores-old.Restores, 0)) * restoredIDGap
	if h.seed != 0 && h.seed != old.Seed {
		skipped += mirrorGap(highest+skipped, h.seed)
	}
	highest += skipped
	if highest >= math.MaxInt32 {
		return 0, rest.Errorf(rest.NotPermitted, "The context %s has no id left: use another context.", context)
	}
	if skipped > 0 {
		entry := stored.Entry{Key: highestKey(context), HighestID: int32(highest), Restores: h.restores, Seed: h.seed}
		if err := e.put(entry); err != nil {
			return 0, err
		}
	}
	return int32(highest) + 1, nil
}

// undo restores the state that the edit began with.
func (e *edit) undo() {
	for _, old := range slices.Backward(e.replaced) {
		if err := e.apply(old.Entry, old.owner); err != nil {
			panic(fmt.Sprintf("registry: undo %v: %v", old.Key, err))
		}
	}
	for context, id := range e.highestBefore {
		e.highest[context] = id
		if id == 0 {
			delete(e.highest, context)
		}
	}
	e.replaced, e.highestBefore = nil, nil
}
