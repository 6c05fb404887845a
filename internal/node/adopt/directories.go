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

// Options are the arguments of Check, Run, Undo and Finish.
type Options struct {
	FS     vfs.FS
	Config *config.Config
	// Metadata is the path of a copy of a dedicated controller's directory, or "".
	Metadata string
	// DropShareGroups allows Run to proceed although the state of share groups cannot be adopted.
	DropShareGroups bool
	// DiscardWrites lets Undo delete what chronik has written since the adoption.
	DiscardWrites bool
	// Progress, if not nil, receives the progress of each step; total is 0 if unknown. It may be called concurrently.
	Progress func(step string, done, total int)
}

// Refusals is the error for failed preconditions: the operation has changed nothing. Each line names a cause and its
// remedy.
type Refusals []string

func (r Refusals) Error() string { return "nothing was changed:\n  - " + strings.Join(r, "\n  - ") }

// directory is one of Kafka's log directories, or its metadata.log.dir.
type directory struct {
	datadir.Owner
	path   string
	isLog  bool // listed in log.dirs
	locked bool // locked by this process
	inUse  bool // locked by another process
}

func (d *directory) join(name string) string { return filepath.Join(d.path, name) }

// kafkaPath returns the path of an entry in the .kafka subdirectory, or of .kafka itself if name is "".
func (d *directory) kafkaPath(name string) string {
	return filepath.Join(d.path, datadir.KafkaDir, name)
}

// machine is the state of one Check, Run, Undo or Finish on the directories of one broker.
type machine struct {
	Options
	allDirs  []*directory // log.dirs and metadata.log.dir; the first contains KRaft's metadata log
	logDirs  []*directory // log.dirs; the first becomes chronik's data directory
	locks    []io.Closer
	refusals Refusals // the problems found so far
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

func (m *machine) dataDir() *directory { return m.logDirs[0] }

func absolute(path string) string { return (&datadir.Directory{Path: path}).Absolute() }

// newMachine collects the configured directories, without duplicates.
func newMachine(o Options) *machine {
	m := &machine{Options: o}
	c := o.Config
	first := c.LogDirs[0]
	if c.KafkaMetadataDir != "" {
		first = c.KafkaMetadataDir
	}
	find := func(path string) *directory {
		at := slices.IndexFunc(m.allDirs, func(d *directory) bool { return absolute(d.path) == absolute(path) })
		if at < 0 {
			at = len(m.allDirs)
			m.allDirs = append(m.allDirs, &directory{path: path})
		}
		return m.allDirs[at]
	}
	find(first)
	for _, path := range c.LogDirs {
		find(path).isLog = true
	}
	if data := find(c.DataDir); data.isLog {
		m.logDirs = []*directory{data}
	} else {
		m.refuse("log.dir=%s is not one of log.dirs. Kafka ignores it, but chronik would keep its metadata there: "+
			"remove the setting", c.DataDir)
	}
	for _, d := range m.allDirs {
		if d.isLog && !slices.Contains(m.logDirs, d) {
			m.logDirs = append(m.logDirs, d)
		}
	}
	return m
}

// lock takes the directories' file locks, which exclude both Kafka and chronik. Unless create is set, it skips
// directories without a lock file: no process uses those, and a dry run must not create files.
func (m *machine) lock(create bool) {
	for _, d := range m.allDirs {
		if d.locked {
			continue
		}
		if !create && !m.exists(d.join(datadir.LockFile)) {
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
			d.locked = true
			m.locks = append(m.locks, lock)
		}
	}
}

func (m *machine) unlock() {
	for _, lock := range m.locks {
		_ = lock.Close() // nothing was written to it
	}
}

// exists reports whether a path exists. An error other than "not found" counts as existing.
func (m *machine) exists(path string) bool {
	_, err := m.FS.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// refuseError adds an error to the refusals, with a remedy if permissions are the cause.
func (m *machine) refuseError(err error) {
	if errors.Is(err, fs.ErrPermission) {
		m.refuse("%v: run this and chronik as the user that ran Kafka, or give the directory to user %d with chown -R",
			err, os.Geteuid())
		return
	}
	m.refuse("%v", err)
}

// readStages reads each directory's meta.properties. It adds a refusal and returns false unless all directories belong
// to this node, and their stages can occur together in one adoption.
func (m *machine) readStages() bool {
	before := len(m.refusals)
	for _, d := range m.allDirs {
		var err error
		if d.Owner, err = datadir.ReadOwner(m.FS, d.path); err != nil {
			m.refuseError(err)
		} else {
			m.checkStage(d)
		}
	}
	anyAt := func(stages ...datadir.Stage) bool {
		return slices.ContainsFunc(m.allDirs, func(d *directory) bool { return slices.Contains(stages, d.Stage) })
	}
	if len(m.refusals) == before && anyAt(datadir.Kafka, datadir.Moving) && anyAt(datadir.Adopted) {
		m.refuse("some of the directories are adopted, and others are Kafka's: " +
			"set log.dirs and metadata.log.dir as they were at the adoption")
	}
	return len(m.refusals) == before
}

// checkStage adds a refusal if a directory cannot be adopted at its stage, or does not match the configuration.
func (m *machine) checkStage(d *directory) {
	switch {
	case d.Stage == datadir.Unformatted:
		m.refuse("%s has no %s, so Kafka has not used it: "+
			"pass Kafka's configuration, with --config or in KAFKA_ variables, and mount its disks",
			absolute(d.path), datadir.MetaFile)
	case d.Stage == datadir.ZooKeeper:
		m.refuse("%s belongs to a Kafka that uses ZooKeeper: migrate that to KRaft first, or copy it with `chronik mirror`",
			d.path)
	case d.Stage == datadir.Native:
		m.refuse("%s was made by chronik, not by Kafka: set log.dirs as in Kafka's configuration", d.path)
	case d.Node != m.Config.NodeID:
		m.refuse("%s belongs to node %d, and node.id is %d: use that node's configuration", d.path, d.Node, m.Config.NodeID)
	case d.Stage != datadir.Kafka && d.Directories != len(m.allDirs):
		m.refuse("%s is one of %d directories of an adoption, and the settings name %d: "+
			"set log.dirs and metadata.log.dir as they were then",
			d.path, d.Directories, len(m.allDirs))
	case d.Stage == datadir.Adopted && d.LogOnly == (d == m.dataDir()):
		m.refuse("%s had a different position in log.dirs at the adoption: list them in the same order", d.path)
	}
}

// checkUser checks that this process may access the directories. It also refuses to run as root on another user's
// directories, because that user could not use the new files.
func (m *machine) checkUser() {
	for _, d := range m.allDirs {
		info, err := m.FS.Stat(d.join(datadir.MetaFile))
		if err == nil {
			err = vfs.CheckAccess(m.FS, d.path)
		}
		if err != nil {
			m.refuseError(err)
		} else if os.Geteuid() == 0 && info.Owner != 0 {
			m.refuse("the files in %s belong to user %d, who could not use files that root creates there: "+
				"run this as that user, "+
				"with `sudo -u '#%d'` or a container's --user", d.path, info.Owner, info.Owner)
		}
	}
}

func (m *machine) setStage(d *directory, stage datadir.Stage) error {
	d.Stage = stage
	return datadir.SetStage(m.FS, d.path, stage, m.Config.NodeID, len(m.allDirs))
}

// brokerEntries lists the entries that Kafka or chronik has created in dir, except the lock file, meta.properties and
// .kafka.
func (m *machine) brokerEntries(dir string) ([]vfs.Info, error) {
	all, err := m.FS.ReadDir(dir)
	return slices.DeleteFunc(all, func(e vfs.Info) bool {
		inEntry := func(d *directory) bool { return vfs.Within(absolute(filepath.Join(dir, e.Name)), absolute(d.path)) }
		if slices.ContainsFunc(m.allDirs, inEntry) {
			return true // the entry is, or contains, another configured directory
		}
		return !isBrokerEntry(e)
	}), err
}

// isBrokerEntry reports whether Kafka or chronik, and not the operator, has created an entry of a log directory. A test
// compares these names with the list in docs/internals/format.md.
func isBrokerEntry(e vfs.Info) bool {
	name := strings.TrimSuffix(e.Name, ".tmp")
	switch name {
	case datadir.CleanFile, "bootstrap.checkpoint", "remote-log-index-cache", ".ballast", ".boot-id", ".damaged", journal.Dir,
		inventory.Dir, quorum.SpareDir, diskwatch.ProbeFile, ".scrub", ".repair", ".restore", "left-out",
		datadir.PossibleLossFile:
		return true
	}
	if !e.IsDir && !e.Symlink {
		return strings.HasSuffix(name, "-checkpoint")
	}
	_, isPartition := storage.ParsePartitionDir(name)
	if isPartition || strings.HasPrefix(name, datadir.MetadataLog) { // the prefix also matches renamed metadata logs
		return true
	}
	return storage.IsAsideName(name) ||
		slices.ContainsFunc([]string{"-delete", futureSuffix, "-kept"}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// futureSuffix ends the name of a replica that is being moved from another log directory.
const futureSuffix = "-future"
