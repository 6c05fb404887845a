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
	"strings"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/vfs"
)

// Directories are those of a node, all locked: the data directory, with the metadata log
// and what belongs to the node as a whole, and the log directories, which hold the
// partitions. The data directory may be one of these (docs/adr/0019).
//
// The data directory knows the ids of the others, so that none is begun anew because its
// disk is not mounted, and no old copy of one is taken for it.
type Directories struct {
	Data *Directory
	Logs []*Directory // in the order of log.dirs

	node    model.NodeID
	logger  *slog.Logger
	givenUp int // log directories that are lost, as a person has said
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
	// Clustered: the node learns its cluster's id from others (Joined). One that is alone
	// gives a new directory ClusterID, or else a random id.
	Clustered bool
	ClusterID string
	Logger    *slog.Logger
}

// Open locks a node's directories, makes those that do not exist, and refuses
// what may not be all of the node's, or not the node's.
func Open(o Options) (d *Directories, err error) {
	d = &Directories{node: o.Node, logger: o.Logger}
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
	return d, d.begin(o.Clustered, o.ClusterID)
}

func (d *Directories) checkData() error {
	if err := d.Data.readIdentity(d.node, dataSetting); err != nil {
		return err
	}
	d.Data.boot = bootID()
	if d.Data.identity().log {
		return fmt.Errorf("%s is a log directory of node %d: list it in %s, and give as %s the data directory that this node had", d.Data.Path, d.node, logsSetting, dataSetting)
	}
	if !d.Data.fresh {
		return nil
	}
	if _, err := d.Data.fs.Stat(filepath.Join(d.Data.Path, MetadataLog)); err == nil {
		return fmt.Errorf("data directory %s holds data, and the %s that says whose is missing: put that back, or choose another --data-dir", d.Data.Path, metaFile)
	} else if err := ignoreNotExist(err); err != nil {
		return fmt.Errorf("look for %s in %s: %w", MetadataLog, d.Data.Path, err)
	}
	return nil
}

// openLogDirectory locks a log directory, and finds out whose it is.
func (d *Directories) openLogDirectory(fsys vfs.FS, path string) error {
	candidate := Directory{Path: path}
	if candidate.Absolute() == d.Data.Absolute() {
		d.Logs = append(d.Logs, d.Data)
		return nil
	}
	if _, err := fsys.Stat(path); errors.Is(err, fs.ErrNotExist) && slices.Contains(slices.Collect(maps.Values(d.Data.identity().logs)), candidate.Absolute()) {
		return fmt.Errorf("log directory %s is missing, and it has held partitions of this node: mount its disk, then start the node again; if the disk is lost, see %s", path, d.howToGiveUp(path))
	}
	l, err := lockDirectory(fsys, path, "log", logsSetting)
	if errors.Is(err, vfs.ErrLocked) {
		if twice := d.lockedHere(fsys, path); twice != "" {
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

// lockedHere is the directory of this node that has the identity of the one at a path.
func (d *Directories) lockedHere(fsys vfs.FS, path string) string {
	text, err := vfs.ReadFile(fsys, filepath.Join(path, metaFile), metaBytesMax)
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

// checkLogDirectory refuses a log directory that is not this node's, or not as this node
// has left it.
func (d *Directories) checkLogDirectory(l *Directory) error {
	found, data := l.identity(), d.Data.identity()
	held, err := l.holds()
	if err != nil {
		return err
	}
	_, known := data.logs[found.id]
	for _, other := range d.All() {
		if other != l && other.ID() == found.id {
			return fmt.Errorf("log directory %s is a copy of %s (both have directory.id=%s): take it out of %s", l.Path, other.Path, found.id, logsSetting)
		}
	}
	switch {
	case l.fresh && held != "":
		return fmt.Errorf("log directory %s holds %s, and the %s that says whose is missing: put that back, or choose another %s", l.Path, held, metaFile, logsSetting)
	case l.fresh:
		return nil
	case !found.log:
		return fmt.Errorf("log directory %s is the data directory of a node: choose another %s, or give it as %s", l.Path, logsSetting, dataSetting)
	case d.Data.fresh && held == "": // a first start that was cut short, perhaps
		return nil
	case d.Data.fresh:
		return fmt.Errorf("log directory %s belongs to node %d already, and data directory %s is empty: mount its disk or correct %s; to begin anew, empty the log directories too", l.Path, d.node, d.Data.Path, dataSetting)
	case found.cluster != "" && found.cluster != data.cluster:
		return fmt.Errorf("log directory %s belongs to cluster %s, and data directory %s to cluster %s: choose another %s", l.Path, found.cluster, d.Data.Path, data.cluster, logsSetting)
	case !known && held != "":
		return fmt.Errorf("log directory %s holds %s, and is none that data directory %s knows: it may be an old copy; give the one that this node had, or empty it", l.Path, held, d.Data.Path)
	}
	return nil
}

// holds is the name of a partition that is in the directory; "": there is none.
func (d *Directory) holds() (string, error) {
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

// checkKnown: what the data directory knows of is there, or holds nothing any more, or a
// person has said that it is lost.
func (d *Directories) checkKnown() error {
	data := d.Data.identity()
	for id, path := range data.logs {
		at := slices.IndexFunc(d.Logs, func(l *Directory) bool { return l.ID() == id })
		switch {
		case path == givenUp:
			d.givenUp++
			continue
		case at >= 0 && d.Logs[at].Absolute() != path:
			d.logger.Info("A log directory is at another path than before", "path", d.Logs[at].Absolute(), "before", path)
			continue
		case at >= 0:
			continue
		}
		if slices.ContainsFunc(d.Logs, func(l *Directory) bool { return l.Absolute() == path }) {
			return fmt.Errorf("log directory %s is another than it was (directory.id=%s): mount the disk that was there, then start the node again; if that is lost, see %s", path, id, d.howToGiveUp(path))
		}
		if !d.retired(id, path) {
			return fmt.Errorf("log directory %s has held partitions of this node and is not listed: add it to %s; if its disk is lost, see %s", path, logsSetting, d.howToGiveUp(path))
		}
		d.logger.Info("A log directory without partitions is not listed any more", "path", path)
	}
	return nil
}

// howToGiveUp tells where a person writes that a log directory is lost.
func (d *Directories) howToGiveUp(path string) string {
	path = (&Directory{Path: path}).Absolute()
	for id, known := range d.Data.identity().logs {
		if known == path {
			return fmt.Sprintf("the line %s%s in %s, and write %s for its path", logDirPrefix, id, filepath.Join(d.Data.Path, metaFile), givenUp)
		}
	}
	return filepath.Join(d.Data.Path, metaFile)
}

// retired reports whether a log directory is at its old path and holds nothing.
func (d *Directories) retired(id model.DirectoryID, path string) bool {
	old := &Directory{fs: d.Data.fs, Path: path}
	if err := old.readIdentity(d.node, logsSetting); err != nil || old.fresh || old.ID() != id {
		return false
	}
	held, err := old.holds()
	return err == nil && held == ""
}

// checkListed: no partition is left behind in the data directory.
func (d *Directories) checkListed() error {
	if slices.Contains(d.Logs, d.Data) {
		return nil
	}
	held, err := d.Data.holds()
	if err == nil && held != "" {
		err = fmt.Errorf("data directory %s holds partitions (%s), and is not listed in %s: list it there too; move its partitions to the others before you take it out", d.Data.Path, held, logsSetting)
	}
	return err
}

// begin takes the clean-stop markers, and notes what is new: in a log directory first,
// so that what the data directory knows of is there.
//
// A crash in between leaves a log directory that the data directory does not know of, and
// that holds nothing: the next start takes it as it is.
func (d *Directories) begin(clustered bool, clusterID string) error {
	clean := true
	for _, each := range d.All() {
		if err := each.takeMarker(); err != nil {
			return err
		}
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
		if err := d.note(l); err != nil {
			return err
		}
	}
	if before := d.Data.identity(); d.Data.fresh || !maps.Equal(before.logs, known) {
		err := d.Data.write(func(i *identity) {
			i.logs = known
			if d.givenUp > 0 && clustered {
				i.id = model.NewUUID() // its copies do not count before their leaders have seen to them
			}
		})
		if err != nil {
			return err
		}
	}
	if d.givenUp > 0 {
		d.logger.Warn("Log directories are given up, as "+metaFile+" says; what they held is copied anew from other nodes, and begins anew where there are none", "directories", d.givenUp)
	}
	if clean {
		return nil
	}
	return d.Data.readBoot()
}

// note writes whose a log directory is, where that is not there yet.
func (d *Directories) note(l *Directory) error {
	cluster := d.Data.ClusterID()
	if !l.fresh && l.ClusterID() == cluster {
		return nil
	}
	return l.write(func(i *identity) { i.cluster, i.log = cluster, true })
}

// All are the data directory and the log directories, each once.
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

// Clean: the last process closed everything in order.
func (d *Directories) Clean() bool {
	return !slices.ContainsFunc(d.All(), func(each *Directory) bool { return !each.Clean })
}

// Joined notes which cluster the directories belong to; "" is not known yet.
func (d *Directories) Joined(cluster string) error {
	switch known := d.Data.ClusterID(); {
	case cluster == "" || cluster == known:
		return nil
	case known != "":
		return fmt.Errorf("data directory %s belongs to cluster %s, and the other nodes are of cluster %s: choose another --data-dir, or correct --peers", d.Data.Path, known, cluster)
	}
	if err := d.Data.write(func(i *identity) { i.cluster = cluster }); err != nil {
		return err
	}
	for _, l := range d.Logs {
		if l == d.Data {
			continue
		}
		if err := d.note(l); err != nil {
			return err
		}
	}
	return nil
}

// DropCondemned sets aside the copies that an earlier run has found damaged, and gives
// the data directory another id: they, and for want of anything better all the others, do
// not count until their leaders have seen to them. It returns their names.
//
// A crash after any step comes back here: the file goes last.
func (d *Directories) DropCondemned() ([]string, error) {
	path := filepath.Join(d.Data.Path, condemnedFile)
	text, err := vfs.ReadFile(d.Data.fs, path, condemnedBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if err := d.Data.Renew(); err != nil {
		return nil, err
	}
	names := strings.Fields(string(text))
	for _, l := range d.Logs {
		if err := l.setDamagedAside(names); err != nil {
			return nil, err
		}
	}
	if err := d.Data.fs.Remove(path); err != nil {
		return nil, fmt.Errorf("remove %s: %w", path, err)
	}
	return names, d.Data.fs.SyncDir(d.Data.Path)
}

// setDamagedAside renames those of some copies that are here.
func (d *Directory) setDamagedAside(names []string) error {
	for _, name := range names {
		dir := filepath.Join(d.Path, filepath.Base(name))
		if err := d.fs.Rename(dir, fmt.Sprintf("%s.%s-damaged", dir, model.NewUUID())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("set the damaged %s aside: %w", dir, err)
		}
	}
	return d.fs.SyncDir(d.Path)
}

// MarkClean writes the clean-stop markers, where not of all then of those that were closed
// in order before; everything else is durable by now.
func (d *Directories) MarkClean(recovered bool) error {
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

func (d *Directories) Close() error {
	var errs []error
	for _, each := range d.All() {
		errs = append(errs, each.lock.Close())
	}
	return errors.Join(errs...)
}
