package modeltest

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// haltOf returns why a partition of a mirror has halted, or "". t may be nil.
func haltOf(t *meta.Topic, p *partition) string {
	if t == nil || t.Mirror == nil || int(p.number) >= len(t.Partitions) {
		return ""
	}
	return t.MirroredOf(model.Partition(p.number)).Halt
}

func (w *world) hasHalted(p *partition) bool { return haltOf(w.standbyTopic(p.topic), p) != "" }

// halted returns an error unless the copy of a partition has halted.
func (w *world) halted(p *partition) error {
	if !w.hasHalted(p) {
		return fmt.Errorf("the source has lost records of %s, and the mirror has not halted", p)
	}
	return nil
}

// mendHalts resumes the mirror if partitions have halted, and then returns an error, so that the caller checks again. The
// operator allows only what the model has a cause for, so a halt that asks for more stays.
func (w *world) mendHalts() error {
	var resume mirrorjob.Resume
	halted := slices.DeleteFunc(w.partitions(), func(p *partition) bool { return !w.hasHalted(p) })
	if len(halted) == 0 {
		return nil
	}
	reason := haltOf(w.standbyTopic(halted[0].topic), halted[0])
	for _, p := range halted {
		allowed, err := w.remedyFor(p)
		if err != nil {
			return err
		}
		resume.SkipGaps = resume.SkipGaps || allowed.SkipGaps
		resume.Truncate = resume.Truncate || allowed.Truncate
		resume.Recopy = resume.Recopy || allowed.Recopy
		p.topic.covered, p.gapped = false, p.gapped || allowed.SkipGaps
		p.forgetCopy()
		w.excuse(p.topic.name)
	}
	w.count(mirrorHalts)
	if w.runResume(resume) != nil && (resume.Truncate || resume.Recopy) {
		for _, p := range halted {
			if w.hasHalted(p) && w.cannotGoBack(p) {
				w.onStandby(func() { w.discard(p.topic) })
			}
		}
	}
	return fmt.Errorf("%s has halted: %s", halted[0], reason)
}

// cannotGoBack reports whether a copy has deleted records beyond the source's end, or has records in the object store. The
// operator then has to delete its topic, which is copied anew.
func (w *world) cannotGoBack(p *partition) bool {
	source, copied, err := w.readBoth(p)
	return err == nil && (copied.start > source.end || w.standbyTopic(p.topic).RemoteOf(model.Partition(p.number)).Exists())
}

// remedyFor returns what the operator allows for a halted partition. The run fails unless the halt has one of these causes:
//
//   - The source's log starts after the copy's end. The gap is skipped.
//   - The source has lost records. They are truncated, or all is copied anew if compaction, tiering or the copy's start is in the way.
//   - The source may have compacted a tombstone or a marker away that the copy lacks. All is copied anew.
//   - The topic was deleted for a while.
func (w *world) remedyFor(p *partition) (mirrorjob.Resume, error) {
	source, copied, err := w.readBoth(p)
	if err != nil {
		return mirrorjob.Resume{}, err
	}
	standby := w.standbyTopic(p.topic)
	w.tracef("    %s has halted: %s", p, haltOf(standby, p))
	uncuttable := p.compacted() || standby.RemoteOf(model.Partition(p.number)).Exists() || copied.start > 0
	allowed := mirrorjob.Resume{
		SkipGaps: source.start > copied.end, Truncate: p.truncated, Recopy: p.truncated && uncuttable || w.mayMissDeletions(p),
	}
	if allowed.SkipGaps && p.topic.ownHistory { // the copy keeps its start, so it will lack records above that
		p.keptBelow = max(p.keptBelow, source.start)
	}
	if !allowed.SkipGaps && !allowed.Truncate && !allowed.Recopy && p.topic.deletedAt < w.mirror.checked {
		w.fail(kindMirror, "%s has halted at %d, and the source has %d to %d: %s", p, copied.end, source.start, source.end, haltOf(standby, p))
	}
	if e := w.revivedIn(p, source, copied); e != nil {
		w.count(mirrorMissesTombstone)
		w.checkNotEqual(p, fmt.Sprintf("the copy has %s, whose key is deleted", e), func() bool { // an earlier resume may be at work
			source, copied, err := w.readBoth(p)
			return err == nil && w.revivedIn(p, source, copied) != nil
		})
	}
	return allowed, nil
}

// mayHaveBeenApart reports whether anything may have kept the mirror from copying since its last check.
func (w *world) mayHaveBeenApart() bool { return w.mirror.apart || !w.calm || !w.mirror.standby.calm }

// mayMissDeletions reports whether the clusters may have been apart for longer than a compacted topic's delete.retention.ms
// since the mirror's last check.
func (w *world) mayMissDeletions(p *partition) bool {
	return w.mayHaveBeenApart() && slices.ContainsFunc(p.topic.settings, func(s *settings) bool {
		return s.compacts() && time.Since(w.mirror.checkedAt) >= s.args.duration("delete-retention-ms")
	})
}

// revivedIn returns a plain record that is its key's last in the copy, while the source has no record of that key, or nil.
func (w *world) revivedIn(p *partition, source, copied rawLog) *entry {
	last := map[string]*entry{}
	for _, e := range w.recordsOf(p, copied) {
		last[e.key] = e
	}
	for _, e := range w.recordsOf(p, source) {
		delete(last, e.key)
	}
	for _, e := range last {
		if !e.tombstone && e.batch.txn == nil && e.offset >= source.start && !p.expires() {
			return e
		}
	}
	return nil
}

// forgetCopy makes the model forget which of a partition's records the mirror has had.
func (p *partition) forgetCopy() {
	p.copiedLog, p.safe = rawLog{}, rawLog{}
	for _, e := range p.entries() {
		e.copied = false
	}
}

// mayHaveGap reports whether the mirror may have skipped records. It needs no permission for that while the copy is empty.
func (p *partition) mayHaveGap() bool {
	return p.gapped || p.copiedLog.start == p.copiedLog.end && (p.start > 0 || p.deleteBelow > 0 || p.expires())
}

// certainGaps returns the partitions of which the source has deleted records that the mirror cannot have copied. A mirror
// may pass a gap that retention has left.
func (w *world) certainGaps() (gaps []*partition) {
	if !w.mirror.linkCut {
		return nil
	}
	w.network.Reset(betweenSites)
	for _, p := range w.partitions() {
		w.onStandby(func() {
			if !p.topic.copied || p.expires() || p.topic.ownHistory || !w.try(func() error { return w.allCommitted(newPartition(p.topic, p.number)) }) {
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
		if t.copied && !w.recreated(t) {
			w.fail(kindMirror, "the mirror has deleted %s along with its source", t.name)
		}
		return
	}
	for _, p := range t.partitions[:min(len(t.partitions), len(w.standbyTopic(t).Partitions))] {
		w.expect(kindMirror, func() error {
			if w.recreated(t) && w.standbyTopic(t) == nil {
				return nil
			}
			return w.halted(p)
		})
	}
	w.onStandby(func() { w.discard(t) })
}

// recreated reports whether a topic has had a successor of its name, for which a mirror deletes its copy.
func (w *world) recreated(t *topic) bool {
	return slices.ContainsFunc(w.created[slices.Index(w.created, t)+1:], func(later *topic) bool { return later.name == t.name })
}

// mirroredGrace is delete.topic.grace.ms in runs with a mirror. Until a deleted copy is purged, the mirror cannot copy a
// topic with the same id anew.
const mirroredGrace = 2 * time.Second

// discard deletes a topic from a healthy cluster, and waits until it is purged.
func (w *world) discard(t *topic) {
	w.excuse(t.name)
	w.must("delete the copy of "+t.name, func() error {
		if w.image().Topics.ByID(t.id) == nil {
			return nil
		}
		return w.deleteByID(t.id)
	})
	w.within(2*mirroredGrace, func() bool { return !w.image().Holds(t.id) })
	t.copied, t.covered = false, false
	for _, p := range t.partitions {
		p.forgetCopy()
	}
	for _, g := range w.groups {
		if g.hasMoved(t) {
			g.topicDeleted(t, true)
		}
	}
}
