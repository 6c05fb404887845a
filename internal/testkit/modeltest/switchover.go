package modeltest

import (
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// commitTransactions heals the cluster, and commits all open transactions.
func (w *world) commitTransactions() {
	w.stabilize()
	for i, p := range w.producers[idempotentProducers:] {
		if p.txn != nil && !w.endTransaction(arguments{"producer": i, "end": commit}) {
			p.abandon()
		}
	}
	w.stabilize()
}

// promote moves the clients to the mirror, which must lose nothing. The first attempt meets the faults, the halts and with
// end=0 the open transactions that there are. If it fails, the operator removes them and tries again.
func (w *world) promote(a arguments) bool {
	if !w.following() {
		return false
	}
	w.resolveSchemas()
	if a["heal"] == 1 {
		w.heal()
		w.repairLink(nil)
	}
	for i := range w.producers[idempotentProducers:] {
		if a["end"] != leaveOpen {
			w.endTransaction(arguments{"producer": i, "end": a["end"]})
		}
	}
	if w.runPromote() != nil {
		w.commitTransactions()
		w.healStandby()
		w.repairLink(nil)
		w.must("promote the mirror", func() error {
			w.mendAll()
			return w.runPromote()
		})
	} else {
		w.count(promotedAtOnce)
	}
	w.switchSites()
	for _, t := range w.created {
		if t.deleted {
			w.discard(t)
		}
	}
	w.arrive()
	w.takeBackSchemas(true)
	return w.check(nil)
}

// mendAll does what an operator has to do before a promotion. Some topics may be promoted already.
func (w *world) mendAll() {
	w.resumeMirror(nil)
	for _, t := range w.created {
		if t.deleted {
			w.onStandby(func() { w.discard(t) })
		}
	}
	for _, p := range w.partitions() {
		if w.halted(p) == nil {
			_ = w.mendHalt(p, map[*partition]bool{}) // the next attempt shows whether it has helped
		}
	}
}

// switchSites sends the clients to the standby, whose topics must be writable by now, and heals it. Transactional producers
// start anew, since coordinators are not mirrored.
func (w *world) switchSites() {
	w.exchangeSites()
	for t := range w.image().Topics.All() {
		if t.ReadOnly() && slices.ContainsFunc(w.partitions(), func(p *partition) bool { return p.topic.id == t.ID && haltOf(t, p) == "" }) {
			w.fail(kindSwitch, "%s is still %s", t.Name, t.Mirror.Phase)
		}
	}
	w.mirror.state, w.mirror.paused, w.deleted = switched, false, [topicsMax]*topic{}
	for _, p := range w.producers[idempotentProducers:] {
		p.abandon()
		p.id, p.asked = unknown, false
	}
	w.repairStore(nil)
	w.heal()
	w.awaitInSync()
}

// arrive checks what clients meet that have come from the other cluster, and makes the model forget what is that cluster's own.
func (w *world) arrive() {
	w.checkTopics(w.awaitInSync())
	for _, p := range w.partitions() {
		w.must("move the consumers of "+p.String(), func() error {
			return w.atAnyLeader(p, func(l leader) error {
				if l.epoch < p.epoch {
					w.report(kindRewound, "%s at node %d has leader epoch %d, and clients have seen %d", p, l.id, l.epoch, p.epoch)
				}
				if err := w.checkPositions(l, p); err != nil {
					return err
				}
				v := &view{leader: l, partition: p}
				err := w.listBounds(v)
				for _, b := range p.batches {
					// A cluster cannot tell its own former producer from one of the source's with the same id.
					returns := b.producer != nil && w.mirror.owners[int64(b.producer.ID)].site == w.site
					b.forgotten = b.forgotten || returns || p.compacted() || b.entries[0].offset < max(v.start, p.start)
				}
				return err
			})
		})
		for _, e := range p.entries() {
			e.epoch, e.copied, e.batch.offDisk = unknown, false, true
		}
		p.lastLeader, p.epoch, p.start, p.checked = nil, 0, 0, 0
		p.floor = int32(w.image().Topics.ByID(p.topic.id).MirroredOf(model.Partition(p.number)).Floor)
		clear(p.epochEnds)
	}
	for _, t := range w.created {
		t.copied = false
		t.settings[len(t.settings)-1].unknown = !t.deleted // the last change may not have been copied
	}
	for _, g := range w.groups {
		g.moved = false
	}
	w.calm = false
}

// failover loses the source, and takes the model back to where the mirror ends then. With calm=1 the mirror has had time to
// copy all, so nothing may be lost. Otherwise transactions follow each other for busy-ms before.
func (w *world) failover(a arguments) bool {
	if !w.following() || !slices.ContainsFunc(w.created, func(t *topic) bool { return !t.deleted && w.standbyTopic(t) != nil }) {
		return false
	}
	calm := a["calm"] == 1
	if calm {
		w.commitTransactions()
		w.catchUp()
		time.Sleep(checkpointAgeMax)
	}
	for began := time.Now(); !calm && time.Since(began) < a.duration("busy-ms"); time.Sleep(30 * time.Millisecond) {
		w.writeInTransaction(arguments{"producer": a["producer"]})
		w.commitInTransaction(arguments{"producer": a["producer"]})
		time.Sleep(70 * time.Millisecond)
		w.writeInTransaction(arguments{"producer": a["producer"], "partition": 1, "end": commit})
		w.learnCopied()
	}
	w.cutLink(arguments{"reset": a["crash"]})
	if a["crash"] == 1 {
		for _, n := range w.nodes {
			n.process.crash(true, w.nextNumber())
		}
	}
	var inconsistent []string
	attempt := func() (err error) {
		inconsistent, err = w.runFailover()
		return err
	}
	if attempt() != nil {
		w.healStandby()
		w.must("fail over", attempt)
	}
	w.switchSites()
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
		w.keepCopied(t, calm, !slices.Contains(inconsistent, t.name))
	}
	w.arrive()
	w.takeBackSchemas(calm)
	return w.check(nil)
}

// checkpointAgeMax is how long a healthy mirror may take to have a checkpoint of an idle source.
const checkpointAgeMax = 5 * time.Second

// keepCopied takes a topic back to what a failover has left of it. The operator deletes a topic that had halted, of which
// nothing is promised.
func (w *world) keepCopied(t *topic, calm, consistent bool) {
	copied := w.image().Topics.ByID(t.id)
	halted := slices.ContainsFunc(t.partitions, func(p *partition) bool { return haltOf(copied, p) != "" })
	if calm && !t.deleted && (copied == nil || halted || !consistent || len(copied.Partitions) != len(t.partitions)) {
		w.fail(kindSwitch, "the failover of a mirror without lag has not kept all of %s", t.name)
	}
	if t.deleted || copied == nil || halted || !consistent {
		w.discard(t)
		t.deleted = true
		return
	}
	w.topics[slices.Index(topicNames(), t.name)], t.partitions = t, t.partitions[:len(copied.Partitions)]
	for _, p := range t.partitions {
		end := w.copiedEnd(p)
		if calm && end < p.end {
			w.fail(kindSwitch, "the failover of a mirror without lag has cut %s from %d to %d", p, p.end, end)
		}
		w.cutCopy(p, end)
	}
}

// copiedEnd returns the offset below which a log has the source's records. A failover's markers follow them.
func (w *world) copiedEnd(p *partition) (end int64) {
	w.must("read "+p.String(), func() error {
		if err := w.allCommitted(newPartition(p.topic, p.number)); err != nil {
			return err
		}
		l, err := w.readLog(p)
		end = l.end
		if i := slices.IndexFunc(l.batches, func(b record.Batch) bool {
			return b.Attributes().Control() && p.at[int64(b.BaseOffset())] != nil
		}); i >= 0 {
			end = int64(l.batches[i].BaseOffset())
		}
		return err
	})
	return end
}

// cutCopy takes a partition back to an end as a restore does, but keeps what clients and the source have deleted or seen.
func (w *world) cutCopy(p *partition, end int64) {
	start, deleteBelow, epoch := p.start, p.deleteBelow, p.epoch
	for _, e := range p.entries() {
		if e.batch.deleteAsked {
			deleteBelow = max(deleteBelow, e.offset+1, end)
		}
		if t := e.batch.txn; t != nil && e.offset >= end && t.outcome == undecided {
			w.count(failoverCutsTransaction)
		}
	}
	for _, g := range w.groups {
		for _, c := range g.commits[p] {
			if g.moved { // it has read from the mirror, perhaps beyond the cut
				c.after, g.cutBack = min(c.after, end), true
			}
		}
	}
	w.cutOff(p, start, &point.Partition{Coverage: point.Covered, From: model.Offset(end), Cut: model.Offset(end)}, false)
	p.deleteBelow, p.epoch, p.truncated = min(deleteBelow, end), epoch, true
}

// reverse makes the former source a mirror. The operator first deletes the topics there that have no counterpart, and those
// which the command cannot cut back.
func (w *world) reverse(arguments) bool {
	if w.mirror.state != switched {
		return false
	}
	w.healStandby()
	w.repairLink(nil)
	w.commitTransactions()
	w.onStandby(w.uncordon)
	w.onStandby(w.abortLeftTransactions)
	for _, t := range w.created {
		if old := w.standbyTopic(t); old != nil && (t.deleted || len(old.Partitions) > len(t.partitions)) {
			w.onStandby(func() { w.discard(t) })
		}
	}
	if len(w.partitions()) == 0 {
		return false
	}
	w.onStandby(w.emptyRegistry)
	cuts := w.reversalCuts()
	if err := w.runReverse(); err != nil {
		for _, p := range w.partitions() {
			if p.truncated || refusedForDeletedRecords(p, err) {
				w.onStandby(func() { w.discard(p.topic) })
				delete(cuts, p.topic)
			}
		}
		w.must("reverse the mirror", w.runReverse)
	}
	w.mirror.state, w.mirror.reversed = following, true
	w.catchUp()
	w.removeLeftOffsets(cuts)
	return true
}

// refusedForDeletedRecords reports whether the former source cannot cut a partition because of what it has deleted. The
// error then tells the operator to delete the topic there.
func refusedForDeletedRecords(p *partition, err error) bool {
	text := err.Error()
	return strings.Contains(text, p.String()+" has deleted its records below") ||
		strings.Contains(text, "the transaction of "+p.String()) && strings.Contains(text, "its first records are deleted")
}

// reversalCuts returns the offsets from which a reversal has to cut the partitions of the topics that the former source has.
func (w *world) reversalCuts() map[*topic][]int64 {
	cuts := map[*topic][]int64{}
	for _, p := range w.partitions() {
		if w.standbyTopic(p.topic) != nil {
			end := w.image().Topics.ByID(p.topic.id).MirroredOf(model.Partition(p.number)).End
			cuts[p.topic] = append(cuts[p.topic], int64(end))
		}
	}
	return cuts
}

// abortLeftTransactions ends the transactions that clients have left open in a cluster, as their timeouts would.
func (w *world) abortLeftTransactions() {
	for _, p := range newProducers()[idempotentProducers:] {
		w.must("fence "+p.transactionalID, func() error {
			_, err := w.initProducerID(p)
			return err
		})
	}
}
