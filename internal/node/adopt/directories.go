package adopt

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch"
)

// Options say what to work on.
type Options struct {
	FS     vfs.FS
	Config *config.Config
	// Metadata is a copy of a dedicated controller's directory, or "".
	Metadata string
	// DropShareGroups lets Run leave the progress of share groups behind.
	DropShareGroups bool
	// DiscardWrites lets Undo delete what chronik has written since the adoption.
	DiscardWrites bool
	// Progress, if not nil, is told how far a step is. It may be called concurrently.
	Progress func(step string, done, total int)
}

// Refusals is the error of an operation that has changed nothing. Each line has a cause and its remedy.
type Refusals []string

func (r Refusals) Error() string { return "nothing was changed:\n  - " + strings.Join(r, "\n  - ") }

// directory is one of Kafka's log directories, or its metadata.log.dir.
type directory struct {
	datadir.Owner
	path   string
	isLog  bool // it is in log.dirs
	locked bool // by this process
	inUse  bool // by another process
}

func (d *directory) join(name string) string { return filepath.Join(d.path, name) }

// kept returns the path that one of Kafka's entries has after the adoption.
func (d *directory) kept(name string) string { return filepath.Join(d.path, datadir.KafkaDir, name) }

// machine is the directories of one broker, during one operation.
type machine struct {
	Options
	all      []*directory // that of KRaft's log first
	logs     []*directory // the data directory first
	locks    []io.Closer
	refusals Refusals
}

func (m *machine) refuse(format string, args ...any) {
	m.refusals = append(m.refusals, fmt.Sprintf(format, args...))
}

// refused returns the refusals so far, or nil.
func (m *machine) refused() error {
	if len(m.refusals) == 0 {
		return nil
	}
	return m.refusals
}

func (m *machine) progress(step string, done, total int) {
	if m.Progress != nil {
		m.Progress(step, done, total)
	}
}

func (m *machine) data() *directory { return m.logs[0] }

func absolute(path string) string { return (&datadir.Directory{Path: path}).Absolute() }

// newMachine lists the directories that the settings name.
func newMachine(o Options) *machine {
	m := &machine{Options: o}
	c := o.Config
	first := c.LogDirs[0]
	if c.KafkaMetadataDir != "" {
		first = c.KafkaMetadataDir
	}
	find := func(path string) *directory {
		at := slices.IndexFunc(m.all, func(d *directory) bool { return absolute(d.path) == absolute(path) })
		if at < 0 {
			at, m.all = len(m.all), append(m.all, &directory{path: path})
		}
		return m.all[at]
	}
	find(first)
	for _, path := range c.LogDirs {
		find(path).isLog = true
	}
	if data := find(c.DataDir); data.isLog {
		m.logs = []*directory{data}
	} else {
		m.refuse("log.dir=%s is not one of log.dirs. Kafka ignores it, but chronik would keep its metadata there: remove the setting", c.DataDir)
	}
	for _, d := range m.all {
		if d.isLog && !slices.Contains(m.logs, d) {
			m.logs = append(m.logs, d)
		}
	}
	return m
}

// lock locks the directories against Kafka and chronik. Unless create is set, it skips those without a lock file, which
// nobody uses.
func (m *machine) lock(create bool) {
	for _, d := range m.all {
		if d.locked || !create && !m.exists(d.join(datadir.LockFile)) {
			continue
		}
		lock, err := vfs.LockAgainstJava(m.FS, d.join(datadir.LockFile))
		switch {
		case errors.Is(err, vfs.ErrLocked):
			d.inUse = true
			m.refuse("%s is in use: stop Kafka or chronik there. To move without stopping Kafka, use `chronik mirror`", d.path)
		case err != nil:
			m.refuseError(err)
		default:
			d.locked, m.locks = true, append(m.locks, lock)
		}
	}
}

func (m *machine) unlock() {
	for _, lock := range m.locks {
		_ = lock.Close() // nothing was written to it
	}
}

// exists reports whether a path may exist.
func (m *machine) exists(path string) bool {
	_, err := m.FS.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (m *machine) refuseError(err error) {
	if errors.Is(err, fs.ErrPermission) {
		m.refuse("%v: run this and chronik as the user that ran Kafka, or give the directory to user %d with chown -R", err, os.Geteuid())
		return
	}
	m.refuse("%v", err)
}

// readStages reads the directories' stages, and reports whether they are those of one adoption of this node.
func (m *machine) readStages() bool {
	before := len(m.refusals)
	for _, d := range m.all {
		var err error
		if d.Owner, err = datadir.ReadOwner(m.FS, d.path); err != nil {
			m.refuseError(err)
		} else {
			m.checkStage(d)
		}
	}
	at := func(stages ...datadir.Stage) bool {
		return slices.ContainsFunc(m.all, func(d *directory) bool { return slices.Contains(stages, d.Stage) })
	}
	if len(m.refusals) == before && at(datadir.Kafka, datadir.Moving) && at(datadir.Adopted) {
		m.refuse("some of the directories are adopted, and others are Kafka's: give log.dirs and metadata.log.dir as they were at the adoption")
	}
	return len(m.refusals) == before
}

func (m *machine) checkStage(d *directory) {
	switch {
	case d.Stage == datadir.Unformatted:
		m.refuse("%s has no %s, so Kafka has not used it: give Kafka's settings, with --config or in KAFKA_ variables, and mount its disks",
			absolute(d.path), datadir.MetaFile)
	case d.Stage == datadir.ZooKeeper:
		m.refuse("%s belongs to a Kafka that uses ZooKeeper: migrate that to KRaft first, or copy it with `chronik mirror`", d.path)
	case d.Stage == datadir.Native:
		m.refuse("%s was made by chronik, not by Kafka: give log.dirs as Kafka had them", d.path)
	case d.Node != m.Config.NodeID:
		m.refuse("%s belongs to node %d, and node.id is %d: give that node's settings", d.path, d.Node, m.Config.NodeID)
	case d.Stage != datadir.Kafka && d.Directories != len(m.all):
		m.refuse("%s is one of %d directories of an adoption, and the settings name %d: give log.dirs and metadata.log.dir as they were then",
			d.path, d.Directories, len(m.all))
	case d.Stage == datadir.Adopted && d.LogOnly == (d == m.data()):
		m.refuse("%s had another place in log.dirs at the adoption: list them in the same order", d.path)
	}
}

// checkUser refuses root on another user's directories, since that user could not use the new files.
func (m *machine) checkUser() {
	for _, d := range m.all {
		info, err := m.FS.Stat(d.join(datadir.MetaFile))
		if err == nil {
			err = vfs.CheckAccess(m.FS, d.path)
		}
		if err != nil {
			m.refuseError(err)
		} else if os.Geteuid() == 0 && info.Owner != 0 {
			m.refuse("the files in %s belong to user %d, who could not use what root makes there: run this as that user, "+
				"with `sudo -u '#%d'` or a container's --user", d.path, info.Owner, info.Owner)
		}
	}
}

func (m *machine) setStage(d *directory, stage datadir.Stage) error {
	d.Stage = stage
	return datadir.SetStage(m.FS, d.path, stage, m.Config.NodeID, len(m.all))
}

// entries lists what Kafka or chronik has made in a directory, except its lock, meta.properties and .kafka.
func (m *machine) entries(dir string) ([]vfs.Info, error) {
	all, err := m.FS.ReadDir(dir)
	return slices.DeleteFunc(all, func(e vfs.Info) bool {
		if slices.ContainsFunc(m.all, func(d *directory) bool { return vfs.Within(absolute(filepath.Join(dir, e.Name)), absolute(d.path)) }) {
			return true // another of the directories is below this one
		}
		return !isBrokers(e)
	}), err
}

// isBrokers reports whether an entry of a log directory is Kafka's or chronik's, and not the operator's. A test compares it with the
// list in docs/internals/format.md.
func isBrokers(e vfs.Info) bool {
	name := strings.TrimSuffix(e.Name, ".tmp")
	switch name {
	case datadir.CleanFile, "bootstrap.checkpoint", "remote-log-index-cache", ".ballast", ".boot-id", ".damaged", journal.Dir,
		inventory.Dir, quorum.SpareDir, diskwatch.ProbeFile, ".scrub", ".repair", "left-out":
		return true
	}
	if !e.IsDir && !e.Symlink {
		return strings.HasSuffix(name, "-checkpoint")
	}
	_, isPartition := storage.ParsePartitionDir(name)
	if isPartition || strings.HasPrefix(name, datadir.MetadataLog) { // also the metadata that was set aside
		return true
	}
	return slices.ContainsFunc([]string{"-delete", "-stray", futureSuffix, "-damaged", "-diverged", "-truncated", "-kept"},
		func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// futureSuffix ends the name of a replica that is being moved from another log directory.
const futureSuffix = "-future"
