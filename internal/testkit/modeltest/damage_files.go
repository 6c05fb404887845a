package modeltest

import (
	"bytes"
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The parts of a disk. All but the first two go by where a file is, so that a new kind of file is in one of them.
const (
	segments     = iota
	derivedFiles // indexes
	partitionDirs
	partitionFiles // the others in a partition's directory
	journalFiles   // and their directory
	metadataFiles  // and their directory
	otherFiles     // of a log directory
)

// Kinds of damage.
const (
	missing = iota
	emptied
	shortened
	flipped
	outdated
)

func damageNames() []string {
	return []string{"missing", "emptied", "shortened", "bit-flipped", "outdated"}
}

// listTargets returns the paths in one part of a disk that some damage would change: those of user topics first, and newer
// segments before older ones.
func listTargets(disk, earlier vfs.FS, logDirs []string, part, how int) (paths []string) {
	listed := disk
	if how == outdated {
		listed = earlier // the journal may be gone since
	}
	for _, dir := range logDirs {
		walk(listed, dir, func(path string, f vfs.Info) {
			if is, known := partOf(strings.TrimPrefix(path, dir+string(filepath.Separator)), f.IsDir); !known || is != part {
				return
			}
			_, err := disk.Stat(path)
			switch content := trimmed(contentOf(disk, path)); {
			case how == outdated && (err == nil || part == journalFiles) && (f.IsDir || !bytes.Equal(content, trimmed(contentOf(earlier, path)))),
				how == missing, how == emptied && f.IsDir, how != outdated && len(content) > 0:
				paths = append(paths, path)
			}
		})
	}
	slices.Reverse(paths)
	return paths
}

// partOf returns the part that a path below a log directory belongs to. known is false for what no replica reads at present.
func partOf(path string, isDir bool) (part int, known bool) {
	top, name, nested := strings.Cut(path, string(filepath.Separator))
	_, ofPartition := storage.ParsePartitionDir(top)
	switch {
	case top == storage.MetadataLogDir:
		return metadataFiles, true
	case inJournal(path):
		return journalFiles, true
	case !ofPartition:
		return otherFiles, !nested && !isDir && top != datadir.KafkaDir
	case !nested:
		return partitionDirs, true
	case strings.HasSuffix(name, ".log"):
		return segments, true
	case strings.HasSuffix(name, "index"):
		return derivedFiles, true
	}
	return partitionFiles, !strings.HasSuffix(name, ".deleted")
}

// walk visits all below a directory, in order.
func walk(fs vfs.FS, dir string, visit func(path string, f vfs.Info)) {
	entries, _ := fs.ReadDir(dir) // none if it is missing, or a file
	for _, f := range entries {
		visit(filepath.Join(dir, f.Name), f)
		if f.IsDir {
			walk(fs, filepath.Join(dir, f.Name), visit)
		}
	}
}

// contentOf returns nothing for a directory, or a file that is missing.
func contentOf(fs vfs.FS, path string) []byte {
	if f, err := fs.Stat(path); err == nil && !f.IsDir {
		return readAt(fs, path, 0, int(f.Size))
	}
	return nil
}

// trimmed returns a file's content without the zeros that are written ahead.
func trimmed(content []byte) []byte { return bytes.TrimRight(content, "\x00") }

// spoil damages a path durably, at a place that seed chooses.
func spoil(disk, earlier vfs.FS, path string, how int, seed uint64) error {
	f, _ := disk.Stat(path) // a journal that is outdated may be missing
	content := contentOf(disk, path)
	err := disk.RemoveAll(path)
	switch {
	case how == missing:
	case how == outdated:
		err = errors.Join(err, copyTree(disk, earlier, path))
	case f.IsDir:
		err = errors.Join(err, disk.MkdirAll(path))
	default:
		err = errors.Join(err, vfs.WriteFileAtomically(disk, path, spoiled(path, content, how, seed)))
	}
	return errors.Join(err, disk.SyncDir(filepath.Dir(path)))
}

// spoiled returns a file's content emptied, shortened or with a flipped bit.
func spoiled(path string, content []byte, how int, seed uint64) []byte {
	at := int(seed * 7919 % uint64(len(trimmed(content))))
	switch how {
	case emptied:
		return nil
	case shortened:
		return content[:at]
	}
	if strings.HasSuffix(path, ".log") {
		at = checkedByte(content, at)
	}
	content[at] ^= 1 << (seed % 8)
	return content
}

// checkedByte moves a position in a segment off the fields that no checksum covers: a batch's offset and leader epoch (ADR 11).
func checkedByte(segment []byte, at int) int {
	const checksumAt = 17
	for rest := segment; ; {
		begin := len(segment) - len(rest)
		b, after, err := record.Split(rest)
		if err != nil || at < begin+len(b) {
			return min(max(at, begin+checksumAt), len(segment)-1)
		}
		rest = after
	}
}

// copyTree durably copies a file or a directory to the same path on another disk.
func copyTree(to, from vfs.FS, root string) error {
	f, err := from.Stat(root)
	put := func(path string, f vfs.Info) {
		if f.IsDir {
			err = cmp.Or(err, vfs.MkdirAllSynced(to, path))
		} else {
			err = cmp.Or(err, vfs.MkdirAllSynced(to, filepath.Dir(path)), vfs.WriteFileAtomically(to, path, contentOf(from, path)))
		}
	}
	put(root, f)
	walk(from, root, put)
	return err
}
