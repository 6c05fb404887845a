package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Directories has all of a node's directories, locked: the data directory, with the metadata log and the node's own
// files, and the log directories, which hold the partitions. The data directory may also be a log directory
// (docs/adr/0019).
//
// The data directory records the ids of the others. So an unmounted disk is not taken for an empty log directory, nor
// an old copy for the current one.
type Directories struct {
	Data *Directory
	Logs []*Directory // in the order of log.dirs

	node   model.NodeID
	wanted string // Options.ClusterID
	logger *slog.Logger
	lost   int // number of log directories that an operator has marked as lost
}

const (
	dataSetting = "--data-dir"
	logsSetting = "--log-dirs"
)

// Options say which directories are a node's.
type Options struct {
	FS   vfs.FS
	Data string
	Logs []string // as log.dirs lists them; the data directory may be one of them
	Node model.NodeID
	// Clustered is set if the node learns its cluster id from other nodes (Joined), where it must be ClusterID if that is
	// set. A single node gives a new directory ClusterID, or else a random id.
	Clustered bool
	ClusterID string
	Logger    *slog.Logger
}

// Open locks a node's directories, and creates those that do not exist. It fails if one belongs to somebody else, or
// if one that the node has used is missing.
func Open(o Options) (d *Directories, err error) {
	d = &Directories{node: o.Node, wanted: o.ClusterID, logger: o.Logger}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	if d.Data, err = lockDirectory(o.FS, o.Data, "data", dataSetting); err != nil {
		return d, err
	}
	if err := d.checkData(); err != nil {
		return d, err
	}
	for _, path := range o.Logs {
		if err := d.openLogDirectory(o.FS, path); err != nil {
			return d, err
		}
	}
	if err := d.checkKnown(); err != nil {
		return d, err
	}
	if err := d.checkListed(); err != nil {
		return d, err
	}
	if d.Data.Losses, err = ReadPossibleLosses(o.FS, o.Data); err != nil {
		return d, err
	}
	if d.lost > 0 && !o.Clustered { // in a cluster such partitions wait for an unclean election
		if err := d.Data.Losses.Add("A log directory was declared lost", LossScope{Missing: true}); err != nil {
			return d, err
		}
	}
	return d, d.begin(o.Clustered, o.ClusterID)
}

// checkData reads the data directory's identity, and refuses a log directory or data without an identity.
func (d *Directories) checkData() error {
	if err := d.Data.readIdentity(d.node, dataSetting); err != nil {
		return err
	}
	d.Data.boot = bootID()
	if d.Data.identity().log {
		return fmt.Errorf("%s is a log directory of node %d: list it in %s, and set %s to this node's data directory",
			d.Data.Path, d.node, logsSetting, dataSetting)
	}
	if !d.Data.fresh {
		return nil
	}
	if _, err := d.Data.fs.Stat(filepath.Join(d.Data.Path, MetadataLog)); err == nil {
		return fmt.Errorf("data directory %s holds data, and the %s that identifies it is missing: put that back, "+
			"or choose another --data-dir", d.Data.Path, MetaFile)
	} else if err := ignoreNotExist(err); err != nil {
		return fmt.Errorf("look for %s in %s: %w", MetadataLog, d.Data.Path, err)
	}
	return nil
}

// openLogDirectory locks a log directory, and checks its identity.
func (d *Directories) openLogDirectory(fsys vfs.FS, path string) error {
	candidate := Directory{Path: path}
	if candidate.Absolute() == d.Data.Absolute() {
		d.Logs = append(d.Logs, d.Data)
		return nil
	}
	if _, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) &&
		slices.Contains(slices.Collect(maps.Values(d.Data.identity().logs)), candidate.Absolute()) {
		return fmt.Errorf("log directory %s is missing, and it has held partitions of this node: mount its disk, "+
			"then start the node again; if the disk is lost, see %s", path, d.howToMarkLost(path))
	}
	l, err := lockDirectory(fsys, path, "log", logsSetting)
	if errors.Is(err, vfs.ErrLocked) {
		if twice := d.lockedAs(fsys, path); twice != "" {
			return fmt.Errorf("%s and %s are one directory by two names: list it once in %s", twice, path, logsSetting)
		}
	}
	if err != nil {
		return err
	}
	d.Logs = append(d.Logs, l)
	if err := l.readIdentity(d.node, logsSetting); err != nil {
		return err
	}
	return d.checkLogDirectory(l)
}

// lockedAs returns the path of the already locked directory that has the same id as the one at path, or "".
func (d *Directories) lockedAs(fsys vfs.FS, path string) string {
	text, err := readMeta(fsys, path)
	if err != nil {
		return ""
	}
	found, err := parseIdentity(text)
	if err != nil {
		return ""
	}
	for _, other := range d.All() {
		if other.ID() == found.id {
			return other.Path
		}
	}
	return ""
}

// checkLogDirectory refuses a log directory that belongs to another node or cluster, or is a copy.
func (d *Directories) checkLogDirectory(l *Directory) error {
	found, data := l.identity(), d.Data.identity()
	held, err := l.anyRecords()
	if err != nil {
		return err
	}
	_, known := data.logs[found.id]
	for _, other := range d.All() {
		if other != l && other.ID() == found.id {
			return fmt.Errorf("log directory %s is a copy of %s (both have directory.id=%s): take it out of %s",
				l.Path, other.Path, found.id, logsSetting)
		}
	}
	switch {
	case l.fresh && held != "":
		return fmt.Errorf("log directory %s holds %s, and the %s that identifies it is missing: put that back, or choose another %s",
			l.Path, held, MetaFile, logsSetting)
	case l.fresh:
		return nil
	case !found.log:
		return fmt.Errorf("log directory %s is the data directory of a node: choose another %s, or give it as %s",
			l.Path, logsSetting, dataSetting)
	case d.Data.fresh && held == "": // the first start may have been interrupted
		return nil
	case d.Data.fresh:
		return fmt.Errorf("log directory %s belongs to node %d already, and data directory %s is empty: "+
			"mount its disk or correct %s; to start without their records, move the log directories aside, and keep them",
			l.Path, d.node, d.Data.Path, dataSetting)
	case found.cluster != "" && found.cluster != data.cluster:
		return fmt.Errorf("log directory %s belongs to cluster %s, and data directory %s to cluster %s: choose another %s",
			l.Path, found.cluster, d.Data.Path, data.cluster, logsSetting)
	case !known && held != "":
		return fmt.Errorf("log directory %s holds %s, but data directory %s does not know it: it may be an old copy; "+
			"give the one that this node had, or move its contents aside, and keep them", l.Path, held, d.Data.Path)
	}
	return nil
}

// anyRecords is anyPartition, or the journal's name. After a crash that may have records of partitions that were moved out since.
func (d *Directory) anyRecords() (string, error) {
	if held, err := d.anyPartition(); held != "" || err != nil {
		return held, err
	}
	if needed, err := journal.IsNeeded(d.fs, d.Path); !needed {
		return "", err
	}
	return journal.Dir, nil
}

// anyPartition returns the name of any one partition in the directory, or "" if there is none.
func (d *Directory) anyPartition() (string, error) {
	entries, err := d.fs.ReadDir(d.Path)
	if err != nil {
		return "", fmt.Errorf("look into %s: %w", d.Path, err)
	}
	for _, e := range entries {
		if _, ok := storage.ParsePartitionDir(e.Name); ok && e.IsDir && e.Name != MetadataLog {
			return e.Name, nil
		}
	}
	return "", nil
}

// checkKnown checks that each log directory recorded in the data directory is still listed, or is empty, or was
// marked as lost by an operator.
func (d *Directories) checkKnown() error {
	data := d.Data.identity()
	for id, path := range data.logs {
		at := slices.IndexFunc(d.Logs, func(l *Directory) bool { return l.ID() == id })
		switch {
		case path == lostPath:
			d.lost++
			continue
		case at >= 0 && d.Logs[at].Absolute() != path:
			d.logger.Info("A log directory is at another path than before", "path", d.Logs[at].Absolute(), "before", path)
			continue
		case at >= 0:
			continue
		}
		if slices.ContainsFunc(d.Logs, func(l *Directory) bool { return l.Absolute() == path }) {
			return fmt.Errorf("log directory %s is not the one that was there before (directory.id=%s): "+
				"mount the disk that was there, then start the node again; if that is lost, see %s", path, id, d.howToMarkLost(path))
		}
		if !d.retired(id, path) {
			return fmt.Errorf("log directory %s has held partitions of this node and is not listed: add it to %s; "+
				"if its disk is lost, see %s", path, logsSetting, d.howToMarkLost(path))
		}
		d.logger.Info("A log directory without partitions is not listed any more", "path", path)
	}
	return nil
}

// howToMarkLost tells an operator how to mark a log directory as lost.
func (d *Directories) howToMarkLost(path string) string {
	path = (&Directory{Path: path}).Absolute()
	for id, known := range d.Data.identity().logs {
		if known == path {
			return fmt.Sprintf("the line %s%s in %s, and write %s for its path",
				logDirPrefix, id, filepath.Join(d.Data.Path, MetaFile), lostPath)
		}
	}
	return filepath.Join(d.Data.Path, MetaFile)
}

// retired reports whether an unlisted log directory is still at its old path and has no records.
func (d *Directories) retired(id model.DirectoryID, path string) bool {
	old := &Directory{fs: d.Data.fs, Path: path}
	if err := old.readIdentity(d.node, logsSetting); err != nil || old.fresh || old.ID() != id {
		return false
	}
	held, err := old.anyRecords()
	return err == nil && held == ""
}

// checkListed refuses a data directory that has partitions but is not listed as a log directory.
func (d *Directories) checkListed() error {
	if slices.Contains(d.Logs, d.Data) {
		return nil
	}
	held, err := d.Data.anyPartition()
	if err == nil && held != "" {
		err = fmt.Errorf("data directory %s holds partitions (%s), and is not listed in %s: list it there too; "+
			"move its partitions to the others before you take it out", d.Data.Path, held, logsSetting)
	}
	return err
}

// begin removes the clean-shutdown markers, and writes new identities: those of log directories first, so that the
// data directory never records one that does not exist.
//
// A crash in between leaves an empty log directory that the data directory does not know, which the next start
// accepts.
func (d *Directories) begin(clustered bool, clusterID string) error {
	clean := true
	for _, each := range d.All() {
		if err := each.removeCleanMarker(); err != nil {
			return err
		}
		each.mendIdentity(d.logger)
		each.Clean = each.Clean || each.fresh && each != d.Data
		clean = clean && each.Clean
	}
	if d.Data.fresh && !clustered {
		d.Data.mu.identity.cluster = cmp.Or(clusterID, model.NewUUID().String())
	}
	known := make(map[model.DirectoryID]string)
	for _, l := range d.Logs {
		if l == d.Data {
			continue
		}
		known[l.ID()] = l.Absolute()
		if err := d.writeLogIdentity(l); err != nil {
			return err
		}
	}
	if before := d.Data.identity(); d.Data.fresh || !maps.Equal(before.logs, known) {
		err := d.Data.write(func(i *identity) {
			i.logs = known
			if d.lost > 0 && clustered {
				i.id = model.NewUUID() // so that the node's replicas count as Lost until they have caught up
			}
		})
		if err != nil {
			return err
		}
	}
	if d.lost > 0 {
		d.logger.Warn("Log directories are lost, as "+MetaFile+" says; their replicas are copied from other nodes, "+
			"and partitions without another replica have lost their records, unless an object store has them", "directories", d.lost)
	}
	return d.readRebooted(clean)
}

// readRebooted sets Rebooted. If it is set although all directories are marked as clean, the marks are left over from another run.
func (d *Directories) readRebooted(clean bool) error {
	last, err := d.Data.readLastRun(clean)
	d.Data.Rebooted = last.rebooted(d.Data.boot)
	if clean && d.Data.Rebooted {
		for _, each := range d.All() {
			each.Clean = false
		}
	}
	return err
}

// writeLogIdentity writes a log directory's identity, unless it is up to date.
func (d *Directories) writeLogIdentity(l *Directory) error {
	cluster := d.Data.ClusterID()
	if !l.fresh && l.ClusterID() == cluster {
		return nil
	}
	return l.write(func(i *identity) { i.cluster, i.log = cluster, true })
}

// All returns the data directory and the log directories, each once.
func (d *Directories) All() []*Directory {
	var all []*Directory
	if d.Data != nil {
		all = append(all, d.Data)
	}
	for _, l := range d.Logs {
		if l != d.Data {
			all = append(all, l)
		}
	}
	return all
}

// Clean reports whether the last shutdown was clean in all directories.
func (d *Directories) Clean() bool {
	return !slices.ContainsFunc(d.All(), func(each *Directory) bool { return !each.Clean })
}

// Joined records the cluster id in all directories. It does nothing for "", which means not known yet.
func (d *Directories) Joined(cluster string) error {
	switch known := d.Data.ClusterID(); {
	case cluster == "" || cluster == known:
		return nil
	case known != "":
		return fmt.Errorf("data directory %s belongs to cluster %s, and the other nodes are of cluster %s: "+
			"keep this directory, and correct --peers or --data-dir", d.Data.Path, known, cluster)
	case d.wanted != "" && !model.SameClusterID(d.wanted, cluster):
		return fmt.Errorf("this node's variables name cluster %s, and the other nodes are of cluster %s: "+
			"give it that id, as in CLUSTER_ID=%[2]s, or correct the addresses of the other nodes", d.wanted, cluster)
	}
	if err := d.Data.write(func(i *identity) { i.cluster = cluster }); err != nil {
		return err
	}
	for _, l := range d.Logs {
		if l == d.Data {
			continue
		}
		if err := d.writeLogIdentity(l); err != nil {
			return err
		}
	}
	return nil
}

// MarkClean writes the clean-shutdown markers, once everything else is durable. recovered says that the node has
// opened all its logs. Otherwise, only directories that were clean at startup are marked.
func (d *Directories) MarkClean(recovered bool) error {
	if recovered || d.Clean() {
		if err := d.Data.noteCleanStop(); err != nil {
			return err
		}
	}
	for _, each := range d.All() {
		if !recovered && !each.Clean {
			continue
		}
		if err := each.markClean(); err != nil {
			return err
		}
	}
	return nil
}

// Close unlocks the directories.
func (d *Directories) Close() error {
	var errs []error
	for _, each := range d.All() {
		errs = append(errs, each.lock.Close())
	}
	return errors.Join(errs...)
}
