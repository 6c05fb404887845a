package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// checkMirror waits until the mirror equals its source, and compares each of its replicas with the model. The source must be
// stable.
func (w *world) checkMirror() {
	w.catchUp()
	w.onStandby(func() {
		w.leadInTurn(placements(w.awaitInSync()), func(led []*partition) {
			for _, p := range led {
				w.checkCopyAtLeader(p)
			}
		})
		for _, p := range w.partitions() {
			w.checkCopy(p)
		}
	})
	w.checkMirroredOffsets()
}

// catchUp repairs the standby and the link, and waits until the mirror has all that the source has. It does what an
// operator has to do for a partition that has halted.
func (w *world) catchUp() {
	w.healStandby()
	gaps := w.certainGaps()
	w.repairLink(nil)
	if w.mirror.paused {
		w.must("resume the mirror", func() error { return w.runResume(mirrorjob.Resume{}) })
	}
	for _, t := range w.created {
		if t.deleted {
			w.removeDeleted(t)
		}
	}
	for _, p := range w.partitions() {
		if slices.Contains(gaps, p) {
			w.expect(kindMirror, func() error { return w.halted(p) })
		}
	}
	resumed := map[*partition]bool{}
	w.expect(kindMirror, func() (err error) {
		for _, p := range w.partitions() {
			if w.halted(p) == nil {
				return w.mendHalt(p, resumed)
			}
			err = errors.Join(err, w.compare(p))
		}
		return err
	})
	for _, p := range w.partitions() {
		p.topic.copied, p.truncated = true, false
	}
	w.learnCopied()
	w.awaitMirroredSchemas()
}

// learnCopied notes the records that the mirror serves now.
func (w *world) learnCopied() {
	w.onStandby(func() {
		for _, p := range w.partitions() {
			l, _ := w.readLog(p) // after an error, the unread records are simply not marked
			for _, b := range l.batches {
				w.eachRecord("the copy of "+p.String(), b, func(r record.Record) {
					if e := p.at[int64(r.Offset)]; e != nil {
						e.copied = true
					}
				})
			}
		}
	})
}

// expect waits up to healthyTimeout until holds returns nil. Otherwise the run ends with a failure of the given kind.
func (w *world) expect(kind Kind, holds func() error) {
	var err error
	if !w.within(healthyTimeout, func() bool { err = holds(); return err == nil }) {
		w.traceStatus()
		w.fail(kind, "after %s: %v", healthyTimeout, err)
	}
}

// standbyTopic returns a topic as the standby's metadata has it, or nil.
func (w *world) standbyTopic(t *topic) (found *meta.Topic) {
	w.onStandby(func() { found = w.image().Topics.ByID(t.id) })
	return found
}

// haltOf returns why a partition of a mirror has halted, or "". t may be nil.
func haltOf(t *meta.Topic, p *partition) string {
	if t == nil || t.Mirror == nil || int(p.number) >= len(t.Partitions) {
		return ""
	}
	return t.MirroredOf(model.Partition(p.number)).Halt
}

// halted returns an error unless the copy of a partition has halted.
func (w *world) halted(p *partition) error {
	if haltOf(w.standbyTopic(p.topic), p) == "" {
		return fmt.Errorf("the source has lost records of %s, and the mirror has not halted", p)
	}
	return nil
}

// certainGaps returns the partitions of which the source has deleted records that the mirror cannot have copied.
func (w *world) certainGaps() (gaps []*partition) {
	if !w.mirror.linkCut {
		return nil
	}
	w.network.Reset(betweenSites)
	for _, p := range w.partitions() {
		w.onStandby(func() {
			if !p.topic.copied || !w.try(func() error { return w.allCommitted(newPartition(p.topic, p.number)) }) {
				return
			}
			if l, err := w.readLog(p); err == nil && l.start < l.end && l.end < p.start {
				gaps = append(gaps, p)
			}
		})
	}
	return gaps
}

// removeDeleted checks that the mirror keeps and halts a topic that the source has deleted, and then deletes it there too.
func (w *world) removeDeleted(t *topic) {
	if w.standbyTopic(t) == nil {
		if t.copied {
			w.fail(kindMirror, "the mirror has deleted %s along with its source", t.name)
		}
		return
	}
	for _, p := range t.partitions[:min(len(t.partitions), len(w.standbyTopic(t).Partitions))] {
		w.expect(kindMirror, func() error { return w.halted(p) })
	}
	w.onStandby(func() { w.discard(t) })
}

// mirroredGrace is delete.topic.grace.ms in runs with a mirror. Until a deleted copy is purged, the mirror cannot copy a
// topic with the same id anew.
const mirroredGrace = 2 * time.Second

// discard deletes a topic from a healthy cluster, and waits until it is purged.
func (w *world) discard(t *topic) {
	w.must("delete the copy of "+t.name, func() error {
		if w.image().Topics.ByID(t.id) == nil {
			return nil
		}
		return w.deleteByID(t.id)
	})
	w.within(2*mirroredGrace, func() bool { return !w.image().Holds(t.id) })
	t.copied = false
	for _, p := range t.partitions {
		for _, e := range p.entries() {
			e.copied = false
		}
	}
	for _, g := range w.groups {
		if g.moved {
			g.topicDeleted(t)
		}
	}
}

// mendHalt takes one step to repair a halted partition, and always returns an error, so that the caller checks again.
//
// The run fails unless the halt has a cause: the source's log starts after the copy's end (a gap), the copy may need a
// truncation that compaction, tiering or a raised log start makes unsafe, or the topic was deleted. The first step resumes
// the mirror and skips gaps. If the partition halts again without a gap, the standby's topic is deleted, to be copied anew.
func (w *world) mendHalt(p *partition, resumed map[*partition]bool) error {
	reason := haltOf(w.standbyTopic(p.topic), p)
	source, copied, err := w.readBoth(p)
	if err != nil {
		return err
	}
	w.tracef("    %s has halted: %s", p, reason)
	tiered := w.standbyTopic(p.topic).RemoteOf(model.Partition(p.number)).Exists()
	unsafeCut := p.truncated && (p.compacted() || tiered || copied.start > 0)
	switch gap := source.start > copied.end; {
	case !gap && !unsafeCut && !p.topic.wasDeleted:
		w.fail(kindMirror, "%s has halted at %d, and the source has %d to %d: %s", p, copied.end, source.start, source.end, reason)
	case resumed[p] && !gap:
		w.onStandby(func() { w.discard(p.topic) })
	default:
		resumed[p] = w.runResume(mirrorjob.Resume{SkipGaps: true}) == nil
	}
	w.count(mirrorHalts)
	return fmt.Errorf("%s has halted: %s", p, reason)
}

// rawLog is the batches of a log below its high watermark, as fetched and not checked against the model.
type rawLog struct {
	start, end int64
	batches    []record.Batch
}

func (w *world) readLog(p *partition) (l rawLog, _ error) {
	err := w.atAnyLeader(p, func(at leader) error {
		v := &view{leader: at, partition: p}
		if err := w.listBounds(v); err != nil {
			return err
		}
		l.start, l.end = v.start, v.end
		for from := v.start; from < v.end; {
			answer, err := w.fetch(v, from, readUncommitted)
			if err != nil {
				return err
			}
			asked := from
			for b, rest, err := record.Split(answer.RecordBatches); err == nil; b, rest, err = record.Split(rest) {
				l.batches, from = append(l.batches, b), int64(b.NextOffset())
			}
			if from <= asked {
				return fmt.Errorf("%s: a fetch from %d gets nothing, although offsets go up to %d", v, from, v.end)
			}
		}
		return nil
	})
	return l, err
}

func (w *world) readBoth(p *partition) (source, copied rawLog, err error) {
	if source, err = w.readLog(p); err == nil {
		w.onStandby(func() { copied, err = w.readLog(p) })
	}
	return source, copied, err
}

// compare returns an error while a partition's copy differs from its source. Each cluster applies retention and compaction
// itself. So the copy may start later, if the records that it lacks were removable, and the batches' CRCs are compared only
// in topics without compaction.
func (w *world) compare(p *partition) error {
	source, copied, err := w.readBoth(p)
	if err != nil {
		return err
	}
	if copied.end != source.end || copied.start < source.start {
		return fmt.Errorf("%s has %d to %d, and its copy %d to %d", p, source.start, source.end, copied.start, copied.end)
	}
	for offset := source.start; offset < copied.start && !w.mirror.reversed; offset++ { // whatever the source does with its own store
		if e := p.at[offset]; e != nil && e.committed() && !p.expendable(e, source.end) && !p.compactable(e, source.end) {
			return fmt.Errorf("the copy of %s starts at %d, and the source keeps %s", p, copied.start, e)
		}
	}
	for _, b := range copied.batches {
		i := slices.IndexFunc(source.batches, func(other record.Batch) bool { return other.BaseOffset() == b.BaseOffset() })
		if !p.compacted() && (i < 0 || source.batches[i].CRC() != b.CRC()) {
			return fmt.Errorf("%s and its copy differ in the batch at %d", p, b.BaseOffset())
		}
		w.eachRecord("the copy of "+p.String(), b, func(r record.Record) {
			if len(r.Headers) == 1 && w.records[string(r.Headers[0].Value)].batch.refused {
				err = fmt.Errorf("the copy of %s has %s at %d, which the source has not", p, r.Headers[0].Value, r.Offset)
			}
		})
	}
	return err
}

// checkCopyAtLeader compares what the mirror's leader serves with the model.
func (w *world) checkCopyAtLeader(p *partition) {
	w.must("read the copy of "+p.String(), func() error {
		return w.atAnyLeader(p, func(l leader) error {
			v := &view{leader: l, partition: p, mirrored: true}
			if err := w.listBounds(v); err != nil {
				return err
			}
			w.tracef("    %s, epoch %d: start %d, stable %d, end %d", v, l.epoch, v.start, v.stable, v.end)
			if err := w.fetchAll(v); err != nil {
				return err
			}
			w.checkStart(l, p, v.start, v.end)
			w.checkRecords(v)
			w.checkReadOnly(l, p)
			return errors.Join(w.checkPositions(l, p), w.checkLocalStart(v))
		})
	})
}
