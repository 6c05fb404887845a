package modeltest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file has the check that surrounds each command that changes sides or restores. It reads both sides as a client, before the
// command and after retention and compaction have run. Whatever is gone, and would have stayed without the command, has to be in the
// command's account. It takes no rule from package loss.

// change describes a command.
type change struct {
	name string
	// from is the cluster that clients use before it, and other the second cluster. A restore has none.
	from, other *site
	// follows is set if other mirrors from when the command begins, and moves if clients then go there.
	follows, moves bool
	// topics has those that the command is about; nil: all.
	topics []string
	// rewinds is set if from is lost, and settled if its mirror or its store has had time to get all that can be read.
	rewinds, settled bool
}

// audit is the check of one command, which may take several attempts.
type audit struct {
	change
	before map[*site]*holdings
	after  map[*site]*holdings
	// mirror is other's, as the command begins, or nil.
	mirror *meta.Mirror
	moved  []string // the groups that a command has moved to it
	// told has the accounts of all attempts, and final that of the last, unless an earlier one may have had an effect.
	told, final loss.Account
	attempts    int
}

// comparison is a cluster before a command, and the one in which the same things have to be afterwards.
type comparison struct {
	*audit
	was, is *site
}

func (c comparison) String() string {
	if c.was == c.is {
		return fmt.Sprintf("after %s, the cluster of node %s", c.name, c.is.nodes[0])
	}
	return fmt.Sprintf("after %s, the cluster of node %s, to which clients move,", c.name, c.is.nodes[0])
}

// beginAudit reads both sides before a command.
func (w *world) beginAudit(c change) *audit {
	a := &audit{change: c, before: map[*site]*holdings{}, after: map[*site]*holdings{}}
	for _, s := range a.sites() {
		a.before[s] = w.readHoldings(s)
		w.tracef("    before %s, node %s has %s", c.name, s.nodes[0], a.before[s])
		for _, t := range a.before[s].topics {
			for _, l := range t.logs {
				for i := 0; l != nil && i < len(l.records); i++ {
					w.markRequested(t, a.before[c.from].topics[l.records[i].Topic], l.records[i], s == c.from || c.follows)
				}
			}
		}
	}
	for _, g := range w.groups {
		if g.moved {
			a.moved = append(a.moved, g.name)
		}
	}
	if c.follows {
		w.at(c.other, func() { a.mirror = w.image().Mirrors.ByName(mirrorName) })
	}
	w.audit = a
	for _, t := range w.created {
		if t.changePending() {
			w.excuse(t.name)
		}
	}
	return a
}

func (c change) sites() []*site {
	return slices.DeleteFunc([]*site{c.from, c.other}, func(s *site) bool { return s == nil })
}

// markRequested notes what clients have asked for, and may take effect at any moment in a cluster that they use or that follows it.
// used is the topic of that name where the clients are, or nil. A topic that was mirrored anew has another id on each side.
func (w *world) markRequested(t, used *heldTopic, r *heldRecord, inUse bool) {
	if w.sides != nil {
		r.erased = r.Offset < max(w.sides.erased[erasure{t.id, r.Partition}], w.sides.erased[erasure{cmp.Or(used, t).id, r.Partition}])
	} else if w.stages == nil {
		e := w.records[string(r.Headers[0].Value)]
		p := e.batch.partition
		r.erased = r.Offset < p.deleteBelow || e.batch.deleteAsked
		r.doomed = inUse && e.offset != unknown && (p.deletable(e, p.end) || p.cleanable(e))
	}
	r.doomed = r.doomed || r.erased && inUse
}

// excuse takes a topic out of the running audit, because the operator deletes or replaces its records, or its settings are about
// to change.
func (w *world) excuse(topic string) {
	if w.audit == nil {
		return
	}
	for _, h := range w.audit.before {
		delete(h.topics, topic)
	}
}

// tell adds the account of an attempt to the running audit. An attempt that has failed may have none.
func (w *world) tell(account loss.Account, err error) {
	a := w.audit
	if a == nil {
		return
	}
	if account == nil && err == nil {
		w.report(kindAccount, "%s has no account", a.name)
	}
	for _, e := range account {
		w.tracef("    account: %s: %s %s: %s (expected: %t)", e.Side, e.Kind, e.Name, e.Detail(), e.Expected)
	}
	a.told, a.final = append(a.told, account...), nil
	a.attempts++
	if a.attempts == 1 && err == nil {
		a.final = account
	}
}

// cleaningTime is how long retention and compaction need to act on the settings that a cluster has.
const cleaningTime = 1500 * time.Millisecond

// finishAudit lets retention and compaction run, reads both sides again, and compares. The cluster that clients use must be healed.
func (w *world) finishAudit(a *audit) {
	w.audit = nil
	time.Sleep(cleaningTime)
	for _, s := range a.sites() {
		a.after[s] = w.readHoldings(s)
		if a.after[s].err != nil && s == w.site && len(s.faulty) == 0 {
			w.repairStore(nil) // a command may succeed amid faults that keep records from being read
			a.after[s] = w.mustReadHoldings(s)
		}
		w.tracef("    after %s, node %s has %s", a.name, s.nodes[0], a.after[s])
	}
	for _, c := range a.comparisons() {
		before, after := a.before[c.was], a.after[c.is]
		if before.topics == nil || after.topics == nil {
			continue
		}
		for _, row := range loss.Inventory() {
			subjectFor(row).compare(w, c, row)
		}
	}
	w.checkCounts(a)
}

func (a *audit) comparisons() (all []comparison) {
	for _, s := range a.sites() {
		all = append(all, comparison{a, s, s})
	}
	if a.moves {
		all = append(all, comparison{a, a.from, a.other})
	}
	return all
}

// topicsOf returns the names of the topics that a comparison is about.
func (w *world) topicsOf(c comparison) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.before[c.was].topics)), func(name string) bool { return !c.includes(name) })
}

func (c comparison) includes(topic string) bool {
	return c.topics == nil || slices.Contains(c.topics, topic)
}

// rewound reports whether the comparison is of a lost cluster with the one that replaces it.
func (c comparison) rewound() bool {
	return c.rewinds && c.was == c.from && (c.is != c.was || c.other == nil)
}

// refilled reports whether the comparison is of an old side that only the way back gives new records.
func (c comparison) refilled() bool { return c.moves && !c.follows && c.was == c.other }

// finishedEarlier reports whether an attempt without an answer has finished a failover, so that its account is gone.
func (a *audit) finishedEarlier() bool { return names(a.told, "failover", mirrorName) }

// mirrors reports whether a cluster takes the source's changes anyway.
func (a *audit) mirrors(s *site) bool { return a.follows && s == a.other }

// compareRetention checks that a change of direction has not shortened a side's retention.
func (w *world) compareRetention(c comparison, name string) {
	was, is := c.before[c.was].topics[name], c.after[c.is].topics[name]
	if c.was != c.is || c.other == nil || is == nil || is.id != was.id {
		return
	}
	shorter := func(is, was int64) bool { return is >= 0 && (was < 0 || is < was) }
	if !slices.ContainsFunc(w.retentionsOf(c, name), func(r retention) bool { return !shorter(is.retention.millis, r.millis) }) ||
		!slices.ContainsFunc(w.retentionsOf(c, name), func(r retention) bool { return !shorter(is.retention.bytes, r.bytes) }) {
		w.report(kindHistory, "%s has the retention %+v for %s, and had %+v", c, is.retention, name, was.retention)
	}
}

// related reports whether two topics of one name are the same, or one is the other's copy.
func (w *world) related(a, b *heldTopic) bool {
	return a.id == b.id || w.sides != nil && (w.sides.returned[a.id] || w.sides.returned[b.id])
}

// retentionsOf returns the settings that would have applied to a topic without the command. Only scenarios with sides wait until a
// mirror has its source's last settings.
func (w *world) retentionsOf(c comparison, name string) (all []retention) {
	sites := []*site{c.was}
	if c.mirrors(c.is) {
		sites = append(sites, c.is)
		if w.sides == nil {
			sites = append(sites, c.from)
		}
	}
	for _, s := range sites {
		t := c.before[s].topics[name]
		if c.before[s].topics == nil && c.saysKeepsLess(name) {
			t = c.after[s].topics[name] // the side was down, so its settings could only be read afterwards
		}
		if t != nil && w.related(t, c.before[c.was].topics[name]) {
			all = append(all, t.retention)
		}
	}
	return all
}

func (w *world) compareLogs(c comparison, _ loss.Row) {
	for _, name := range w.topicsOf(c) {
		w.compareRecords(c, name)
	}
}

// compareRecords checks that the account has each record of a topic that is gone.
func (w *world) compareRecords(c comparison, name string) {
	was, is := c.before[c.was].topics[name], c.after[c.is].topics[name]
	if source := c.before[c.from].topics; c.mirrors(c.was) && source[name] != nil && source[name].id != was.id {
		return // the source has replaced the topic, and so would the mirror
	}
	for number, l := range was.logs {
		now := is.log(number)
		if l == nil || now == nil && is != nil && number < len(is.logs) {
			continue
		}
		for _, r := range l.records {
			if now.has(r) || w.neverHad(c, r) || w.wouldHaveGone(c, r) {
				continue
			}
			w.count(auditFindsLoss)
			what := fmt.Sprintf("%s lacks offset %d of %s-%d (%s)", c, r.Offset, name, number, r.identity())
			switch {
			case c.rewound() && c.settled && !c.namesRecord(c.told.Exceptions(), r) && !(w.sides != nil && w.sides.abandoned[name]):
				w.report(kindSpread, "%s, which there was time to copy: %s", what, describe(c.told))
			case !c.namesRecord(c.told, r) && !((c.rewound() || c.finishedEarlier()) && c.mayBeUnknown(r)):
				w.report(kindAccount, "%s, and the account is: %s", what, describe(c.told))
			}
			// On the way back, the copies count towards the old side's own retention.bytes.
			exempt := r.erased || c.copiedAnew(r) || inTail(c.told, r, l) || c.refilled() && was.retention.bytes >= 0 && names(c.told, loss.KindRetention, name)
			if c.was == c.is && c.other != nil && now != nil && is.id == was.id && r.Offset < now.start && !exempt {
				w.report(kindHistory, "%s: its start has moved from %d to %d", what, l.start, now.start)
			}
		}
	}
}

// neverHad reports whether a record lies below the start that a mirror had before the clients moved there, or whether their new side
// had compacted it away. It stays where it is.
func (w *world) neverHad(c comparison, r *heldRecord) bool {
	t := c.before[c.is].topics[r.Topic]
	l := t.log(int(r.Partition))
	original := c.before[c.was].topics[r.Topic]
	if c.was == c.is || l == nil || !w.related(t, original) {
		return false
	}
	shared := original.log(int(r.Partition)).has
	replaced := slices.ContainsFunc(l.records, func(later *heldRecord) bool {
		return later.Offset > r.Offset && string(later.Key) == string(r.Key) && shared(later)
	})
	return c.follows && r.Offset < l.start || replaced && r.Offset >= l.start && !l.has(r)
}

// wouldHaveGone reports whether the settings from before the command allow that a record is gone by now.
func (w *world) wouldHaveGone(c comparison, r *heldRecord) bool {
	replaced, behind := r.Value == nil, map[int64]int{}
	for _, h := range slices.Concat(slices.Collect(maps.Values(c.before)), slices.Collect(maps.Values(c.after))) {
		l := h.topics[r.Topic].log(int(r.Partition))
		if l == nil {
			continue
		}
		replaced = replaced || slices.ContainsFunc(l.records, func(later *heldRecord) bool {
			return later.Offset > r.Offset && string(later.Key) == string(r.Key)
		})
		for last, size := range l.batchBytes {
			if last >= r.Offset && (!c.refilled() || h == c.before[c.was]) {
				behind[last] = max(behind[last], size)
			}
		}
	}
	bytes := int64(0)
	for _, size := range behind {
		bytes += int64(size)
	}
	age := c.after[c.is].at.Sub(r.Timestamp).Milliseconds()
	retentions := w.retentionsOf(c, r.Topic)
	if c.mirror != nil && c.mirrors(c.is) && !c.mirror.OwnRetention(r.Topic) { // the copy starts where its source does
		if source := c.before[c.from].topics[r.Topic]; source != nil {
			retentions = append(retentions, retention{millis: source.retention.millis, bytes: source.retention.bytes})
		}
	}
	return r.doomed || slices.ContainsFunc(retentions, func(keeps retention) bool {
		return keeps.compacts && replaced || keeps.millis >= 0 && age >= keeps.millis || keeps.bytes >= 0 && bytes >= keeps.bytes
	})
}

// mayBeUnknown reports whether an account that admits an unknown loss covers a record: one that lies beyond all that is kept of
// its log, or whose transaction may have ended there.
func (c comparison) mayBeUnknown(r *heldRecord) bool {
	was, is := c.before[c.was].topics[r.Topic].log(int(r.Partition)), c.after[c.is].topics[r.Topic].log(int(r.Partition))
	last := !slices.ContainsFunc(was.records, func(later *heldRecord) bool { return later.Offset > r.Offset && is.has(later) })
	return (last || r.Attrs.IsTransactional()) && admitsUnknown(c.told)
}

// compareOffsets checks that the account has each group that has lost an offset, or goes back.
func (w *world) compareOffsets(c comparison, row loss.Row) {
	before, after := c.before[c.was], c.after[c.is]
	for key, was := range before.offsets {
		is, exists := after.offsets[key]
		t, now := before.topics[key.topic], after.topics[key.topic]
		switch old, l := t.log(int(key.partition)), now.log(int(key.partition)); {
		case t == nil, !c.includes(key.topic), exists && is >= was, !exists && !after.knows(row.Kind):
		case exists && l != nil && was <= l.start: // it reads the same records
		case exists && old != nil && is >= old.end: // its offset was beyond the log, which had lost its end
		case c.mirrors(c.was) && !c.sourceHas(key, was):
		case names(c.told, loss.KindGroup, key.group), c.namesTopic(c.told, key.topic), c.finishedEarlier():
		case c.was != c.is && !exists && slices.Contains(c.moved, key.group): // a member that was left behind has committed it
		case c.mayLag():
		default:
			w.report(kindAccount, "%s has the offset %d (%t) for %v instead of %d, and the account is: %s", c, is, exists, key, was, describe(c.told))
		}
	}
}

// sourceHas reports whether the source is known to have at least an offset, so that a mirror would have kept it.
func (a *audit) sourceHas(key groupPartition, offset int64) bool {
	has, exists := a.before[a.from].offsets[key]
	return exists && has >= offset
}

// checkCounts checks that the account's known numbers do not say more than is lost. compareRecords has checked that they do not say less.
func (w *world) checkCounts(a *audit) {
	for _, e := range a.final {
		if e.Records == nil || e.Offsets == nil || *e.Offsets == (loss.Number{}) { // it may lose any number of the range
			continue
		}
		from, known := e.Records.From.Value()
		end, exact := e.Records.End.Value()
		if count, counted := e.Offsets.Value(); !known || counted && (!exact || count != end-from) || count > end-from {
			w.report(kindAccount, "%s counts %s offsets from %s to %s of %s", a.name, e.Offsets, e.Records.From, e.Records.End, e.Name)
		}
		w.checkCommitted(a, e, from, end)
		earlier := strings.HasPrefix(e.Side, "folder ") // of a cluster before the last, whose offsets were used again
		if r := a.survivor(e.Records.Topic, int(e.Records.Partition), from, end); r != nil && !earlier {
			w.report(kindAccount, "%s says that %s loses offset %d, which is still there: %s", a.name, e.Name, r.Offset, e.Detail())
		}
	}
}

// checkCommitted checks the number of committed records that a reversal takes from the old side. Where sides differ, no client
// writes meanwhile.
func (w *world) checkCommitted(a *audit, e loss.Entry, from, end int64) {
	if e.Committed == nil || e.Kind != loss.KindPartition || e.Side != loss.OldSide || w.sides == nil {
		return
	}
	t := a.before[a.other].topics[e.Records.Topic]
	l := t.log(int(e.Records.Partition))
	if l == nil || l.open >= 0 || t.retention.compacts || t.retention.bytes >= 0 || t.retention.millis >= 0 && t.retention.millis < 60_000 {
		return
	}
	lost := slices.DeleteFunc(slices.Clone(l.records), func(r *heldRecord) bool { return r.Offset < from || r.Offset >= end })
	if int64(len(lost)) != *e.Committed {
		w.report(kindAccount, "%s counts %d committed records of %s, and consumers could read %d: %s", a.name, *e.Committed, e.Name, len(lost), e.Detail())
	}
}

// survivor returns a record in [from, end) that has stayed, unless some side has lost all of those offsets or cannot be read. An
// idempotent producer may have sent a lost record again, so its records do not count.
func (a *audit) survivor(topic string, partition int, from, end int64) (found *heldRecord) {
	for _, c := range a.comparisons() {
		was, is := a.before[c.was].topics[topic].log(partition), a.after[c.is].topics[topic].log(partition)
		if was == nil || is == nil {
			return nil
		}
		if was.start >= end || was.end < end {
			continue
		}
		i := slices.IndexFunc(was.records, func(r *heldRecord) bool { return from <= r.Offset && r.Offset < end && is.has(r) && r.ProducerID < 0 })
		if i < 0 {
			return nil
		}
		found = was.records[i]
	}
	return found
}
