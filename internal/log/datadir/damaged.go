package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// damagedFile, in the data directory, lists what the cluster has yet to be told: the directory names of damaged replicas, one per
	// line, and allReplicas.
	damagedFile     = ".damaged"
	damagedBytesMax = 16 << 20
	// allReplicas stands for MarkIncomplete.
	allReplicas = "*"
	// incompleteFile is empty, and repeats allReplicas under a name that a copy without dot files keeps.
	incompleteFile = "incomplete-checkpoint"
)

// MarkIncomplete durably records that every replica of the node may lack its newest records. They count as lost until they
// have caught up. It is called for the data directory, before the node registers or before it is unfenced.
func (d *Directory) MarkIncomplete() error {
	if err := d.changeDamaged(func(names []string) []string { return append(names, allReplicas) }); err != nil {
		return err
	}
	d.damagedMu.Lock()
	defer d.damagedMu.Unlock()
	return vfs.WriteFileAtomically(d.fs, filepath.Join(d.Path, incompleteFile), nil)
}

// Incomplete reports whether MarkIncomplete was called. A list that cannot be understood counts as that.
func (d *Directory) Incomplete() (bool, error) {
	if _, repeated, err := d.readSmall(incompleteFile); repeated || err != nil {
		return repeated, err
	}
	names, err := d.readDamaged()
	return slices.Contains(names, allReplicas), err
}

// ClearIncomplete undoes MarkIncomplete, once the cluster knows.
func (d *Directory) ClearIncomplete() error {
	if err := removeDurably(d.fs, filepath.Join(d.Path, incompleteFile)); err != nil {
		return err
	}
	return d.changeDamaged(func(names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return name == allReplicas })
	})
}

func (d *Directory) readDamaged() ([]string, error) {
	path := filepath.Join(d.Path, damagedFile)
	text, err := vfs.ReadFile(d.fs, path, damagedBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	names := strings.Fields(string(text))
	for i, name := range names {
		if _, ok := storage.ParsePartitionDir(name); !ok {
			names[i] = allReplicas
		}
	}
	if len(names) == 0 {
		return []string{allReplicas}, nil
	}
	return names, nil
}

// changeDamaged durably changes the list. The file exists only while the list is not empty.
func (d *Directory) changeDamaged(change func([]string) []string) error {
	d.damagedMu.Lock()
	defer d.damagedMu.Unlock()
	names, err := d.readDamaged()
	if err != nil {
		return err
	}
	path := filepath.Join(d.Path, damagedFile)
	if names = slices.Compact(change(names)); len(names) > 0 {
		err = vfs.WriteFileAtomically(d.fs, path, []byte(strings.Join(names, "\n")+"\n"))
	} else {
		err = removeDurably(d.fs, path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// SetDamagedAside sets aside the replicas that a release up to 0.7 has listed as damaged, and returns their names. It gives
// the data directory a new id, so that all of the node's replicas count as Lost until they have caught up.
//
// The list is removed last, so a crash after any step repeats the whole.
func (d *Directories) SetDamagedAside() ([]string, error) {
	names, err := d.Data.readDamaged()
	if names = slices.DeleteFunc(names, func(name string) bool { return name == allReplicas }); len(names) == 0 {
		return nil, err
	}
	if err := d.Data.RenewID(); err != nil {
		return nil, err
	}
	for _, l := range d.Logs {
		if err := l.setDamagedAside(names); err != nil {
			return nil, err
		}
	}
	return names, d.Data.changeDamaged(func([]string) []string { return nil })
}

// setDamagedAside renames those of the named partition directories that are in d to *-damaged.
func (d *Directory) setDamagedAside(names []string) error {
	for _, name := range names {
		dir := filepath.Join(d.Path, filepath.Base(name))
		if err := d.fs.Rename(dir, fmt.Sprintf("%s.%s-damaged", dir, model.NewUUID())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("set the damaged %s aside: %w", dir, err)
		}
	}
	return d.fs.SyncDir(d.Path)
}

// DiskLost reports whether an operator has marked a log directory as lost since the last start.
func (d *Directories) DiskLost() bool { return d.lost > 0 }
