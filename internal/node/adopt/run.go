package adopt

import (
	"errors"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Run makes all checks, and then adopts the directories. It can continue from an interrupted Run or Undo.
func Run(o Options) (*Report, error) {
	m := newMachine(o)
	defer m.unlock()
	s := m.runChecks()
	if s.Adopted {
		return &s.Report, m.syncStage(m.dataDir())
	}
	if err := m.refused(); err != nil {
		return &s.Report, err
	}
	m.lock(true)
	for _, d := range m.logDirs {
		if d.Stage == datadir.Kafka && !m.exists(d.join(datadir.CleanFile)) {
			m.refuse("Kafka was started on %s during the checks: stop it, and run this again", d.path)
		}
	}
	if err := m.refused(); err != nil {
		return &s.Report, err
	}
	if err := runSteps(m.allDirs, m.syncStage, m.lockOutKafka, m.moveKafkaFiles, m.removeChronikFiles); err != nil {
		return &s.Report, err
	}
	return &s.Report, m.build(s)
}

// runSteps applies each step to all directories before it begins the next step. It stops at the first error.
func runSteps(dirs []*directory, steps ...func(*directory) error) error {
	for _, step := range steps {
		for _, d := range dirs {
			if err := step(d); err != nil {
				return err
			}
		}
	}
	return nil
}

// syncStage makes a directory's stage durable. A killed run may have replaced meta.properties without syncing.
func (m *machine) syncStage(d *directory) error { return m.FS.SyncDir(d.path) }

// lockOutKafka saves Kafka's meta.properties in .kafka, and sets the stage Moving, at which Kafka cannot start. The
// file is saved as a hard link, so a file system without hard links fails before anything is moved.
func (m *machine) lockOutKafka(d *directory) error {
	if d.Stage != datadir.Kafka {
		return nil
	}
	kept := d.kafkaPath(datadir.MetaFile)
	if err := m.FS.RemoveAll(kept); err != nil { // left by an interrupted run
		return err
	}
	if err := m.FS.MkdirAll(d.kafkaPath("")); err != nil {
		return err
	}
	if err := m.FS.Link(d.join(datadir.MetaFile), kept); err != nil {
		return errors.Join(err, errors.New("an adoption needs hard links; without them, use `chronik mirror`"),
			m.FS.Remove(d.kafkaPath("")))
	}
	if err := m.syncBothDirs(d); err != nil {
		return err
	}
	return m.setStage(d, datadir.Moving)
}

// moveKafkaFiles moves Kafka's entries into .kafka, and advances the stage from Moving to Building.
func (m *machine) moveKafkaFiles(d *directory) error {
	if d.Stage != datadir.Moving {
		return nil
	}
	if err := m.moveEntries(d, d.path, d.kafkaPath("")); err != nil {
		return err
	}
	return m.setStage(d, datadir.Building)
}

// moveEntries durably renames Kafka's entries into or out of .kafka.
func (m *machine) moveEntries(d *directory, from, to string) error {
	entries, err := m.brokerEntries(from)
	if err != nil {
		return err
	}
	for i, e := range entries {
		m.progress("moving Kafka's files in "+d.path, i, len(entries))
		if err := m.FS.Rename(filepath.Join(from, e.Name), filepath.Join(to, e.Name)); err != nil {
			return err
		}
	}
	return m.syncBothDirs(d)
}

// syncBothDirs syncs a directory and its .kafka subdirectory.
func (m *machine) syncBothDirs(d *directory) error {
	return errors.Join(m.FS.SyncDir(d.kafkaPath("")), m.FS.SyncDir(d.path))
}

// removeChronikFiles durably removes chronik's entries from a directory at the stage Adopted or Building, and leaves
// the directory at Building. At earlier stages the entries belong to Kafka, and stay.
func (m *machine) removeChronikFiles(d *directory) error {
	if d.Stage != datadir.Adopted && d.Stage != datadir.Building {
		return nil
	}
	if d.Stage == datadir.Adopted {
		if err := m.setStage(d, datadir.Building); err != nil {
			return err
		}
	}
	entries, err := m.brokerEntries(d.path)
	if err != nil {
		return err
	}
	for i, e := range entries {
		m.progress("removing chronik's files in "+d.path, i, len(entries))
		if err := m.FS.RemoveAll(d.join(e.Name)); err != nil {
			return err
		}
	}
	return m.FS.SyncDir(d.path)
}

// build creates chronik's logs and the inventory, and advances the log directories from Building to Adopted.
func (m *machine) build(s *inspection) error {
	var paths []string
	for _, d := range m.logDirs {
		if err := m.linkReplicas(d, s.replicas); err != nil {
			return err
		}
		paths = append(paths, d.path)
	}
	if err := inventory.Write(m.FS, m.dataDir().path, s.inventory(m.Config.NodeID)); err != nil {
		return err
	}
	return datadir.CompleteAdoption(m.FS, paths, m.Config.NodeID, len(m.allDirs))
}

// linkReplicas durably creates the partition directories and offset files of one log directory. It syncs the whole file
// system once where that succeeds, and otherwise each new file: the error may be that of any other file.
func (m *machine) linkReplicas(d *directory, all []*replica) (err error) {
	volume, err := m.FS.Volume(d.path) // opened first, because Sync may not report the errors of earlier writes
	if err == nil {
		defer func() { err = errors.Join(err, volume.Close()) }()
	}
	var here []*replica
	logs := make(map[model.TopicPartition]*storage.KafkaLog)
	for _, r := range all {
		if r.dir == d {
			here = append(here, r)
			logs[r.Name] = r.log
		}
	}
	err = m.inParallel("linking partitions in "+d.path, here, func(r *replica) error {
		return r.log.Link(d.kafkaPath(r.Name.String()), d.join(r.Name.String()), r.Topic)
	})
	if err != nil {
		return err
	}
	if err := storage.WriteKafkaOffsetFiles(m.FS, d.path, logs); err != nil {
		return err
	}
	m.progress("syncing "+d.path, 0, 0)
	if volume != nil && volume.Sync() == nil {
		return nil
	}
	err = m.inParallel("syncing partitions in "+d.path, here, func(r *replica) error { return m.syncFiles(d.join(r.Name.String())) })
	if err != nil {
		return err
	}
	return m.syncFiles(d.path)
}

// syncFiles syncs a directory and its new files, where the file system cannot be synced as a whole.
func (m *machine) syncFiles(dir string) error {
	entries, err := m.FS.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !needsSync(e) {
			continue
		}
		f, err := m.FS.Open(filepath.Join(dir, e.Name))
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return m.FS.SyncDir(dir)
}

// needsSync reports whether an entry may be a file that linkReplicas has written. Skipping empty files also skips the
// lock file, which must not be opened: closing it would release the lock.
func needsSync(e vfs.Info) bool {
	return !e.IsDir && !e.Symlink && !e.Linked && e.Size > 0
}
