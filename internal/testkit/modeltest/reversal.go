package modeltest

import (
	"errors"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
)

// reverse makes the former source a mirror. The operator first deletes the topics there that have no counterpart, and waits until
// they are purged. The command may refuse only for a log that starts too late, whose topic the operator then deletes too.
func (w *world) reverse(arguments) bool {
	if w.mirror.state != switched {
		return false
	}
	w.healStandby()
	w.repairLink(nil)
	w.commitTransactions()
	if w.mirror.replaced {
		return w.mirrorAnew()
	}
	w.onStandby(w.uncordon)
	w.onStandby(w.abortLeftTransactions)
	for _, t := range w.created {
		if old := w.standbyTopic(t); old == nil || t.deleted || len(old.Partitions) > len(t.partitions) {
			w.onStandby(func() { w.discard(t) })
		}
	}
	if len(w.partitions()) == 0 {
		return false
	}
	w.onStandby(w.emptyRegistry)
	uncuttable := slices.DeleteFunc(w.partitions(), func(p *partition) bool { return !w.mayRefuseCut(p) })
	w.mirror.interrupted = false
	audit := w.beginAudit(change{name: "a reversal", from: w.site, other: w.mirror.standby})
	err := w.runReverse()
	if err != nil && w.mirror.interrupted {
		w.healStandby()
		w.stabilize()
		err = w.runReverse()
	}
	if err != nil {
		if !w.discardUncuttable(uncuttable) {
			w.fail(kindSwitch, "a reversal fails without an obstacle: %v", err)
		}
		w.must("reverse the mirror", func() error {
			err := w.runReverse()
			if _, refused := errors.AsType[*reverse.UncuttableError](err); refused {
				w.discardUncuttable(nil)
			}
			return err
		})
	}
	w.mirror.state, w.mirror.reversed = following, true
	for _, p := range w.partitions() {
		p.truncated, p.diverged, p.topic.fenced = false, false, false
		w.onStandby(func() { p.topic.ownHistory = w.image().Mirrors.ByName(mirrorName).OwnRetention(p.topic.name) })
	}
	w.catchUp()
	w.checkNoFence()
	w.checkNoLeftOffsets()
	w.finishAudit(audit)
	return true
}

// discardUncuttable deletes the topics at the former source that it may be unable to cut back, and reports whether there are any.
// It looks beyond the known partitions, since that cluster's retention goes on meanwhile.
func (w *world) discardUncuttable(known []*partition) bool {
	found := slices.DeleteFunc(w.partitions(), func(p *partition) bool { return !slices.Contains(known, p) && !w.mayRefuseCut(p) })
	for _, p := range found {
		w.onStandby(func() { w.discard(p.topic) })
	}
	return len(found) > 0
}

// mayRefuseCut reports whether the former source has deleted records beyond the common point. Its log's start cannot go back.
func (w *world) mayRefuseCut(p *partition) bool {
	t, number := w.standbyTopic(p.topic), model.Partition(p.number)
	if t == nil || int(number) >= len(t.Partitions) {
		return false
	}
	var old rawLog
	w.onStandby(func() { old = w.mustReadLog(p) })
	common := int64(w.image().Topics.ByID(p.topic.id).MirroredOf(number).End)
	if p.diverged {
		common = 0
	}
	return old.start > common
}

// copiedAnew reports whether the operator has accepted that a record's log, which cannot be cut back, is saved and copied anew.
func (c comparison) copiedAnew(r *heldRecord) bool {
	return c.namesRecord(slices.DeleteFunc(c.told.Exceptions(), func(e loss.Entry) bool { return !strings.Contains(e.Reason, "copied anew") }), r)
}

// mirrorAnew makes a cluster that has replaced the source a mirror. It has nothing to reverse.
func (w *world) mirrorAnew() bool {
	w.onStandby(func() {
		w.must("delete the mirror", func() error {
			_, err := w.command(mirrorjob.Request{Delete: &mirrorjob.Delete{}})
			if err == nil {
				return nil
			}
			w.healStandby() // nodes that are starting have no metadata to look at
			if !w.standbyHasMirror() {
				return nil
			}
			return err
		})
	})
	w.mirror.state, w.mirror.replaced = notCreated, false
	return w.createMirror(arguments{"interval-ms": 1000})
}

func (w *world) standbyHasMirror() (has bool) {
	w.onStandby(func() { has = w.image().Mirrors.ByName(mirrorName) != nil })
	return has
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
