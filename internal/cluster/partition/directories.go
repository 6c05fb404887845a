package partition

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Directory is a log directory: it holds partitions.
type Directory struct {
	Path string
	Name string // the path as clients are told
	Disk *storage.Disk
	// CleanShutdown is set if the last process closed every log in it.
	CleanShutdown bool
	// Rebooted is set if writes that the last process had not synced may be lost.
	Rebooted bool
}

// directory is a Directory with the Set's bookkeeping about it.
type directory struct {
	Directory
	// partitions is how many partitions are here, open or not, as in Set.locations. Set.mu guards it.
	partitions int
	// softDeletedBytes is the size of the soft-deleted logs here. Set.mu guards it.
	softDeletedBytes int64
	// queue has the logs that are to move here, in order. Set.mu guards it. wake, of capacity 1,
	// signals a change.
	queue []*move
	wake  chan struct{}

	scrubbed scrubStats
}

// dir returns the path of a partition's directory, whether it exists or not.
func (d *directory) dir(name model.TopicPartition) string {
	return filepath.Join(d.Path, name.String())
}

// absolute is dir as operators are told.
func (d *directory) absolute(name model.TopicPartition) string {
	return filepath.Join(d.Name, name.String())
}

// scanDirectories finds the partitions in the directories, at the start.
func (s *Set) scanDirectories() error {
	found := make(map[model.TopicPartition][]*directory)
	for _, d := range s.directories {
		entries, err := s.options.FS.ReadDir(d.Path)
		if err != nil {
			return fmt.Errorf("look for partitions in %s: %w", d.Path, err)
		}
		if ignoresCase(s.options.FS, d.Path, entries) {
			s.ignoresCase.Store(true)
		}
		for _, e := range entries {
			if err := s.removeFuture(d, e.Name); err != nil {
				return err
			}
			if deleted, ok := d.Disk.FindSoftDeleted(e.Name); ok {
				s.addSoftDeleted(d, deleted)
			}
			if aside, ok := d.Disk.FindAside(e.Name); ok && e.IsDir {
				s.asides.add(aside)
			}
			if name, ok := storage.ParsePartitionDir(e.Name); ok && e.IsDir && e.Name != storage.MetadataLogDir {
				found[name] = append(found[name], d)
				if err := s.syncIfUnfinished(d, name); err != nil {
					return err
				}
			}
		}
	}
	for name, at := range found {
		rest, err := s.endTakeover(name, at)
		if err != nil {
			return err
		}
		found[name] = rest
		if err := s.checkUnique(name, rest); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, at := range found {
		for _, d := range at {
			s.addLocationLocked(name, d)
		}
	}
	return nil
}

// syncIfUnfinished syncs a partition's directory that a killed process may have been making. Its partition.metadata would
// pass for durable, and its absence after a power loss for a lost log. Recovery syncs the directories that have segments.
func (s *Set) syncIfUnfinished(d *directory, name model.TopicPartition) error {
	if d.CleanShutdown || d.Disk.HasSegments(name) {
		return nil
	}
	return s.options.FS.SyncDir(d.dir(name))
}

// checkUnique returns an error if the same partition of the same topic is in several directories. Only an operator can
// tell which one has the acknowledged records.
func (s *Set) checkUnique(name model.TopicPartition, at []*directory) error {
	if len(at) < 2 {
		return nil
	}
	topics := make(map[model.TopicID]*directory)
	for _, d := range at {
		topic, err := storage.ReadTopicID(s.options.FS, d.dir(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if other := topics[topic]; other != nil {
			return fmt.Errorf("%s is in both %s and %s: find out which replica to keep, and rename the other directory",
				name, other.Name, d.Name)
		}
		topics[topic] = d
	}
	return nil
}

// locate returns the directory of a partition's log. It sets aside a log of an earlier topic with the same name. If
// there is no log, it chooses a log directory and creates the partition's directory in it.
func (s *Set) locate(to *placement) (*directory, error) {
	for _, d := range s.locationsOf(to.name) {
		topic, err := storage.ReadTopicID(s.options.FS, d.dir(to.name))
		switch {
		case errors.Is(err, fs.ErrNotExist), isDamage(err) && !d.Disk.HasSegments(to.name):
			return d, s.makeNew(to, d)
		case err != nil:
			return nil, err
		case topic == to.topic:
			return d, nil
		}
		if err := s.setAside(d.dir(to.name), "it belongs to an earlier topic of that name"); err != nil {
			return nil, err
		}
		s.removeLocation(to.name, d)
	}
	d, err := s.reserve(to)
	if err != nil {
		return nil, err
	}
	return d, s.makeNew(to, d)
}

// reserve chooses a log directory for a partition that is in none, and takes the partition's name there.
func (s *Set) reserve(to *placement) (*directory, error) {
	d := s.choose(to.name)
	if err := d.Disk.ReserveDir(to.name, to.topic); err != nil {
		s.removeLocation(to.name, d) // otherwise locate would set another topic's directory aside
		return nil, err
	}
	return d, nil
}

// choose returns the directory that was asked for, or else the one with the fewest partitions, as
// Kafka does.
func (s *Set) choose(name model.TopicPartition) *directory {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.preferred[name]
	if d == nil {
		d = slices.MinFunc(s.directories, func(a, b *directory) int { return a.partitions - b.partitions })
	}
	delete(s.preferred, name)
	s.addLocationLocked(name, d)
	return d
}

// makeNew makes a partition's directory, durably before the log in it gets a record.
func (s *Set) makeNew(to *placement, d *directory) error {
	if err := s.forget(to, d); err != nil {
		return err
	}
	return d.Disk.MakeDirs([]storage.NewDir{{Name: to.name.String(), Topic: to.topic}})
}

// forget durably removes the normal epoch and the checkpoint entries of a partition that has no directory.
func (s *Set) forget(to *placement, d *directory) error {
	return errors.Join(s.normalEpochs.forget(to.id(), s.forgetCheckpoint), d.Disk.Forget(to.name))
}

// addLocationLocked records that a partition is in a directory.
func (s *Set) addLocationLocked(name model.TopicPartition, d *directory) {
	s.locations[name] = append(slices.Clip(s.locations[name]), d)
	d.partitions++
}

// removeLocation records that a partition is not in a directory any more.
func (s *Set) removeLocation(name model.TopicPartition, d *directory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocationLocked(name, d)
}

func (s *Set) removeLocationLocked(name model.TopicPartition, d *directory) {
	d.partitions--
	rest := slices.DeleteFunc(slices.Clone(s.locations[name]), func(other *directory) bool { return other == d })
	if len(rest) == 0 {
		delete(s.locations, name)
	} else {
		s.locations[name] = rest
	}
}
