package partition

import (
	"fmt"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// A mirror gives a topic the id that it has at the source, so the same id can come back after a purge. A node that has missed
// the deletion and the purge still has the earlier logs, with the same leader epochs, and would take their records for the
// source's. So the directory of a mirrored log has its topic's copy index (meta.Image.CopyIndexOf).
//
// Invariant: a log is given up only on evidence that it is older than its topic. A missing copy index, here or in the
// metadata, is none.

// isEarlier reports whether an assigned replica's log and normal epoch are older than its topic. The log may be open, if the node
// was cut off and has got a snapshot.
func (r *reconciler) isEarlier(s *subject) (bool, error) {
	to := s.to
	switch {
	case to.justMirrored:
		return true, nil
	case to.copyIndex == 0:
		return false, nil
	case s.partition != nil:
		return s.partition.copyIndex < to.copyIndex, nil
	case s.facts.Log != lifecycle.Closed:
		return false, nil
	}
	copyIndex, known, err := storage.ReadCopyIndex(r.options.FS, s.at.dir(to.name))
	if err != nil {
		return false, fmt.Errorf("the log may belong to an earlier copy of the topic: %w", err)
	}
	if known {
		return copyIndex < to.copyIndex, nil
	}
	// The topic may have begun in this cluster, and come back from another. No topic that a mirror creates has so low an epoch.
	return to.mirror != nil && s.facts.HasEpoch && r.normalEpochs.of(s.id) < controller.EpochJump, nil
}

// isKeptEarlier reports whether an assigned replica's soft-deleted log is older than its topic.
func (r *reconciler) isKeptEarlier(s *subject) bool {
	if s.to.copyIndex == 0 {
		return false
	}
	copyIndex, known, _ := storage.ReadCopyIndex(r.options.FS, s.kept.at.Disk.SoftDeletedDir(s.kept.SoftDeletedLog))
	return known && copyIndex < s.to.copyIndex || s.to.undeleted == 0
}

// markCopyIndex writes the copy index to a directory of a mirrored log that is in use. A failure, as on a full disk, does not
// keep the log from being used; the next start tries again.
func (m Mirror) markCopyIndex(dir string) {
	p := m.p
	marked, known, err := storage.ReadCopyIndex(p.set.options.FS, dir)
	if err == nil && (!known || marked < p.copyIndex) {
		err = storage.WriteCopyIndex(p.set.options.FS, dir, p.copyIndex)
	}
	if err != nil {
		p.set.logger.Warn("A mirrored log cannot be told from a later copy of its topic", "partition", p.name, "error", err)
	}
}
