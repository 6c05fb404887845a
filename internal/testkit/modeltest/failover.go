package modeltest

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// failover loses the source, and takes the model back to where the mirror ends then. With calm=1 the mirror has had time to
// copy all, so nothing may be lost. That also holds if the source then has the accident that lost names. Otherwise transactions
// follow each other for busy-ms before.
func (w *world) failover(a arguments) bool {
	if !w.following() || !slices.ContainsFunc(w.created, func(t *topic) bool { return !t.deleted && w.standbyTopic(t) != nil }) {
		return false
	}
	calm := w.precedeFailover(a)
	consent := w.failoverConsent(calm)
	w.cutLink(arguments{"reset": a["crash"]})
	c := w.switchOver("a failover")
	c.rewinds, c.settled = true, calm && a["lost"] == 0
	audit := w.beginAudit(c)
	if a["crash"] == 1 {
		for _, n := range w.members() {
			n.process.crash(true, w.nextNumber())
		}
	}
	result := w.completeFailover(consent)
	w.switchSites()
	w.mirror.failedOver = true
	for _, p := range w.producers {
		p.abandon()
	}
	for _, p := range w.partitions() {
		for _, e := range p.entries() { // the source may have compacted it before it was copied
			e.replaced = e.replaced || !e.copied && p.compactable(e, p.end)
		}
	}
	if !calm {
		w.doubtCommits()
	}
	w.topics = [topicsMax]*topic{}
	for _, t := range w.created {
		w.keepCopied(t, calm)
	}
	for _, p := range w.partitions() {
		if !calm {
			w.detachIfListed(p, result)
		}
	}
	for _, p := range w.partitions() { // only now, since a cut aborts the transactions that are still shared
		w.cutCopy(p, w.copiedEnd(p))
	}
	w.arrive(calm)
	w.takeBackSchemas(calm)
	w.finishAudit(audit)
	return w.check(nil)
}

// precedeFailover has the source's last moments, and reports whether the mirror has a checkpoint of all that the model has.
func (w *world) precedeFailover(a arguments) (calm bool) {
	switch {
	case a["lost"] != 0 && w.store == nil:
		w.loseSourceForGood(a, w.partition(a))
		return true
	case a["calm"] == 1:
		w.awaitSafeCopy()
		return true
	}
	for began := time.Now(); time.Since(began) < a.duration("busy-ms"); time.Sleep(30 * time.Millisecond) {
		w.writeInTransaction(arguments{"producer": a["producer"]})
		w.commitInTransaction(arguments{"producer": a["producer"]})
		time.Sleep(70 * time.Millisecond)
		w.writeInTransaction(arguments{"producer": a["producer"], "partition": 1, "end": commit})
		w.learnCopied()
	}
	return false
}

// completeFailover runs the command. Only a fault of the standby may make it fail, and it is then repeated.
func (w *world) completeFailover(consent loss.Consent) (result *mirrorjob.FailoverResult) {
	attempt := func() error {
		a, err := w.audited(mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: w.lacksCheckpoint(), Accept: consent}})
		result = a.Failover
		return err
	}
	healthy := false
	w.onStandby(func() { healthy = w.healthy() })
	w.mirror.interrupted = false
	if err := attempt(); err != nil {
		if healthy && !w.mirror.interrupted {
			w.fail(kindSwitch, "a failover fails without an obstacle: %v", err)
		}
		w.healStandby()
		w.must("fail over", attempt)
	}
	w.tracef("    %+v", *result)
	return result
}

// lacksCheckpoint reports whether the mirror has had no time for its first checkpoint, so that the operator has to keep all.
func (w *world) lacksCheckpoint() (lacks bool) {
	w.onStandby(func() {
		m := w.image().Mirrors.ByName(mirrorName)
		lacks = m != nil && m.Checkpoint == nil
	})
	return lacks && !slices.ContainsFunc(w.created, func(t *topic) bool { return !t.deleted && t.covered })
}

// failoverConsent returns what the operator accepts. The audit checks what the account says, so that is all of it, unless the model
// knows that a checkpoint has everything in order.
func (w *world) failoverConsent(calm bool) loss.Consent {
	inDoubt := func(p *partition) bool {
		startsLater := p.mayHaveGap() || w.mirror.reversed && (p.deleteBelow > 0 || p.expires())
		transacts := slices.ContainsFunc(p.batches, func(b *batch) bool { return b.txn != nil }) || slices.ContainsFunc(w.groups, func(g *group) bool {
			return slices.ContainsFunc(g.commits[p], func(c *offsetCommit) bool { return c.txn != nil })
		})
		return !p.topic.covered || startsLater || !calm && (w.mayHaveBeenApart() || p.start > p.safe.end || p.compacted() || transacts)
	}
	for _, t := range w.created {
		if gone := t.deleted && w.standbyTopic(t) == nil && t.deletedAt < w.mirror.checked; !gone && slices.ContainsFunc(t.partitions, inDoubt) {
			return loss.Consent{loss.AcceptAll}
		}
	}
	return w.movedGroups()
}

// keepCopied gives a topic the partitions that a failover has left of it. A topic that the source has deleted comes back.
func (w *world) keepCopied(t *topic, calm bool) {
	copied := w.image().Topics.ByID(t.id)
	if calm && !t.deleted && (copied == nil || len(copied.Partitions) != len(t.partitions)) || t.copied && copied == nil && !w.recreated(t) {
		w.fail(kindSwitch, "the failover has not kept all of %s", t.name)
	}
	t.deleted = copied == nil
	if t.deleted {
		return
	}
	w.topics[slices.Index(topicNames(), t.name)], t.partitions = t, t.partitions[:len(copied.Partitions)]
}

// detachIfListed detaches a partition of which the failover says that it may not match the checkpoint.
func (w *world) detachIfListed(p *partition, result *mirrorjob.FailoverResult) {
	keptWhole := result.Checkpoint.IsZero() || slices.ContainsFunc(result.Partitions, func(r mirrorjob.FailoverPartition) bool {
		return fmt.Sprintf("%s-%d", r.Topic, r.Partition) == p.String() && r.Inconsistent != ""
	})
	listed := func(kind, name string) bool {
		return slices.ContainsFunc(result.Exceptions, func(e loss.Entry) bool { return e.Kind == kind && e.Name == name })
	}
	if keptWhole || listed("topic", p.topic.name) {
		w.detach(p, listed("schema", "all"), listed("partition", p.String()))
	}
}

// detach is for a partition that a failover has not cut at a whole checkpoint, with the operator's consent. Its transactions and
// offsets need not match those of other partitions. If the failover has listed the schemas, its records may lack theirs, and if it has
// listed the partition, that may lack tombstones which have expired. All else is checked.
func (w *world) detach(p *partition, lacksSchemas, lacksTombstones bool) {
	w.count(failoverKeepsAll)
	parts := map[*transaction]*transaction{}
	for _, b := range p.batches {
		if b.txn != nil && parts[b.txn] == nil {
			parts[b.txn] = new(*b.txn)
		}
		b.txn = parts[b.txn]
		if lacksSchemas {
			b.schema = 0
		}
		for _, e := range b.entries {
			e.missed = e.missed || lacksTombstones && !e.copied && w.mayMissDeletions(p)
		}
	}
	for _, g := range w.groups {
		for _, c := range g.commits[p] {
			if c.txn != nil {
				c.txn = new(*c.txn)
			}
			c.lowered = true
		}
	}
}

// copiedEnd returns the offset below which a log has the source's records. A failover's markers follow them. Unlike those
// that a mirror restores, they have timestamps.
func (w *world) copiedEnd(p *partition) int64 {
	l := w.mustReadLog(p)
	i := slices.IndexFunc(l.batches, func(b record.Batch) bool {
		return b.Attributes().Control() && b.MaxTimestamp() != model.NoTimestamp && p.at[int64(b.BaseOffset())] != nil
	})
	if i < 0 {
		return l.end
	}
	return int64(l.batches[i].BaseOffset())
}

// cutCopy takes a partition back to an end as a restore does, but keeps what clients and the source have deleted or seen.
func (w *world) cutCopy(p *partition, end int64) {
	if end < p.safe.end {
		w.fail(kindSwitch, "the failover has cut %s to %d, and a checkpoint had it up to %d", p, end, p.safe.end)
	}
	start, deleteBelow, epoch := p.start, p.deleteBelow, p.epoch
	for _, e := range p.entries() {
		if e.batch.deleteAsked {
			deleteBelow = max(deleteBelow, e.offset+1, end)
		}
		if p.expendable(e, p.end) && !p.expendable(e, end) { // retention.bytes has counted the records that are now cut off
			deleteBelow = max(deleteBelow, e.offset+1)
		}
		if t := e.batch.txn; t != nil && e.offset >= end && t.outcome == undecided {
			w.count(failoverCutsTransaction)
		}
	}
	for _, g := range w.groups {
		for _, c := range g.commits[p] {
			if c.lowered || g.hasMoved(p.topic) { // it has read from the mirror, perhaps beyond the cut
				c.after, c.lowered = min(c.after, end), true
			}
		}
	}
	w.cutOff(p, start, &point.Partition{Coverage: point.Covered, From: model.Offset(end), Cut: model.Offset(end)}, false)
	p.deleteBelow, p.epoch, p.truncated = min(deleteBelow, end), epoch, true
}
