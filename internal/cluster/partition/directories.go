package partition

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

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
	// partitions counts the partitions that are here, open or not, and those that are moving here.
	partitions atomic.Int64
	// softDeletedBytes is the size of the soft-deleted logs here.
	softDeletedBytes atomic.Int64
	// queue has the logs that are to move here, in order. Mover.mu guards it. wake, of capacity 1, signals a change.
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

// LogDirs has a node's log directories. It finds, makes and renames the partitions' directories in them.
type LogDirs struct {
	*host
	normalEpochs *normalEpochs
	all          []*directory // never changed
	ignoresCase  atomic.Bool  // one of them does
	softDeleted  softDeletedLogs

	mu sync.Mutex // a leaf
	// preferred has the log directories that were requested for partitions which are not open on this node yet.
	preferred map[model.TopicPartition]*directory
}

func newLogDirs(h *host, epochs *normalEpochs) *LogDirs {
	l := &LogDirs{host: h, normalEpochs: epochs, preferred: make(map[model.TopicPartition]*directory)}
	for _, d := range h.options.Directories {
		l.all = append(l.all, &directory{Directory: d, wake: make(chan struct{}, 1)})
	}
	return l
}

// named returns the log directory with a Directory.Name, or nil.
func (l *LogDirs) named(name string) *directory {
	if i := slices.IndexFunc(l.all, func(d *directory) bool { return d.Name == name }); i >= 0 {
		return l.all[i]
	}
	return nil
}

// lowOnSpace returns the log directories whose disks are nearly full.
func (l *LogDirs) lowOnSpace() []*directory {
	return slices.DeleteFunc(slices.Clone(l.all), func(d *directory) bool { return !d.Disk.LowOnSpace() })
}

// scan finds the partitions in the directories, at the start.
func (l *LogDirs) scan() error {
	found := make(map[model.TopicPartition][]*directory)
	for _, d := range l.all {
		entries, err := l.options.FS.ReadDir(d.Path)
		if err != nil {
			return fmt.Errorf("look for partitions in %s: %w", d.Path, err)
		}
		if ignoresCase(l.options.FS, d.Path, entries) {
			l.ignoresCase.Store(true)
		}
		for _, e := range entries {
			if err := l.removeFuture(d, e.Name); err != nil {
				return err
			}
			if deleted, ok := d.Disk.FindSoftDeleted(e.Name); ok {
				l.softDeleted.add(softDeletedLog{deleted, d})
			}
			if e.IsDir {
				d.Disk.RegisterAside(e.Name)
			}
			if name, ok := storage.ParsePartitionDir(e.Name); ok && e.IsDir && e.Name != storage.MetadataLogDir {
				found[name] = append(found[name], d)
				if err := l.syncIfUnfinished(d, name); err != nil {
					return err
				}
			}
		}
	}
	for name, at := range found {
		rest, err := l.endTakeover(name, at)
		if err != nil {
			return err
		}
		found[name] = rest
		if err := l.checkUnique(name, rest); err != nil {
			return err
		}
	}
	for name, at := range found {
		for _, d := range at {
			l.table.addLocation(name, d)
		}
	}
	return nil
}

// syncIfUnfinished syncs a partition's directory that a killed process may have been making. Its partition.metadata would
// pass for durable, and its absence after a power loss for a lost log. Recovery syncs the directories that have segments.
func (l *LogDirs) syncIfUnfinished(d *directory, name model.TopicPartition) error {
	if d.CleanShutdown || d.Disk.HasSegments(name) {
		return nil
	}
	return l.options.FS.SyncDir(d.dir(name))
}

// checkUnique returns an error if the same partition of the same topic is in several directories. Only an operator can
// tell which one has the acknowledged records.
func (l *LogDirs) checkUnique(name model.TopicPartition, at []*directory) error {
	if len(at) < 2 {
		return nil
	}
	topics := make(map[model.TopicID]*directory)
	for _, d := range at {
		topic, err := storage.ReadTopicID(l.options.FS, d.dir(name))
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

// directoryOf returns the directory that has a topic's partition under its name, or nil.
func (l *LogDirs) directoryOf(name model.TopicPartition, topic model.TopicID) *directory {
	for _, d := range l.table.entry(name).at {
		if id, err := storage.ReadTopicID(l.options.FS, d.dir(name)); err == nil && id == topic {
			return d
		}
	}
	return nil
}

// heldPartitions returns the partitions that have a directory.
func (l *LogDirs) heldPartitions() map[partitionID]bool {
	held := make(map[partitionID]bool)
	for _, name := range l.table.names() {
		for _, d := range l.table.entry(name).at {
			if topic, err := storage.ReadTopicID(l.options.FS, d.dir(name)); err == nil {
				held[partitionID{topic, name.Partition}] = true
			}
		}
	}
	return held
}

// create durably makes the subjects' directories, or labels those that they have. It first removes what the node has recorded about
// their logs. The directories are made together: one by one, a topic of 10,000 partitions would take three syncs for each.
func (l *LogDirs) create(all []*subject) {
	for _, s := range all {
		if s.err == nil && s.at == nil {
			s.at, s.err = l.reserve(s.name, s.id.topic)
		}
		if s.err == nil {
			s.err = errors.Join(l.normalEpochs.forget(s.id), s.at.Disk.Forget(s.name), l.forgetElsewhere(s.name))
		}
	}
	for d, some := range byDirectory(all, func(s *subject) *directory { return s.at }) {
		dirs := make([]storage.NewDir, len(some))
		for i, s := range some {
			dirs[i] = storage.NewDir{Name: s.name.String(), Topic: s.id.topic}
		}
		some[0].err = d.Disk.MakeDirs(dirs)
		if some[0].err != nil && len(some) > 1 {
			for i, s := range some { // find out which of them fail
				s.err = d.Disk.MakeDirs(dirs[i : i+1])
			}
		}
	}
}

// forgetElsewhere removes the records of earlier logs of a name from the log directories that have no such log. The new log may be moved
// to one of them by hand, and must not be taken for the earlier one there (storage/moved_by_hand.go). It does not wait for
// their disks: one that hangs would keep the node from applying any metadata.
func (l *LogDirs) forgetElsewhere(name model.TopicPartition) (err error) {
	at := l.table.entry(name).at
	for _, d := range l.all {
		if !slices.Contains(at, d) {
			err = errors.Join(err, d.Disk.ForgetSoon(name))
		}
	}
	return err
}

// reserve takes a partition's name in the log directory that was asked for, or else in the one with the fewest partitions, as
// Kafka does.
func (l *LogDirs) reserve(name model.TopicPartition, topic model.TopicID) (*directory, error) {
	d := l.takePreferred(name)
	if d == nil {
		d = slices.MinFunc(l.all, func(a, b *directory) int { return cmp.Compare(a.partitions.Load(), b.partitions.Load()) })
	}
	if err := d.Disk.ReserveDir(name, topic); err != nil {
		return nil, err
	}
	if !slices.Contains(l.table.entry(name).at, d) {
		l.table.addLocation(name, d)
	}
	return d, nil
}

// preferredMax limits the partitions that are not on this node yet and have a directory chosen for them.
const preferredMax = 100_000

// prefer remembers where a partition that is not open should be.
func (l *LogDirs) prefer(name model.TopicPartition, d *directory) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.preferred) < preferredMax {
		l.preferred[name] = d
	}
}

// takePreferred returns and forgets what prefer was told, or nil.
func (l *LogDirs) takePreferred(name model.TopicPartition) *directory {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.preferred[name]
	delete(l.preferred, name)
	return d
}

// setAside renames the directory of a partition whose log is not open, and logs why.
func (l *LogDirs) setAside(d *directory, name model.TopicPartition, kind storage.AsideKind, why string) error {
	aside, err := d.Disk.SetAside(name, kind)
	if err == nil {
		l.table.removeLocation(name, d)
		l.logger.Warn("Set a partition's directory aside", "partition", name, "reason", why, "to", aside.Path)
	}
	return err
}

func (p *Partition) path() string { return p.dir.Load().dir(p.name) }

func (p *Partition) pathBeside(name string) string {
	return filepath.Join(filepath.Dir(p.path()), name)
}
