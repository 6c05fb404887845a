package durability

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The modelled log begins at an offset other than 0, and has up to recordsMax appends of one record each.
const (
	firstOffset = 100
	recordsMax  = 4
)

// record says where one record is. The model keeps this for each record, where Offsets keeps only ends.
type record struct {
	forJournal bool // it was copied to the journal; otherwise it has bypassed it
	inSegment  bool // synced there
	inJournal  bool // synced there
	waived     bool
}

func (r record) counts() bool        { return r.inSegment || r.inJournal || r.waived }
func (r record) awaitsSync() bool    { return !r.forJournal && !r.inSegment }
func (r record) awaitsJournal() bool { return r.forJournal && !r.inJournal }

// world is an Offsets beside the model of its log.
type world struct {
	offsets Offsets
	records [recordsMax]record
	n       int // how many records there are
	// How many records the log had when the sync, or the journal's commit, that is under way began. 0 if there is none.
	syncing, committing int
}

func offsetOf(records int) model.Offset { return firstOffset + model.Offset(records) }

// prefix returns the end of the first records that all have a property.
func (w *world) prefix(has func(record) bool) model.Offset {
	n := 0
	for n < w.n && has(w.records[n]) {
		n++
	}
	return offsetOf(n)
}

func (w *world) append(forJournal bool) bool {
	w.records[w.n] = record{forJournal: forJournal}
	w.n++
	w.offsets.Appended(offsetOf(w.n), forJournal)
	return false
}

func (w *world) endSync() bool {
	n := w.syncing
	for i := range n {
		w.records[i].inSegment = true
	}
	w.syncing = 0
	return w.offsets.Synced(offsetOf(n))
}

func (w *world) endCommit() bool {
	last := 0
	for i := range w.committing {
		if w.records[i].forJournal {
			w.records[i].inJournal, last = true, i
		}
	}
	w.committing = 0
	return w.offsets.Journaled(offsetOf(last + 1))
}

func (w *world) waive() bool {
	for i := range w.n {
		w.records[i].waived = true
	}
	return w.offsets.Waived()
}

func (w *world) truncate(by int) bool {
	w.n -= by
	clear(w.records[w.n:])
	w.offsets.Truncated(offsetOf(w.n))
	return false
}

// event is something that storage does. do returns what Offsets has said about the durable end's growth.
type event struct {
	name     string
	possible bool
	do       func() (grown bool)
}

func (w *world) events() []event {
	forJournal := slices.ContainsFunc(w.records[:w.n], record.awaitsJournal)
	atRest := w.syncing == 0 && !forJournal && w.prefix(func(r record) bool { return r.inSegment }) == offsetOf(w.n)
	return []event{
		{"append bypassing", w.n < recordsMax, func() bool { return w.append(false) }},
		{"append to the journal", w.n < recordsMax, func() bool { return w.append(true) }},
		{"begin a sync", w.syncing == 0, func() bool { w.syncing = w.n; return false }},
		{"end the sync", w.syncing > 0, w.endSync},
		{"begin a commit", w.committing == 0 && forJournal, func() bool { w.committing = w.n; return false }},
		{"end the commit", w.committing > 0, w.endCommit},
		{"waive", true, w.waive},
		{"truncate one", atRest && w.n >= 1, func() bool { return w.truncate(1) }},
		{"truncate three", atRest && w.n >= 3, func() bool { return w.truncate(3) }},
	}
}

// disagreement says how Offsets differs from the model after an event, or returns "".
func (w *world) disagreement(before *world, grown bool) string {
	o, was := &w.offsets, before.offsets.DurableEnd()
	durable, survives := o.DurableEnd(), w.prefix(record.counts)
	withoutJournal := w.prefix(func(r record) bool { return r.inSegment || r.waived })
	waits := slices.ContainsFunc(w.records[:w.n], record.awaitsSync)
	switch {
	case durable > survives:
		return "a power loss would take a durable record"
	case durable < withoutJournal, durable < survives && !waits:
		return "a record is safe, and not durable"
	case durable < min(was, offsetOf(w.n)):
		return "a record is no longer durable"
	case grown != (durable > was):
		return "the event's result is wrong"
	case o.End() != offsetOf(w.n), o.SyncedEnd() != w.prefix(func(r record) bool { return r.inSegment }):
		return "End or SyncedEnd is wrong"
	case o.WaitsForSync() != waits, o.ReliesOnJournal() != (durable > withoutJournal):
		return "WaitsForSync or ReliesOnJournal is wrong"
	}
	return ""
}

// Goal: a record is durable only if it and all before it survive a power loss, and is so as soon as no sync is awaited.
// Method: every sequence of events on a short log, breadth first, so that a failure shows a shortest one.
func TestEverySequenceOfEventsAgreesWithTheModel(t *testing.T) {
	first := world{offsets: At(firstOffset)}
	paths := map[world][]string{first: nil}
	heldBack, inJournalAlone := 0, 0
	for queue := []world{first}; len(queue) > 0; queue = queue[1:] {
		before := queue[0]
		w := before
		for _, e := range w.events() {
			if !e.possible {
				continue
			}
			w = before
			if why := w.disagreement(&before, e.do()); why != "" {
				t.Fatalf("after %q and %q %s: %+v", paths[before], e.name, why, w.offsets)
			}
			if _, seen := paths[w]; !seen {
				paths[w], queue = append(slices.Clip(paths[before]), e.name), append(queue, w)
			}
		}
		if before.offsets.journaled > before.offsets.durable {
			heldBack++
		}
		if before.offsets.ReliesOnJournal() {
			inJournalAlone++
		}
	}
	t.Logf("%d states", len(paths))
	if heldBack == 0 || inJournalAlone == 0 {
		t.Errorf("a journaled record was held back in %d states, and durable without a sync in %d", heldBack, inJournalAlone)
	}
}
