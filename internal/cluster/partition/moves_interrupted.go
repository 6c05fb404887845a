package partition

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// removeFuture removes an unfinished copy that a restart has interrupted. The move begins again once the partition is
// open.
func (l *LogDirs) removeFuture(d *directory, dir string) error {
	name, known, ok := storage.ParseFutureDir(dir)
	if !ok {
		return nil
	}
	if err := storage.SetForRemoval(l.options.FS, d.Path, dir, name); err != nil {
		return fmt.Errorf("remove the unfinished copy %s: %w", filepath.Join(d.Path, dir), err)
	}
	if known {
		l.prefer(name, d)
	}
	return nil
}

// endTakeover finishes a move that a restart has interrupted after the copy had taken over, by removing the original.
// It returns the directories that still have the partition's name.
func (l *LogDirs) endTakeover(name model.TopicPartition, at []*directory) ([]*directory, error) {
	for _, d := range at {
		took, err := storage.TookOver(l.options.FS, d.dir(name))
		if err != nil {
			return nil, fmt.Errorf("look into %s: %w", d.dir(name), err)
		}
		if !took {
			continue
		}
		rest, err := l.removeReplaced(name, d, at)
		if err != nil {
			return nil, err
		}
		for _, other := range l.options.Directories {
			if !slices.ContainsFunc(rest, func(d *directory) bool { return d.Path == other.Path }) {
				err = errors.Join(err, other.Disk.Forget(name))
			}
		}
		if err != nil {
			return nil, err
		}
		return rest, storage.EndTakeover(l.options.FS, d.dir(name))
	}
	return at, nil
}

// removeReplaced removes the original of a copy, and returns the other directories with something
// of that name.
func (l *LogDirs) removeReplaced(name model.TopicPartition, taken *directory, at []*directory) ([]*directory, error) {
	topic, err := storage.ReadTopicID(l.options.FS, taken.dir(name))
	if err != nil {
		return nil, err
	}
	rest := []*directory{taken}
	for _, d := range at {
		if d == taken {
			continue
		}
		other, err := storage.ReadTopicID(l.options.FS, d.dir(name))
		if err != nil {
			return nil, err
		}
		if other != topic {
			rest = append(rest, d)
			continue
		}
		if err := storage.SetForRemoval(l.options.FS, d.Path, name.String(), name); err != nil {
			return nil, fmt.Errorf("remove %s, which has moved to %s: %w", d.dir(name), taken.Name, err)
		}
	}
	return rest, nil
}
