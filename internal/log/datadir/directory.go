package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Files of the data directory that belong to the node as a whole.
const (
	// LockFile is locked by the process that uses the directory.
	LockFile = ".lock"
	// MetadataLog is the directory of the metadata log. A node's first start creates it, after MetaFile.
	MetadataLog = storage.MetadataLogDir
	// CleanFile marks a clean shutdown. It is written last, and removed durably before anything else is written.
	CleanFile = ".kafka_cleanshutdown"
	// BootFile has the machine's boot id as of the node's last registration.
	BootFile = ".boot-id"
)

// Directory is a data directory or a log directory, which this process has locked.
type Directory struct {
	Path string // as it was given
	// Clean is set if the last shutdown was clean.
	Clean bool
	// Rebooted is set for the data directory if the last shutdown was not clean and the machine has rebooted since,
	// so that unsynced writes may be lost.
	Rebooted bool
	// Losses is set for the data directory.
	Losses *PossibleLosses

	fs   vfs.FS
	lock io.Closer
	// fresh is set if the directory had no identity before this start.
	fresh bool
	boot  string // the machine's boot id, or "" if unknown

	damagedMu sync.Mutex // held by changeDamaged

	mu struct {
		sync.Mutex
		// identity's cluster is made up by the first node of it; "" where the node has not
		// heard of it yet.
		identity identity
	}
}

// lockDirectory creates a directory if it does not exist, and locks it.
func lockDirectory(fsys vfs.FS, path, what, setting string) (*Directory, error) {
	if err := vfs.MkdirAllSynced(fsys, path); err != nil {
		return nil, fmt.Errorf("%s directory %s (%s) cannot be made: %w", what, path, setting, err)
	}
	if err := CheckDotFiles(fsys, path); err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(filepath.Join(path, LockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s directory %s is in use by another process; stop that, or choose another with %s: %w",
			what, path, setting, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s directory %s cannot be locked: %w", what, path, err)
	}
	return &Directory{fs: fsys, Path: path, lock: lock}, nil
}

// removeCleanMarker durably removes the clean-shutdown marker, so that a crash from now on counts as one.
//
// It syncs the directory also if there is no marker. A killed process may have made a partition's directory without syncing
// its name, and a power loss would take it with all the records that this run writes there.
func (d *Directory) removeCleanMarker() error {
	marker := filepath.Join(d.Path, CleanFile)
	_, err := d.fs.Stat(marker)
	d.Clean = err == nil
	if d.Clean {
		err = d.fs.Remove(marker)
	}
	if ignoreNotExist(err) != nil {
		return fmt.Errorf("remove %s: %w", marker, err)
	}
	return d.fs.SyncDir(d.Path)
}

// removeDurably removes a file, which may be missing.
func removeDurably(fsys vfs.FS, path string) error {
	if err := ignoreNotExist(fsys.Remove(path)); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// HasClusterID reports whether a data directory has a cluster id. Until then nothing can be stored in it.
func HasClusterID(fsys vfs.FS, path string) (bool, error) {
	text, err := readMeta(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read %s: %w", filepath.Join(path, MetaFile), err)
	}
	found, err := parseIdentity(text)
	if err != nil {
		return true, nil //nolint:nilerr // Open reports what is wrong with it
	}
	return found.cluster != "", nil
}

// readIdentity reads the directory's meta.properties, and refuses one of another node or program. Without the file
// the directory is fresh.
func (d *Directory) readIdentity(node model.NodeID, setting string) error {
	path := filepath.Join(d.Path, MetaFile)
	text, err := readMeta(d.fs, d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		d.fresh = true
		d.mu.identity = identity{node: node, id: model.NewUUID(), logs: make(map[model.DirectoryID]string)}
		return nil
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	found, err := parseIdentity(text)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case found.stage.refusal(d.Path) != nil:
		return found.stage.refusal(d.Path)
	case found.node != node:
		return fmt.Errorf("directory %s belongs to node %d, and this node is %d: set --node-id %d, or choose another %s",
			d.Path, found.node, node, found.node, setting)
	}
	d.mu.identity = found
	return nil
}

// write durably changes the directory's identity.
func (d *Directory) write(change func(*identity)) error {
	d.mu.Lock()
	next := d.mu.identity
	next.logs = maps.Clone(next.logs)
	change(&next)
	d.mu.identity = next
	d.mu.Unlock()
	path := filepath.Join(d.Path, MetaFile)
	if err := writeMeta(d.fs, d.Path, &next); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// identity has the cluster id that the cluster's first node chose, or "" until this node learns it.
func (d *Directory) identity() identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.identity
}

// ID returns the directory's id. The node registers with that of the data directory.
func (d *Directory) ID() model.DirectoryID { return d.identity().id }

// ClusterID returns the id of the directory's cluster, or "" if it is not known yet.
func (d *Directory) ClusterID() string { return d.identity().cluster }

// Absolute returns the directory's absolute path, which is what clients see.
func (d *Directory) Absolute() string {
	if path, err := filepath.Abs(d.Path); err == nil {
		return path
	}
	return filepath.Clean(d.Path)
}

// RenewID gives the directory a new id, which tells the controller that it has lost data.
func (d *Directory) RenewID() error {
	return d.write(func(i *identity) { i.id = model.NewUUID() })
}

// CheckPresent returns an error if the directory has been removed, renamed or emptied.
func (d *Directory) CheckPresent() error {
	for _, name := range []string{MetaFile, MetaCopyFile} {
		if _, err := d.fs.Stat(filepath.Join(d.Path, name)); !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	return fmt.Errorf("%s was removed, renamed or emptied while the node was running: put it back", d.Path)
}

// Empty reports whether the node has not begun or joined a cluster yet.
func (d *Directory) Empty() (bool, error) {
	_, err := d.fs.Stat(filepath.Join(d.Path, MetadataLog))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}

// markClean writes the clean-shutdown marker.
func (d *Directory) markClean() error {
	path := filepath.Join(d.Path, CleanFile)
	if err := vfs.WriteFileAtomically(d.fs, path, nil); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
