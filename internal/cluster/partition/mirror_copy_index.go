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
	case to.justCreated && to.Mirror != nil: // so any log with its id is an earlier copy's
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
	return to.Mirror != nil && s.facts.HasEpoch && r.normalEpochs.of(s.id) < controller.EpochJump, nil
}

// isKeptEarlier reports whether an assigned replica's soft-deleted log is older than its topic.
func (r *reconciler) isKeptEarlier(s *subject) bool {
	if s.to.copyIndex == 0 {
		return false
	}
	copyIndex, known, _ := storage.ReadCopyIndex(r.options.FS, s.kept.at.Disk.SoftDeletedDir(s.kept.SoftDeletedLog))
	return known && copyIndex < s.to.copyIndex || s.to.undeleted == 0
}

// labelMirroredLog labels a log's directory when the partition gets its first state as a mirrored one.
func labelMirroredLog(p *Partition, to *transition) error {
	if to.prev.Mirror == nil && to.Mirror != nil {
		mirrored{name: p.name, copyIndex: p.copyIndex}.label(&p.set.options, p.path())
	}
	return nil
}

// label writes the copy index to a directory. A failure, as on a full disk, does not keep the log from being used; the next start
// tries again.
func (m mirrored) label(o *Options, dir string) {
	marked, known, err := storage.ReadCopyIndex(o.FS, dir)
	if err == nil && (!known || marked < m.copyIndex) {
		err = storage.WriteCopyIndex(o.FS, dir, m.copyIndex)
	}
	if err != nil {
		o.Logger.Warn("A mirrored log cannot be told from a later copy of its topic", "partition", m.name, "error", err)
	}
}
