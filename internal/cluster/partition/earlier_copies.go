package partition

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A mirror gives a topic the id that it has at the source, so the same id can come back after a purge. A node that has missed
// the deletion and the purge still has the earlier logs, with the same leader epochs, and would take their records for the
// source's. So the directory of a mirrored log has its topic's incarnation (meta.Image.IncarnationOf).
//
// Invariant: a log is given up only on evidence that it is older than its topic. A missing incarnation, here or in the
// metadata, is none.

// setEarlierCopiesAside sets logs aside that have the id of a topic which a mirror has just created, whatever their incarnation.
// At the start every topic counts as created, so it must not run then.
func (s *Set) setEarlierCopiesAside(created []*meta.Topic) error {
	for _, topic := range created {
		if topic.Mirror == nil || topic.Undeleted != nil {
			continue
		}
		for _, number := range partitionNumbers(topic) {
			if err := s.setCopyAside(model.TopicPartition{Topic: topic.Name, Partition: number}, topic.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// withoutEarlierCopies sets the logs of earlier incarnations aside, so that their partitions begin empty. A partition for which
// that fails is taken offline, and left out of the result.
func (s *Set) withoutEarlierCopies(placements []placement) []placement {
	return slices.DeleteFunc(placements, func(to placement) bool {
		earlier, err := s.hasEarlierCopy(&to)
		if earlier {
			err = s.setCopyAside(to.name, to.topic)
		}
		if err != nil {
			s.setOffline(to.name, fmt.Errorf("the log may belong to an earlier copy of the topic: %w", err))
		}
		return err != nil
	})
}

// hasEarlierCopy reports whether this node has a log for a placement that is older than its topic. It may be open, if the node
// was cut off and has got a snapshot.
func (s *Set) hasEarlierCopy(to *placement) (bool, error) {
	if to.incarnation == 0 {
		return false, nil
	}
	if p := s.Find(to.topic, to.name.Partition); p != nil {
		return p.incarnation < to.incarnation, nil
	}
	d := s.directoryOf(to.name, to.topic)
	if d == nil {
		return false, nil
	}
	incarnation, known, err := storage.ReadIncarnation(s.options.FS, d.dir(to.name))
	if known || err != nil {
		return known && incarnation < to.incarnation, err
	}
	// The topic may have begun in this cluster, and come back from another. No topic that a mirror creates has so low an epoch.
	normal := s.normalEpochs.of(to.id())
	return to.mirror != nil && normal != model.NoLeaderEpoch && normal < controller.EpochJump, nil
}

// isEarlierCopy reports whether a soft-deleted log is older than the topic with its id.
func (s *Set) isEarlierCopy(k softDeletedLog, image *meta.Image, topic *meta.Topic) bool {
	current := image.IncarnationOf(topic)
	if current == 0 {
		return false
	}
	incarnation, known, _ := storage.ReadIncarnation(s.options.FS, k.at.Disk.SoftDeletedDir(k.SoftDeletedLog))
	return known && incarnation < current || topic.UndeletedIn(k.Partition) == 0
}

// setCopyAside takes a partition's log out of use, if this node has one.
func (s *Set) setCopyAside(name model.TopicPartition, topic model.TopicID) error {
	if p := s.Find(topic, name.Partition); p != nil {
		s.detach(name)
		p.moving.Lock()
		defer p.moving.Unlock()
		if err := p.log().Close(); err != nil {
			return err
		}
	}
	id := partitionID{topic, name.Partition}
	hasLog := s.directoryOf(name, topic) != nil
	if !hasLog && s.normalEpochs.of(id) == model.NoLeaderEpoch {
		return nil
	}
	// First the epoch, since one without its log would count as a loss. A crash may have left one of a log that is gone.
	if err := s.normalEpochs.forget(id, s.forgetCheckpoint); err != nil || !hasLog {
		return err
	}
	return s.SetAside(name, topic, "it belongs to an earlier copy of the topic")
}

// markIncarnation writes the incarnation to a directory of a mirrored log that is in use. A failure, as on a full disk, does not
// keep the log from being used; the next start tries again.
func (p *Partition) markIncarnation(dir string) {
	marked, known, err := storage.ReadIncarnation(p.set.options.FS, dir)
	if err == nil && (!known || marked < p.incarnation) {
		err = storage.WriteIncarnation(p.set.options.FS, dir, p.incarnation)
	}
	if err != nil {
		p.set.logger.Warn("A mirrored log cannot be told from a later copy of its topic", "partition", p.name, "error", err)
	}
}
