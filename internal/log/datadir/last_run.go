package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// BootFile and CleanFile say whether writes that were not synced may be lost. But `cp -a old/* new/` leaves both behind, and keeps
// those that new/ had. So lastRunFile says the same under a name without a dot. It is stale if an earlier release has run last, so it
// can only add to the doubt, and stands in only for a BootFile that is missing.
const (
	// lastRunFile has the boot id of the last run that registered, or stoppedCleanly. It has a fixed length of less than a sector, and
	// is overwritten in place, which is atomic and needs no free space.
	lastRunFile    = "last-run-checkpoint"
	lastRunBytes   = 64
	stoppedCleanly = "stopped"
)

// lastRun is what the files of a data directory say about the last run that registered.
type lastRun struct {
	fresh   bool // the directory is new
	clean   bool // all directories had CleanFile
	hasBoot bool
	boot    string // the content of BootFile
	hasCopy bool
	copied  string // the content of lastRunFile
}

// rebooted reports whether the machine, whose boot id is now given, may have gone down under that run.
func (r lastRun) rebooted(now string) bool {
	differs := func(boot string) bool { return now == "" || boot != now }
	running := r.hasCopy && r.copied != stoppedCleanly
	switch {
	case running && (!r.hasBoot || differs(r.copied)):
		return true
	case r.clean:
		return false
	case r.hasBoot:
		return differs(r.boot)
	}
	return !r.hasCopy && !r.fresh
}

func (d *Directory) readLastRun(clean bool) (r lastRun, err error) {
	r.fresh, r.clean = d.fresh, clean
	if r.boot, r.hasBoot, err = d.readSmall(BootFile); err != nil {
		return r, err
	}
	r.copied, r.hasCopy, err = d.readSmall(lastRunFile)
	return r, err
}

func (d *Directory) readSmall(name string) (text string, exists bool, err error) {
	data, err := vfs.ReadFile(d.fs, filepath.Join(d.Path, name), metaBytesMax)
	return strings.TrimSpace(string(data)), err == nil, ignoreNotExist(err)
}

// NoteBoot records the machine's boot id. Call it once this run has registered.
func (d *Directory) NoteBoot() error {
	if text, exists, _ := d.readSmall(BootFile); !exists || text != d.boot { // one that cannot be read is written again
		path := filepath.Join(d.Path, BootFile)
		if err := vfs.WriteFileAtomically(d.fs, path, []byte(d.boot)); err != nil {
			return fmt.Errorf("write %s: %w", path, err)
		}
	}
	return d.writeLastRun(d.boot)
}

// ForgetBoot has the next start assume a reboot. It is for a run whose disk has failed: writes that were not synced may be lost although the
// machine stays up. It syncs nothing, since a real reboot shows anyway.
func (d *Directory) ForgetBoot() error {
	return ignoreNotExist(d.fs.Remove(filepath.Join(d.Path, BootFile)))
}

// writeLastRun durably replaces the content of lastRunFile. A disk that has no room for a new file does without it.
func (d *Directory) writeLastRun(text string) error {
	path, data := filepath.Join(d.Path, lastRunFile), fmt.Appendf(nil, "%-*s\n", lastRunBytes-1, text)
	var err error
	if info, missing := d.fs.Stat(path); missing == nil && info.Size == lastRunBytes {
		err = overwrite(d.fs, path, data)
	} else if err = vfs.WriteFileAtomically(d.fs, path, data); vfs.IsNoSpace(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func overwrite(fsys vfs.FS, path string, data []byte) (err error) {
	f, err := fsys.OpenReadWrite(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	return f.SyncData()
}

// noteCleanStop updates lastRunFile, if a run has registered.
func (d *Directory) noteCleanStop() error {
	if registered, err := d.HasRegistered(); !registered {
		return err
	}
	return d.writeLastRun(stoppedCleanly)
}

// HasRegistered reports whether a run on this data directory has applied its own registration. The normal epochs show that in a copy
// without dot files that an earlier release has written.
func (d *Directory) HasRegistered() (bool, error) {
	for _, name := range []string{BootFile, lastRunFile, "normal-epoch-checkpoint"} {
		if _, err := d.fs.Stat(filepath.Join(d.Path, name)); !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// HasServed reports whether a node has registered with these directories. Hidden files that an operator has overlooked when
// emptying them do not count.
func (d *Directories) HasServed() (bool, error) {
	if d.Data.fresh {
		return false, nil
	}
	return d.Data.HasRegistered()
}

// bootID returns Linux's boot id, or "" on other systems.
func bootID() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// CheckDotFiles refuses a directory that was copied without its dot files while its journal had records. The original probably still
// has them, and a start would give them up for good. It has to come before LockFile is created.
func CheckDotFiles(fsys vfs.FS, path string) error {
	for _, name := range []string{LockFile, journal.Dir} {
		if _, err := fsys.Stat(filepath.Join(path, name)); !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}
	if needed, err := journal.IsNeeded(fsys, path); !needed {
		return err
	}
	return fmt.Errorf("directory %s was copied without the files whose names begin with a dot, and %s had acknowledged records: "+
		"copy it again with them, as by `cp -a OLD/. NEW/`; if they are gone for good, make an empty directory %s to go on without",
		path, journal.Dir, filepath.Join(path, journal.Dir))
}
