// Package durability decides how much of one log survives a power loss. It is pure: package storage writes and syncs the
// files, tells an Offsets what it has done, and acknowledges what that calls durable. The top of storage/commit.go follows
// some appends through both packages.
package durability

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/invariants"
)

// Offsets says how far a log has been appended to, synced and journaled, and so how far it is durable.
//
// An append reaches the disk for good in one of two ways. A sync of the log's segments covers every append before it. A
// commit of the journal covers only the appends that were copied to the journal; the others have bypassed it. Recovery ends
// a log at its first hole, so an append counts only if all before it do. That gives the one rule of this type:
//
//	The log is durable up to synced. It is durable up to journaled too, unless an append that has
//	bypassed the journal is not synced yet. What was durable once stays so.
//
// In this picture the appends marked S have bypassed the journal, and need a sync; those marked J are in the journal. The second
// became durable before the third arrived. The fourth is safe in the journal, but a power loss could tear the third, so neither is durable:
//
//	│   S   │   J   │   S   │   J   │   J   │
//	        ▲       ▲       ▲       ▲       ▲
//	     synced  durable bypassed journaled end
//
// Only the last bypassing append is remembered. So while one waits for its sync, journaled appends before it whose commit
// ends meanwhile wait too. That delays them by one sync at most, which has been requested already, and needs no list.
//
// All offsets are exclusive ends. Only Truncated lowers them. The invariants, which every event checks with
// invariants.Enabled:
//
//  1. Nothing lies beyond end.
//  2. What is synced or waived is durable.
//  3. What is durable is synced, journaled or waived.
//  4. An append that has bypassed the journal is durable only if it is synced or waived.
//  5. The journal holds nothing back: if no bypassing append waits for a sync, what is journaled is durable.
//
// An Offsets is not safe for concurrent use.
type Offsets struct {
	end       model.Offset // of the last append
	bypassed  model.Offset // of the last append that has bypassed the journal
	synced    model.Offset // everything below is synced in the segments, whose names are synced too
	journaled model.Offset // of the last append that is in a synced commit of the journal
	waived    model.Offset // everything below counts as durable without a sync, as flush.ms or flush.messages allow
	durable   model.Offset // everything below may be acknowledged
}

// At returns the Offsets of a log that is synced up to its end: one that is new, recovered or started over.
func At(end model.Offset) Offsets {
	return Offsets{end: end, bypassed: end, synced: end, journaled: end, waived: end, durable: end}
}

// End returns the end of the last append.
func (o *Offsets) End() model.Offset { return o.end }

// SyncedEnd returns the end of what the segments keep without the journal's help.
func (o *Offsets) SyncedEnd() model.Offset { return o.synced }

// DurableEnd returns the end of what may be acknowledged.
func (o *Offsets) DurableEnd() model.Offset { return o.durable }

// WaitsForSync reports whether an append that has bypassed the journal is not synced yet.
func (o *Offsets) WaitsForSync() bool { return o.synced < o.bypassed }

// ReliesOnJournal reports whether some records are durable only because the journal has them.
func (o *Offsets) ReliesOnJournal() bool { return o.durable > max(o.synced, o.waived) }

// Appended notes an append that ends at an offset, and whether it was copied to the journal's next commit. Nothing becomes
// durable by that.
func (o *Offsets) Appended(end model.Offset, toJournal bool) {
	o.expect(end > o.end, "an append moves the end up")
	o.end = end
	if !toJournal {
		o.bypassed = end
	}
	o.verify()
}

// Synced notes that a sync of the segments has succeeded, and reports whether the durable end has grown. end is where the
// log ended when the sync began: the kernel promises nothing about what was written during it.
func (o *Offsets) Synced(end model.Offset) (grown bool) {
	o.expect(end >= o.synced, "syncs end in the order in which they began")
	o.synced = end
	return o.advance()
}

// Journaled notes that a commit of the journal has succeeded, and reports whether the durable end has grown. end is that of
// the log's last append in the commit.
func (o *Offsets) Journaled(end model.Offset) (grown bool) {
	o.expect(end > o.journaled, "commits of the journal end in the order in which they began")
	o.journaled = end
	return o.advance()
}

// Waived notes that the log's settings ask for no sync of what has been appended, and reports whether the durable end has
// grown. It stays durable if the settings change back, since it may have been acknowledged.
func (o *Offsets) Waived() (grown bool) {
	o.waived = o.end
	return o.advance()
}

// Truncated notes that the records from an offset on are gone. The log has to be synced first, and no sync or commit of
// the journal may be under way: one that ended later would vouch for the new records that get the same offsets.
func (o *Offsets) Truncated(end model.Offset) {
	o.expect(end <= o.end && o.synced == o.end, "only what is synced is truncated")
	*o = At(end)
}

// advance applies the rule. The durable end does not fall when a bypassing append arrives: what the journal has made
// durable before stays so.
func (o *Offsets) advance() (grown bool) {
	before := o.durable
	o.durable = max(o.durable, o.synced, o.waived)
	if !o.WaitsForSync() {
		o.durable = max(o.durable, o.journaled)
	}
	o.verify()
	return o.durable > before
}

// verify checks the invariants, in the order of their list.
func (o *Offsets) verify() {
	if !invariants.Enabled {
		return
	}
	inSegments := max(o.synced, o.waived)
	o.expect(max(o.bypassed, o.synced, o.journaled, o.waived, o.durable) <= o.end, "nothing lies beyond the end")
	o.expect(inSegments <= o.durable, "what is synced or waived is durable")
	o.expect(o.durable <= max(inSegments, o.journaled), "what is durable is synced, journaled or waived")
	o.expect(o.durable < o.bypassed || o.bypassed <= inSegments, "a bypassing append is durable only by a sync")
	o.expect(o.WaitsForSync() || o.journaled <= o.durable, "the journal holds nothing back")
}

// expect panics if a rule does not hold, if invariants are checked.
func (o *Offsets) expect(holds bool, rule string) {
	if invariants.Enabled && !holds {
		invariants.Must(fmt.Errorf("durability: broken rule %q: %+v", rule, *o))
	}
}
