package modeltest

import (
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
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

// healBoth as the value of heal repairs the standby too.
const healBoth = 2

// promote moves the clients to the mirror, which must lose nothing. The first attempt meets the faults, the halts and with
// end=0 the open transactions that there are. Without any, it has to succeed, and to copy a commit that comes while it runs.
// If it fails, the operator removes the obstacles and tries again, or with give-up=1 stays with the source.
func (w *world) promote(a arguments) bool {
	if !w.following() {
		return false
	}
	w.preparePromotion(a)
	q, timeout := mirrorjob.Promote{Fence: a["fence"] == 1}, promoteTimeout
	unhindered := w.unhindered()
	if unhindered {
		w.commitLate(a)
		q.IdleMs, timeout = shortIdle.Milliseconds(), healthyTimeout
	}
	w.mirror.interrupted = false
	audit := w.beginAudit(w.switchOver("a promotion"))
	if err := w.runPromote(q, timeout); err == nil {
		w.count(promotedAtOnce)
	} else {
		w.healStandby()
		w.heal()
		w.repairLink(nil)
		if unhindered && !w.mirror.interrupted && !slices.ContainsFunc(w.partitions(), w.hasHalted) {
			w.fail(kindSwitch, "a promotion fails without an obstacle: %v", err)
		}
		if (!unhindered || a["give-up"] == 1) && w.returnToSource(q.Fence) && a["give-up"] == 1 {
			audit.moves = false
			w.finishAudit(audit)
			return true
		}
		w.must("promote the mirror", func() error {
			w.mendAll()
			return w.runPromote(q, promoteTimeout)
		})
	}
	w.checkFencesShown(false)
	for _, t := range w.created {
		t.fenced = q.Fence && !t.deleted
	}
	w.switchSites()
	w.mirror.failedOver = false
	for _, t := range w.created {
		if t.deleted {
			w.discard(t)
		}
	}
	w.arrive(true)
	w.takeBackSchemas(true)
	w.finishAudit(audit)
	return w.check(nil)
}

func (w *world) preparePromotion(a arguments) {
	w.resolveSchemas()
	if a["heal"] > 0 {
		w.heal()
		w.repairLink(nil)
	}
	if a["heal"] == healBoth {
		w.healStandby()
		w.awaitInSync()
	}
	for i := range w.producers[idempotentProducers:] {
		if a["end"] != leaveOpen {
			w.endTransaction(arguments{"producer": i, "end": a["end"]})
		}
	}
}

// unhindered reports whether the model knows of nothing that could keep a promotion from succeeding.
func (w *world) unhindered() bool {
	healthy := w.healthy()
	w.onStandby(func() { healthy = healthy && w.healthy() })
	transacts := slices.ContainsFunc(w.producers[idempotentProducers:], func(p *producer) bool { return p.txn != nil || p.asked && !p.ready })
	deleted := slices.ContainsFunc(w.created, func(t *topic) bool { return t.deletedAt > w.mirror.checked })
	return healthy && !transacts && !deleted && !w.mirror.paused && !w.mirror.routesCut && !slices.ContainsFunc(w.partitions(), w.hasHalted)
}

// healthy reports whether the cluster has no fault, and all its replicas are in sync.
func (w *world) healthy() bool {
	_, err := w.inSync()
	return err == nil && len(w.faulty) == 0 && (w.store == nil || w.store.healthySince(time.Now()))
}

// returnToSource waits until a promotion that has failed cannot take effect any more. Unless it has, the operator lifts its
// fences, and the producers end their transactions. It reports whether all topics follow.
func (w *world) returnToSource(fenced bool) bool {
	if w.mirror.interrupted {
		time.Sleep(abandonedJobMax)
	}
	inPhase := func(phase model.MirrorPhase) bool {
		return slices.ContainsFunc(w.created, func(t *topic) bool {
			copied := w.standbyTopic(t)
			return copied != nil && copied.Mirror != nil && copied.Mirror.Phase == phase
		})
	}
	if inPhase(model.MirrorPromoted) {
		return false
	}
	if fenced {
		w.liftStrayFences()
	}
	w.commitTransactions()
	return len(w.partitions()) > 0 && !inPhase(model.MirrorHeld)
}

// mendAll does what an operator has to do before a promotion. The topics may be promoted already.
func (w *world) mendAll() {
	w.resumeMirror(nil)
	for _, t := range w.created {
		if t.deleted {
			w.onStandby(func() { w.discard(t) })
		}
	}
	_ = w.mendHalts() // the next attempt shows whether it has helped
}

// switchSites sends the clients to the standby, whose topics must be writable by now, and heals it. Transactional producers
// start anew, since coordinators are not mirrored.
func (w *world) switchSites() {
	w.exchangeSites()
	for t := range w.image().Topics.All() {
		if t.ReadOnly() && slices.ContainsFunc(w.partitions(), func(p *partition) bool { return p.topic.id == t.ID }) {
			w.fail(kindSwitch, "%s is still %s", t.Name, t.Mirror.Phase)
		}
	}
	w.mirror.state, w.mirror.paused, w.mirror.apart, w.deleted = switched, false, true, [topicsMax]*topic{}
	for _, p := range w.producers[idempotentProducers:] {
		p.abandon()
		p.id, p.asked = unknown, false
	}
	w.repairStore(nil)
	w.heal()
	w.awaitInSync()
}

// arrive checks what clients meet that have come from the other cluster, and makes the model forget what is that cluster's own.
// complete says that the copy has all of the source's last state.
func (w *world) arrive(complete bool) {
	w.checkTopics(w.awaitInSync())
	for _, p := range w.partitions() {
		w.must("move the consumers of "+p.String(), func() error {
			return w.atAnyLeader(p, func(l leader) error {
				if l.epoch < p.epoch {
					w.report(kindRewound, "%s at node %d has leader epoch %d, and clients have seen %d", p, l.id, l.epoch, p.epoch)
				}
				v := &view{leader: l, partition: p}
				if err := w.listBounds(v); err != nil {
					return err
				}
				w.forgetProducers(v)
				if p.topic.ownHistory && v.start < p.start {
					w.allowOlderKeys(p)
					p.start, p.keptBelow = v.start, max(p.keptBelow, p.start)
				}
				return w.checkPositions(l, p)
			})
		})
		if !complete {
			p.start = min(p.start, p.safe.start)
		}
		p.forgetCopy()
		for _, e := range p.entries() {
			e.epoch, e.batch.offDisk = unknown, true
		}
		p.lastLeader, p.epoch, p.checked, p.erased, p.gapped = nil, 0, 0, 0, false
		p.floor = int32(w.image().Topics.ByID(p.topic.id).MirroredOf(model.Partition(p.number)).Floor)
		clear(p.epochEnds)
	}
	for _, t := range w.created {
		t.copied, t.covered = false, false
		if !t.deleted {
			w.arriveSettings(t, complete && !t.ownHistory)
		}
		t.ownHistory = false
	}
	for _, g := range w.groups {
		g.moved, g.movedIn = false, nil
	}
	w.calm = false
}

// forgetProducers marks the batches whose retries a promoted log need not recognize: those that the source may have deleted or
// compacted before they were copied, and those with an id that this cluster has given out before it had a mirror. Every cluster
// begins with the same ids, so it cannot tell that producer from one of the source's.
func (w *world) forgetProducers(v *view) {
	p, startedOver := v.partition, false // a copy that skips a gap also forgets the batches before it
	for _, b := range slices.Backward(p.batches) {
		first := b.entries[0]
		missed := !first.copied && first.offset < max(v.start, p.start)
		if b.producer != nil {
			owner := w.mirror.owners[int64(b.producer.ID)]
			b.forgotten = b.forgotten || missed || startedOver && first.offset < v.start || owner.site == w.site && owner.early
		}
		startedOver = startedOver || missed && first.offset < v.start
	}
}

// arriveSettings checks that a topic has its last settings, unless the mirror may have missed them. Those for tiering are each
// cluster's own, so the next check sends them again.
func (w *world) arriveSettings(t *topic, complete bool) {
	last, err := t.settings[len(t.settings)-1], w.unequalSetting(t)
	if err != nil && !t.changePending() && (complete || last.copied) {
		w.report(kindSwitch, "%v", err)
	}
	last.unknown = last.unknown || err != nil || t.tiered
	last.copied = false
}

// mayBeShared reports whether this cluster has given a producer id before its first mirror.
func (w *world) mayBeShared(id model.ProducerID) bool {
	return id < w.image().Mirrors.Producers().Earlier
}

// allowOlderKeys lets the records that a copy has kept below its source's start outlive later tombstones, if the account has said so.
func (w *world) allowOlderKeys(p *partition) {
	told := w.audit != nil && slices.ContainsFunc(w.audit.told, func(e loss.Entry) bool {
		return e.Name == p.String() && (strings.Contains(e.Reason, "may have missed the deletion of keys") || // a promotion's words
			strings.Contains(e.Reason, "may have keys that the source has deleted")) // a failover's
	})
	deleted := map[string]bool{}
	for _, e := range slices.Backward(p.entries()) { // a tombstone takes its key's earlier values along
		deleted[e.key] = deleted[e.key] || e.tombstone
		e.missed = e.missed || told && deleted[e.key] && e.offset >= p.start
	}
}
