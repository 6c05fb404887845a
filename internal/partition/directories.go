package partition

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// Directory is a log directory: it holds partitions.
type Directory struct {
	Path string
	Name string // the path as clients are told
	Disk *storage.Disk
	// CleanShutdown is set if the last process closed every log in it.
	CleanShutdown bool
}

// directory is a Directory with what it holds.
type directory struct {
	Directory
	// held is how many partitions are here, open or not, as in Set.locations. Set.mu guards it.
	held int
	// keptBytes is the size of the logs of Set.kept that are here. Set.mu guards it.
	keptBytes int64
	// queue has the logs that are to move here, in order. Set.mu guards it. wake, of capacity 1,
	// signals a change.
	queue []*move
	wake  chan struct{}
}

// dir returns the path of a partition's directory, whether it exists or not.
func (d *directory) dir(name model.TopicPartition) string {
	return filepath.Join(d.Path, name.String())
}

// survey finds the partitions in the directories, at the start.
func (s *Set) survey() error {
	found := make(map[model.TopicPartition][]*directory)
	for _, d := range s.directories {
		entries, err := s.options.FS.ReadDir(d.Path)
		if err != nil {
			return fmt.Errorf("look for partitions in %s: %w", d.Path, err)
		}
		for _, e := range entries {
			if err := s.removeFuture(d, e.Name); err != nil {
				return err
			}
			if kept, ok := d.Disk.FindKept(e.Name); ok {
				s.addKept(d, kept)
			}
			if name, ok := storage.ParsePartitionDir(e.Name); ok && e.IsDir && e.Name != metadataLog {
				found[name] = append(found[name], d)
			}
		}
	}
	for name, at := range found {
		rest, err := s.endTakeover(name, at)
		if err != nil {
			return err
		}
		found[name] = rest
		if err := s.unique(name, rest); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, at := range found {
		for _, d := range at {
			s.locatedLocked(name, d)
		}
	}
	return nil
}

// metadataLog is in the data directory and does not belong to the set.
const metadataLog = "__cluster_metadata-0"

// unique returns an error if a partition of one topic is in several directories. Only a person
// can say which one has what was acknowledged.
func (s *Set) unique(name model.TopicPartition, at []*directory) error {
	topics := make(map[model.TopicID]*directory)
	for _, d := range at {
		topic, err := storage.ReadTopicID(s.options.FS, d.dir(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if other := topics[topic]; other != nil {
			return fmt.Errorf("%s lies in %s and in %s: find out which is the one to keep, and rename the other directory", name, other.Name, d.Name)
		}
		topics[topic] = d
	}
	return nil
}

// locate returns the directory of a partition's log. It sets aside a log of an earlier topic with
// the same name. If there is no log, it chooses a directory and makes a place for the partition
// there.
func (s *Set) locate(to *placement) (*directory, error) {
	for _, d := range s.locationsOf(to.name) {
		topic, err := storage.ReadTopicID(s.options.FS, d.dir(to.name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return d, s.makeNew(to, d)
		case err != nil:
			return nil, err
		case topic == to.topic:
			return d, nil
		}
		if err := s.setAside(d.dir(to.name), "it belongs to an earlier topic of that name"); err != nil {
			return nil, err
		}
		s.gone(to.name, d)
	}
	d := s.choose(to.name)
	return d, s.makeNew(to, d)
}

// choose returns the directory that was asked for, or else the one with the fewest partitions, as
// Kafka does.
func (s *Set) choose(name model.TopicPartition) *directory {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.preferred[name]
	if d == nil {
		d = slices.MinFunc(s.directories, func(a, b *directory) int { return a.held - b.held })
	}
	delete(s.preferred, name)
	s.locatedLocked(name, d)
	return d
}

// makeNew makes a partition's directory, durably before the log in it gets a record.
func (s *Set) makeNew(to *placement, d *directory) error {
	if err := s.forget(to, d); err != nil {
		return err
	}
	return d.Disk.MakeDirs([]storage.NewDir{{Name: to.name.String(), Topic: to.topic}})
}

// forget durably removes what is known of a partition that has no directory.
func (s *Set) forget(to *placement, d *directory) error {
	return errors.Join(s.normals.forget(normalKey{to.topic, to.name.Partition}), d.Disk.Forget(to.name))
}

// locatedLocked records that a partition is in a directory.
func (s *Set) locatedLocked(name model.TopicPartition, d *directory) {
	s.locations[name] = append(slices.Clip(s.locations[name]), d)
	d.held++
}

// gone records that a partition is not in a directory any more.
func (s *Set) gone(name model.TopicPartition, d *directory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.goneLocked(name, d)
}

func (s *Set) goneLocked(name model.TopicPartition, d *directory) {
	d.held--
	rest := slices.DeleteFunc(slices.Clone(s.locations[name]), func(other *directory) bool { return other == d })
	if len(rest) == 0 {
		delete(s.locations, name)
	} else {
		s.locations[name] = rest
	}
}
