package partition

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The logs of soft-deleted topics follow the metadata image (ADR 28): they stay on disk while the image lists the
// topic as soft-deleted, are restored when it is undeleted, and are removed only when it is purged. At startup the
// directories are compared with the image, so a node need not have seen the steps in between.

// errReplicaMissing keeps a replica whose log is gone offline, and so out of elections, which it could win with an empty
// log.
var errReplicaMissing = errors.New("the topic was undeleted, but this node's replica is gone; " +
	"it is copied again if the other replicas can elect a leader, and otherwise the topic has to be deleted")

// softDeletedLog is a soft-deleted log and its log directory.
type softDeletedLog struct {
	storage.SoftDeletedLog
	at *directory
}

func (s *Set) addSoftDeleted(d *directory, k storage.SoftDeletedLog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.softDeleted[k.Topic] == nil {
		s.softDeleted[k.Topic] = make(map[model.Partition]softDeletedLog)
	}
	s.softDeleted[k.Topic][k.Partition] = softDeletedLog{k, d}
	d.softDeletedBytes += k.Bytes
}

func (s *Set) dropSoftDeleted(d *directory, k storage.SoftDeletedLog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.softDeleted[k.Topic], k.Partition)
	if len(s.softDeleted[k.Topic]) == 0 {
		delete(s.softDeleted, k.Topic)
	}
	d.softDeletedBytes -= k.Bytes
}

// SoftDeletedBytes returns the size of the soft-deleted logs in the log directory with that Name.
func (s *Set) SoftDeletedBytes(dir string) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, d := range s.directories {
		if d.Name == dir {
			return d.softDeletedBytes
		}
	}
	return 0
}

// OldestSoftDeletedOnFullDisk returns the oldest soft-deleted topic that has logs on a disk that is low on space, or nil. It first
// removes the files that wait for file.delete.delay.ms, which may free enough.
func (s *Set) OldestSoftDeletedOnFullDisk(image *meta.Image) *meta.SoftDeletedTopic {
	short := slices.DeleteFunc(slices.Clone(s.directories), func(d *directory) bool { return !d.Disk.LowOnSpace() })
	for _, d := range short { // all of them before checking again: directories may share a volume
		d.Disk.RemoveDeleted()
	}
	if short = slices.DeleteFunc(short, func(d *directory) bool { return !d.Disk.LowOnSpace() }); len(short) == 0 {
		return nil
	}
	topics := image.SoftDeleted.Sorted()
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, topic := range topics {
		for _, k := range s.softDeleted[topic.ID] {
			if slices.Contains(short, k.at) {
				return topic
			}
		}
	}
	return nil
}

// softDelete soft-deletes the partitions of topics, which frees their names. Their normal epochs stay.
func (s *Set) softDelete(topics []*meta.SoftDeletedTopic) {
	in := make(map[*directory]map[model.TopicPartition]model.TopicID)
	for _, topic := range topics {
		for _, number := range partitionNumbers(&topic.Topic) {
			name := model.TopicPartition{Topic: topic.Name, Partition: number}
			var d *directory
			if p := s.Find(topic.ID, number); p != nil {
				s.detach(name)
				p.moving.Lock()
				defer p.moving.Unlock()
				d = p.dir.Load()
			} else if d = s.directoryOf(name, topic.ID); d == nil {
				continue
			}
			if in[d] == nil {
				in[d] = make(map[model.TopicPartition]model.TopicID)
			}
			in[d][name] = topic.ID
		}
	}
	for d, logs := range in {
		deleted, err := d.Disk.SoftDelete(logs)
		if err != nil {
			continue // the disk is fenced, which stops the node
		}
		for _, k := range deleted {
			s.addSoftDeleted(d, k)
		}
		for name := range logs { // last, for hasSoftDeleted
			s.removeLocation(name, d)
		}
	}
}

// missingSoftDeleted returns the soft-deleted partitions whose only replica should be on this node, and is gone.
func (s *Set) missingSoftDeleted() (missing []controller.LostReplica) {
	for _, t := range s.image.Load().SoftDeleted.Sorted() {
		for _, number := range partitionNumbers(&t.Topic) {
			p, name := &t.Partitions[number], model.TopicPartition{Topic: t.Name, Partition: number}
			if p.ReplicaCount() == 1 && p.Trusts(s.node) && !s.hasSoftDeleted(name, t.ID) {
				missing = append(missing, controller.LostReplica{Topic: t.ID, Partition: number})
			}
		}
	}
	return missing
}

// hasSoftDeleted reports whether a soft-deleted partition has its log here. Apply may be renaming it.
func (s *Set) hasSoftDeleted(name model.TopicPartition, topic model.TopicID) bool {
	for _, d := range s.locationsOf(name) {
		if id, err := storage.ReadTopicID(s.options.FS, d.dir(name)); err != nil || id == topic {
			return true
		}
	}
	s.mu.RLock()
	k, ok := s.softDeleted[topic][name.Partition]
	s.mu.RUnlock()
	return ok && k.at.Disk.Intact(k.SoftDeletedLog)
}

func (s *Set) locationsOf(name model.TopicPartition) []*directory {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.locations[name]
}

// directoryOf returns the directory that has a topic's partition under its name, or nil.
func (s *Set) directoryOf(name model.TopicPartition, topic model.TopicID) *directory {
	for _, d := range s.locationsOf(name) {
		if id, err := storage.ReadTopicID(s.options.FS, d.dir(name)); err == nil && id == topic {
			return d
		}
	}
	return nil
}

// purgeSoftDeleted removes the soft-deleted logs that can no longer be undeleted on this node.
func (s *Set) purgeSoftDeleted(image *meta.Image) {
	in := make(map[*directory][]storage.SoftDeletedLog)
	for id, logs := range s.softDeleted {
		if image.SoftDeleted.ByID(id) != nil {
			continue
		}
		topic := image.Topics.ByID(id)
		for number, k := range logs {
			if topic == nil || int(number) >= len(topic.Partitions) || !slices.Contains(topic.Partitions[number].Replicas, s.node) ||
				s.isEarlierCopy(k, image, topic) {
				in[k.at] = append(in[k.at], k.SoftDeletedLog)
			}
		}
	}
	for d, logs := range in {
		if d.Disk.Purge(logs) != nil {
			continue // the disk is fenced, which stops the node
		}
		for _, k := range logs {
			s.dropSoftDeleted(d, k)
			topic := image.Topics.ByID(k.Topic)
			if topic == nil || s.directoryOf(model.TopicPartition{Topic: topic.Name, Partition: k.Partition}, k.Topic) == nil {
				s.normalEpochs.drop(partitionID{k.Topic, k.Partition}) // otherwise it is the epoch of a mirror's new copy
			}
		}
	}
}

// undelete restores the soft-deleted logs of undeleted partitions. Partitions whose log cannot be restored are taken
// offline and left out of the result.
func (s *Set) undelete(placements []placement) []placement {
	in := make(map[*directory]map[model.TopicPartition]storage.SoftDeletedLog)
	failed := make(map[model.TopicPartition]error)
	taken := make(map[string]bool) // the paths that this call gives out, in lower case
	for i := range placements {
		to := &placements[i]
		if to.undeleted == 0 || s.Get(to.name) != nil || s.directoryOf(to.name, to.topic) != nil {
			continue
		}
		k, ok := s.softDeleted[to.topic][to.name.Partition]
		if !ok || !k.at.Disk.Intact(k.SoftDeletedLog) {
			failed[to.name] = s.handleMissingLog(to, k)
			continue
		}
		failed[to.name] = s.setOtherTopicsAside(to.name)
		if failed[to.name] == nil {
			failed[to.name] = k.at.Disk.CheckNameFree(to.name)
		}
		path := strings.ToLower(filepath.Join(k.at.Path, to.name.String()))
		if failed[to.name] == nil && taken[path] && s.ignoresCase.Load() {
			failed[to.name] = fmt.Errorf("%w by a topic whose name differs only in case; delete one of the two", storage.ErrNameTaken)
		}
		if failed[to.name] == nil {
			taken[path] = true
			if in[k.at] == nil {
				in[k.at] = make(map[model.TopicPartition]storage.SoftDeletedLog)
			}
			in[k.at][to.name] = k.SoftDeletedLog
		}
	}
	for d, logs := range in {
		err := d.Disk.Undelete(logs)
		for name, k := range logs {
			failed[name] = err
			if err == nil {
				s.dropSoftDeleted(d, k)
				s.mu.Lock()
				s.addLocationLocked(name, d)
				s.mu.Unlock()
			}
		}
	}
	return slices.DeleteFunc(placements, func(to placement) bool {
		if failed[to.name] != nil {
			s.setOffline(to.name, failed[to.name])
		}
		return failed[to.name] != nil
	})
}

// handleMissingLog handles an undeleted replica whose log is missing. It lets the replica start empty, unless an election
// would rely on it. A replica without a normal epoch has never acknowledged anything. remains is what is left of the
// log, or zero.
func (s *Set) handleMissingLog(to *placement, remains softDeletedLog) error {
	if remains.at == nil && to.next.ReplicaCount() == 1 && to.remote.Exists() {
		return nil // it is refilled like any only replica whose directory is missing; see checkPresent
	}
	counts := to.next.Trusts(s.node)
	if counts && s.justUndeleted(to) && s.normalEpochs.of(to.id()) != model.NoLeaderEpoch {
		s.noteLoss(to.name, loss{kind: incomplete, topic: to.topic, cause: errReplicaMissing})
		return errReplicaMissing
	}
	if remains.at == nil {
		return nil
	}
	s.dropSoftDeleted(remains.at, remains.SoftDeletedLog)
	return remains.at.Disk.Purge([]storage.SoftDeletedLog{remains.SoftDeletedLog})
}

// justUndeleted reports whether a replica has not been in use since its topic was undeleted.
func (s *Set) justUndeleted(to *placement) bool {
	return to.undeleted > 0 && s.normalEpochs.of(to.id()) < to.undeleted
}

// setOtherTopicsAside sets aside the directories that other topics have left under a partition's name.
func (s *Set) setOtherTopicsAside(name model.TopicPartition) error {
	for _, d := range s.locationsOf(name) {
		if err := s.setAside(d.dir(name), "it belongs to another topic of that name"); err != nil {
			return err
		}
		s.removeLocation(name, d)
	}
	return nil
}
