package sweep

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Damage is what happens to a file or a directory.
type Damage string

// The kinds of damage. A directory cannot be shortened or flipped.
const (
	Missing   Damage = "missing"
	Empty     Damage = "empty"
	Shortened Damage = "shortened"
	Flipped   Damage = "flipped"
	// Outdated puts back what was there after an earlier clean stop, and Stale what was there after an earlier crash. Both also
	// bring back what has been deleted since.
	Outdated Damage = "outdated"
	Stale    Damage = "stale"
)

// file is a file or a directory of a data directory.
type file struct {
	path  string
	isDir bool
}

// wholeDisk is the target that stands for the data directory itself.
const wholeDisk = "."

// listTargets returns all that a disk's data directory has, by target. A target is a relative path in which an offset is replaced
// by its rank, as in "plain-0/#1.log": the offsets of internal topics differ from run to run.
func listTargets(disk vfs.FS) map[string]file {
	targets := map[string]file{wholeDisk: {dataDir, true}}
	number := regexp.MustCompile(`[0-9-]{10,}`)
	seen := map[string]int{}
	walk(disk, dataDir, func(f file) {
		relative := strings.TrimPrefix(filepath.ToSlash(f.path), dataDir+"/")
		pattern := number.ReplaceAllString(relative, "#")
		targets[strings.Replace(pattern, "#", fmt.Sprint("#", seen[pattern]), 1)] = f
		seen[pattern]++
	})
	return targets
}

// walk visits all below a directory, in the order of the names.
func walk(disk vfs.FS, dir string, visit func(file)) {
	entries, _ := disk.ReadDir(dir) // none if it is a file
	for _, e := range entries {
		f := file{path.Join(dir, e.Name), e.IsDir}
		visit(f)
		walk(disk, f.path, visit)
	}
}

// contentOf returns a file's content, and nothing for a directory or a file that is missing.
func contentOf(disk vfs.FS, name string) []byte {
	const bytesMax = 1 << 30
	content, _ := vfs.ReadFile(disk, name, bytesMax)
	return content
}

// written returns a file's content without the zeros that are written ahead.
func written(content []byte) []byte { return bytes.TrimRight(content, "\x00") }

// changes reports whether a damage would change a disk. older is the disk from which Outdated and Stale copy.
func (d Damage) changes(disk, older vfs.FS, f file) bool {
	content := written(contentOf(disk, f.path))
	switch d {
	case Missing:
		return true
	case Outdated, Stale:
		_, err := disk.Stat(f.path)
		return f.isDir || err != nil || !bytes.Equal(content, written(contentOf(older, f.path)))
	case Empty, Shortened, Flipped:
	}
	return len(content) > 0 || f.isDir && d == Empty
}

// apply damages a file durably, at a place that the seed chooses.
func (d Damage) apply(disk, older vfs.FS, f file, seed uint64) error {
	content := contentOf(disk, f.path)
	at := seed / 8 % uint64(max(len(written(content)), 1))
	err := disk.RemoveAll(f.path)
	switch {
	case d == Missing:
	case d == Outdated, d == Stale:
		err = errors.Join(err, copyTree(disk, older, f))
	case f.isDir:
		err = errors.Join(err, disk.MkdirAll(f.path))
	case d == Empty:
		err = errors.Join(err, vfs.WriteFileAtomically(disk, f.path, nil))
	case d == Shortened:
		err = errors.Join(err, vfs.WriteFileAtomically(disk, f.path, content[:at]))
	default:
		content[at] ^= 1 << (seed % 8)
		err = errors.Join(err, vfs.WriteFileAtomically(disk, f.path, content))
	}
	return errors.Join(err, disk.SyncDir(path.Dir(f.path)))
}

// copyTree durably copies a file or a directory to the same path on another disk.
func copyTree(to, from vfs.FS, root file) (err error) {
	put := func(f file) {
		if f.isDir {
			err = cmp.Or(err, vfs.MkdirAllSynced(to, f.path))
		} else {
			err = cmp.Or(err, vfs.MkdirAllSynced(to, path.Dir(f.path)), vfs.WriteFileAtomically(to, f.path, contentOf(from, f.path)))
		}
	}
	put(root)
	walk(from, root.path, put)
	return err
}
