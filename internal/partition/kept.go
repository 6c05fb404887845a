package partition

import (
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// The logs of deleted topics follow the image (ADR 28): they are kept while it keeps their topic,
// come back with it, and are removed only when it has given the topic up. A start compares the
// directories with the image, so a node need not have seen the steps in between.

// errCopyMissing keeps a replica out of elections. As an empty log it could win one.
var errCopyMissing = errors.New("the topic was undeleted, but this node's copy is gone; " +
	"it is copied again if the other replicas can elect a leader, and otherwise the topic has to be deleted")

// keptLog is a kept log and where it lies.
type keptLog struct {
	storage.Kept
	at *directory
}

func (s *Set) addKept(d *directory, k storage.Kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kept[k.Topic] == nil {
		s.kept[k.Topic] = make(map[model.Partition]keptLog)
	}
	s.kept[k.Topic][k.Partition] = keptLog{k, d}
	d.keptBytes += k.Bytes
}

func (s *Set) dropKept(d *directory, k storage.Kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.kept[k.Topic], k.Partition); len(s.kept[k.Topic]) == 0 {
		delete(s.kept, k.Topic)
	}
	d.keptBytes -= k.Bytes
}

// KeptBytes returns the size of deleted topics that are kept in the log directory of that Name.
func (s *Set) KeptBytes(dir string) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, d := range s.directories {
		if d.Name == dir {
			return d.keptBytes
		}
	}
	return 0
}

// InTheWay returns the kept topic that was deleted first of those on a disk that is short of room,
// or nil. It first removes files that cannot come back anyway, and waits for that.
func (s *Set) InTheWay(image *meta.Image) *meta.KeptTopic {
	short := slices.DeleteFunc(slices.Clone(s.directories), func(d *directory) bool { return !d.Disk.Short() })
	for _, d := range short { // all before the second look: directories may share a volume
		d.Disk.RemoveDeleted()
	}
	if short = slices.DeleteFunc(short, func(d *directory) bool { return !d.Disk.Short() }); len(short) == 0 {
		return nil
	}
	topics := image.Kept.Sorted()
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, topic := range topics {
		for _, k := range s.kept[topic.ID] {
			if slices.Contains(short, k.at) {
				return topic
			}
		}
	}
	return nil
}

// keep closes the partitions of deleted topics, and frees their names. Their normal epochs stay.
func (s *Set) keep(topics []*meta.KeptTopic) {
	in := make(map[*directory]map[model.TopicPartition]model.TopicID)
	for _, topic := range topics {
		for _, number := range partitionNumbers(&topic.Topic) {
			name := model.TopicPartition{Topic: topic.Name, Partition: number}
			var d *directory
			if p := s.Find(topic.ID, number); p != nil {
				s.detach(name)
				p.moving.Lock()
				defer p.moving.Unlock()
				d = p.home.Load()
			} else if d = s.holder(name, topic.ID); d == nil {
				continue
			}
			if in[d] == nil {
				in[d] = make(map[model.TopicPartition]model.TopicID)
			}
			in[d][name] = topic.ID
		}
	}
	for d, logs := range in {
		kept, err := d.Disk.Keep(logs)
		if err != nil {
			continue // the disk is fenced, which stops the node
		}
		for name := range logs {
			s.gone(name, d)
		}
		for _, k := range kept {
			s.addKept(d, k)
		}
	}
}

func (s *Set) locationsOf(name model.TopicPartition) []*directory {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.locations[name]
}

// holder returns the directory that has a topic's partition under its name, or nil.
func (s *Set) holder(name model.TopicPartition, topic model.TopicID) *directory {
	for _, d := range s.locationsOf(name) {
		if id, err := storage.ReadTopicID(s.options.FS, d.dir(name)); err == nil && id == topic {
			return d
		}
	}
	return nil
}

// discardKept removes the kept logs that cannot come back to this node.
func (s *Set) discardKept(image *meta.Image) {
	in := make(map[*directory][]storage.Kept)
	for id, logs := range s.kept {
		if image.Kept.ByID(id) != nil {
			continue
		}
		topic := image.Topics.ByID(id)
		for number, k := range logs {
			if topic == nil || int(number) >= len(topic.Partitions) || !slices.Contains(topic.Partitions[number].Replicas, s.node) {
				in[k.at] = append(in[k.at], k.Kept)
			}
		}
	}
	for d, logs := range in {
		if d.Disk.Discard(logs) != nil {
			continue // the disk is fenced, which stops the node
		}
		for _, k := range logs {
			s.dropKept(d, k)
			s.normals.drop(normalKey{k.Topic, k.Partition})
		}
	}
}

// bringBack gives the kept logs of placements their names again. It removes the placements whose
// logs it cannot provide, and takes those partitions offline.
func (s *Set) bringBack(placements []placement) []placement {
	in := make(map[*directory]map[model.TopicPartition]storage.Kept)
	failed := make(map[model.TopicPartition]error)
	for i := range placements {
		to := &placements[i]
		if to.undeleted == 0 || s.Get(to.name) != nil || s.holder(to.name, to.topic) != nil {
			continue
		}
		k, ok := s.kept[to.topic][to.name.Partition]
		if !ok || !k.at.Disk.Intact(k.Kept) {
			failed[to.name] = s.giveUpCopy(to, k)
		} else if failed[to.name] = s.vacate(to.name); failed[to.name] == nil {
			if in[k.at] == nil {
				in[k.at] = make(map[model.TopicPartition]storage.Kept)
			}
			in[k.at][to.name] = k.Kept
		}
	}
	for d, logs := range in {
		err := d.Disk.BringBack(logs)
		for name, k := range logs {
			if failed[name] = err; err == nil {
				s.dropKept(d, k)
				s.mu.Lock()
				s.locatedLocked(name, d)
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

// giveUpCopy lets a replica without its log begin empty, unless an election would count on it. One
// that was never normal has acknowledged nothing. remains may be zero.
func (s *Set) giveUpCopy(to *placement, remains keptLog) error {
	counts := slices.Contains(to.next.ISR, s.node) && !slices.Contains(to.next.Lost, s.node)
	if counts && s.returning(to) && s.normals.of(normalKey{to.topic, to.name.Partition}) != model.NoLeaderEpoch {
		return errCopyMissing
	}
	if remains.at == nil {
		return nil
	}
	s.dropKept(remains.at, remains.Kept)
	return remains.at.Disk.Discard([]storage.Kept{remains.Kept})
}

// returning reports whether a replica has not been in use since its topic was undeleted.
func (s *Set) returning(to *placement) bool {
	return to.undeleted > 0 && s.normals.of(normalKey{to.topic, to.name.Partition}) < to.undeleted
}

// vacate sets aside what other topics have left under a name.
func (s *Set) vacate(name model.TopicPartition) error {
	for _, d := range s.locationsOf(name) {
		if err := s.setAside(d.dir(name), "it belongs to another topic of that name"); err != nil {
			return err
		}
		s.gone(name, d)
	}
	return nil
}
