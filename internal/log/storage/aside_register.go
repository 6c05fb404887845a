package storage

import (
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Aside is a directory or file with records that were set aside.
type Aside struct {
	Path string
	Kind AsideKind
	// Of is the zero value for a journal, and for a name that had to be shortened.
	Of model.TopicPartition
	// Expires is zero for what stays until an operator removes it.
	Expires time.Time
	// Evicted is set for AsideUnconfirmed.
	Evicted Evicted

	disk *Disk
}

// asideRegister lists all that is set aside on a disk. It is rebuilt from the names at each start. An entry is made before its
// directory, and an operator may remove the directory at any time, so readers check that it exists.
type asideRegister struct {
	mu     sync.Mutex // a leaf
	byPath map[string]Aside
}

func (d *Disk) addAside(a Aside) Aside {
	a.disk = d
	r := &d.asides
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byPath == nil {
		r.byPath = make(map[string]Aside)
	}
	r.byPath[a.Path] = a
	return a
}

// RegisterAside registers an entry of the disk's directory, if its name says that it was set aside.
func (d *Disk) RegisterAside(name string) (Aside, bool) {
	a, ok := parseAside(name)
	if !ok {
		return Aside{}, false
	}
	a.Path = filepath.Join(d.dir, name)
	return d.addAside(a), true
}

// NewAside registers a new name for a directory with records of a partition. The caller makes the directory.
func (d *Disk) NewAside(tp model.TopicPartition, kind AsideKind) Aside {
	a, _ := d.RegisterAside(uniqueName(tp, kind.newSuffix()))
	return a
}

// Asides returns what is set aside on the disk, in no particular order.
func (d *Disk) Asides() []Aside {
	d.asides.mu.Lock()
	all := slices.Collect(maps.Values(d.asides.byPath))
	d.asides.mu.Unlock()
	return slices.DeleteFunc(all, func(a Aside) bool {
		_, err := d.fs.Stat(a.Path)
		return isNotExist(err)
	})
}

// Expired reports whether the records' time is up.
func (a Aside) Expired(now time.Time) bool { return !a.Expires.IsZero() && !now.Before(a.Expires) }

// Remove removes the records, and their entry in the register.
func (a Aside) Remove() error {
	if err := a.disk.fs.RemoveAll(a.Path); err != nil {
		return err
	}
	r := &a.disk.asides
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byPath, a.Path)
	return nil
}
