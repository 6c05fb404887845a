package partition

import (
	"fmt"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// A mirror gives a topic the id that it has at the source, so the same id can come back after a purge. A node that has missed
// the deletion and the purge still has the earlier logs, with the same leader epochs, and would take their records for the
// source's. So the directory of a mirrored log has its topic's incarnation (meta.Image.IncarnationOf).
//
// Invariant: a log is given up only on evidence that it is older than its topic. A missing incarnation, here or in the
// metadata, is none.

// isEarlier reports whether an assigned replica's log and normal epoch are older than its topic. The log may be open, if the node
// was cut off and has got a snapshot.
func (r *reconciler) isEarlier(s *subject) (bool, error) {
	to := s.to
	switch {
	case to.justMirrored:
		return true, nil
	case to.incarnation == 0:
		return false, nil
	case s.partition != nil:
		return s.partition.incarnation < to.incarnation, nil
	case s.facts.Log != lifecycle.Closed:
		return false, nil
	}
	incarnation, known, err := storage.ReadIncarnation(r.options.FS, s.at.dir(to.name))
	if err != nil {
		return false, fmt.Errorf("the log may belong to an earlier copy of the topic: %w", err)
	}
	if known {
		return incarnation < to.incarnation, nil
	}
	// The topic may have begun in this cluster, and come back from another. No topic that a mirror creates has so low an epoch.
	return to.mirror != nil && s.facts.HasEpoch && r.normalEpochs.of(s.id) < controller.EpochJump, nil
}

// isKeptEarlier reports whether an assigned replica's soft-deleted log is older than its topic.
func (r *reconciler) isKeptEarlier(s *subject) bool {
	if s.to.incarnation == 0 {
		return false
	}
	incarnation, known, _ := storage.ReadIncarnation(r.options.FS, s.kept.at.Disk.SoftDeletedDir(s.kept.SoftDeletedLog))
	return known && incarnation < s.to.incarnation || s.to.undeleted == 0
}

// markIncarnation writes the incarnation to a directory of a mirrored log that is in use. A failure, as on a full disk, does not
// keep the log from being used; the next start tries again.
func (m Mirror) markIncarnation(dir string) {
	p := m.p
	marked, known, err := storage.ReadIncarnation(p.set.options.FS, dir)
	if err == nil && (!known || marked < p.incarnation) {
		err = storage.WriteIncarnation(p.set.options.FS, dir, p.incarnation)
	}
	if err != nil {
		p.set.logger.Warn("A mirrored log cannot be told from a later copy of its topic", "partition", p.name, "error", err)
	}
}
