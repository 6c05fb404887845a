package adopt

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Undo restores the directories to the state in which Kafka left them. It can continue from an interrupted Run or Undo.
// changed is false if the directories already belong to Kafka.
func Undo(o Options) (changed bool, err error) {
	m := newMachine(o)
	defer m.unlock()
	if m.refused() != nil || !m.readStages() {
		return false, m.refused()
	}
	changed = slices.ContainsFunc(m.allDirs, func(d *directory) bool { return d.Stage != datadir.Kafka })
	if !changed {
		return false, runSteps(m.allDirs, m.removeKafkaDir)
	}
	m.checkUser()
	m.lock(m.refused() == nil)
	if m.refused() != nil || !m.lockKafkaDir() || !m.readStages() { // the stages are read again, now under the locks
		return false, m.refused()
	}
	for _, d := range m.allDirs {
		m.checkKafkaFiles(d)
	}
	if m.refused() != nil {
		return false, m.refused()
	}
	if m.hasServed() && !m.DiscardWrites {
		return false, Refusals{"chronik has run on these directories. Kafka would get them as they were at the adoption, " +
			"without the records, offsets, topics and settings written since: save what you need, " +
			"check that this is the only refusal on every machine, and add --discard-writes"}
	}
	backwards := slices.Clone(m.allDirs)
	slices.Reverse(backwards)
	if err := runSteps(m.allDirs, m.syncStage); err != nil {
		return false, err
	}
	if err := m.removeChronikFiles(m.dataDir()); err != nil { // the data directory first, so that no node can start
		return true, err
	}
	return true, runSteps(backwards, m.removeChronikFiles, m.restoreKafkaFiles, m.restoreKafkaMetaFile, m.removeKafkaDir)
}

// lockKafkaDir takes the lock in .kafka, and reports whether there is no refusal so far. The lock keeps Undo and Finish
// from running concurrently, which would delete both chronik's and Kafka's files. The directories' own locks cannot do
// that, because a running node holds them during Finish. If .kafka is gone, no lock is needed: Undo refuses.
func (m *machine) lockKafkaDir() bool {
	lock, err := m.FS.Lock(m.dataDir().kafkaPath(datadir.LockFile))
	switch {
	case err == nil:
		m.locks = append(m.locks, lock)
	case errors.Is(err, vfs.ErrLocked):
		m.refuse("another --undo or --finish is running in %s: wait until it has ended", m.dataDir().path)
	case !errors.Is(err, fs.ErrNotExist):
		m.refuseError(err)
	}
	return m.refused() == nil
}

// checkKafkaFiles refuses an Undo if files are missing from .kafka, for example because somebody needed disk space.
// chronik's files, which Undo deletes, may then be the only copy of the data.
func (m *machine) checkKafkaFiles(d *directory) {
	switch {
	case d.Stage == datadir.Kafka:
		return
	case !m.exists(d.kafkaPath(datadir.MetaFile)):
		m.refuseError(errFinished(d))
		return
	case d.Stage == datadir.Moving:
		return
	case d == m.allDirs[0] && !m.exists(d.kafkaPath(kraft.DirName)):
		m.refuse("%s is gone, and Kafka needs it: put it back, or go back with `chronik mirror`", d.kafkaPath(kraft.DirName))
	}
	// Kafka lists all its logs in this file when it shuts down. If the file is unreadable, nothing can be
	// checked.
	logs, _ := storage.ReadOffsetFile(m.FS, d.kafkaPath(""), storage.RecoveryPointFile)
	var gone []string
	for tp := range logs {
		isAdopted := func(in *directory) bool { return in.Stage == datadir.Adopted && m.exists(in.join(tp.String())) }
		isKept := func(in *directory) bool { return m.exists(in.kafkaPath(tp.String())) }
		if !isKept(d) && !slices.ContainsFunc(m.logDirs, isKept) && slices.ContainsFunc(m.logDirs, isAdopted) {
			gone = append(gone, tp.String())
		}
	}
	if len(gone) > 0 {
		m.refuse("partitions are gone from %s, such as %s: %d. Undoing would delete chronik's copies too: "+
			"put Kafka's back, or go back "+
			"with `chronik mirror`. To give a partition up, make an empty directory of its name there",
			d.kafkaPath(""), slices.Min(gone), len(gone))
	}
}

// hasServed reports whether the node may have accepted writes: its first start has removed the inventory.
func (m *machine) hasServed() bool {
	return m.dataDir().Stage == datadir.Adopted && !m.exists(inventory.File.Path(m.dataDir().path))
}

// restoreKafkaFiles sets the stage Moving, and moves Kafka's entries except meta.properties out of .kafka. chronik's
// entries must have been removed.
func (m *machine) restoreKafkaFiles(d *directory) error {
	if d.Stage == datadir.Kafka {
		return nil
	}
	if err := m.setStage(d, datadir.Moving); err != nil {
		return err
	}
	return m.moveEntries(d, d.kafkaPath(""), d.path)
}

// restoreKafkaMetaFile puts Kafka's meta.properties back, which changes the stage from Moving to Kafka.
func (m *machine) restoreKafkaMetaFile(d *directory) error {
	if d.Stage == datadir.Kafka {
		return nil
	}
	if err := m.FS.Rename(d.kafkaPath(datadir.MetaFile), d.join(datadir.MetaFile)); err != nil {
		return err
	}
	d.Stage = datadir.Kafka
	return m.syncBothDirs(d)
}

// removeKafkaDir removes the emptied .kafka and temporary files from a directory that belongs to Kafka again. Kafka
// does not start if a log directory has an unknown subdirectory.
func (m *machine) removeKafkaDir(d *directory) error {
	if m.hasLogs(d.kafkaPath("")) { // the logs of an earlier adoption, which must not be deleted
		return nil
	}
	leftovers := []string{
		d.join(datadir.MetaFile + ".tmp"), d.kafkaPath(datadir.MetaFile), d.kafkaPath(datadir.LockFile), d.kafkaPath(""),
	}
	for _, path := range leftovers {
		if err := m.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return m.FS.SyncDir(d.path)
}

func (m *machine) hasLogs(dir string) bool {
	entries, _ := m.brokerEntries(dir) // usually there is no such directory
	return len(entries) > 0
}

// finishedDir is the name of .kafka while Finish deletes it. A starting node also deletes directories with this suffix.
const finishedDir = datadir.KafkaDir + "-delete"

// Finish deletes Kafka's original files, after which Undo is impossible. The node may be running. changed is false if
// the files were already deleted.
func Finish(o Options) (changed bool, err error) {
	m := newMachine(o)
	defer m.unlock()
	if m.refused() != nil || !m.lockKafkaDir() {
		return false, m.refused()
	}
	// readStages would be too strict: log directories may have been added, and Kafka's metadata.log.dir may be gone.
	for _, d := range m.allDirs {
		if d.Owner, err = datadir.ReadOwner(m.FS, d.path); err != nil {
			return false, err
		}
	}
	node, err := firststart.Open(m.FS, m.dataDir().path, slog.New(slog.DiscardHandler))
	switch {
	case err != nil:
		return false, err
	case m.dataDir().Stage != datadir.Adopted || m.dataDir().LogOnly:
		return false, Refusals{absolute(m.dataDir().path) + " is not the data directory of an adopted node: " +
			"use that node's configuration"}
	case node != nil && !node.Completed():
		return false, Refusals{"the node has not completed its first start, and --undo needs Kafka's files: " +
			"start all nodes first"}
	}
	dirs := slices.DeleteFunc(slices.Clone(m.allDirs), func(d *directory) bool {
		// A separate metadata.log.dir stays at Building, because chronik does not use it.
		metadataOnly := !d.isLog && d.Stage == datadir.Building
		adopted := d.Stage == datadir.Adopted || metadataOnly
		return d.Node != m.dataDir().Node || !adopted
	})
	changed = slices.ContainsFunc(dirs, func(d *directory) bool {
		return m.exists(d.kafkaPath("")) || m.exists(d.join(finishedDir))
	})
	return changed, runSteps(dirs, m.markForDeletion, m.removeFinished)
}

// markForDeletion durably renames .kafka to finishedDir, so that Undo never finds a partly deleted .kafka.
func (m *machine) markForDeletion(d *directory) error {
	if err := m.FS.Rename(d.kafkaPath(""), d.join(finishedDir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return m.FS.SyncDir(d.path)
}

func (m *machine) removeFinished(d *directory) error {
	dir := d.join(finishedDir)
	entries, err := m.FS.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for i, e := range entries {
		m.progress("removing Kafka's files in "+d.path, i, len(entries))
		if err := m.FS.RemoveAll(filepath.Join(dir, e.Name)); err != nil {
			return err
		}
	}
	return errors.Join(m.FS.RemoveAll(dir), m.FS.SyncDir(d.path))
}
