package storage

import (
	"errors"
	"io"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Invariant: a segment's file that has a second link is never written. After an adoption, the other name is Kafka's.
//
// Only the active segment is written, and indexes that recovery does not trust. So a segment gets copies of its files
// before it becomes the active one, by truncation or recovery, and before recovery cuts it or its indexes. Appends and the
// journal, which has only what was appended, need not check. Everything else reads, syncs, renames or removes, and
// small files are replaced as a whole.
//
// A copy has the same bytes, and is durable before it takes the name. A crash leaves either file.

// copyBufferBytes is how much of a file is copied at a time.
const copyBufferBytes = 1 << 20

// unshare replaces those files of a segment that have a second link by copies. The caller holds maintenance and write,
// or is recovery, which alone may have such a segment open.
func (l *Log) unshare(s *logSegment) error {
	if !s.linked {
		return nil
	}
	if err := l.unshareFiles(s.fileNames()); err != nil {
		return err
	}
	s.linked = false
	if s.file == nil {
		return nil
	}
	old := s.file
	if err := s.open(l.fs); err != nil {
		return err
	}
	old.release()
	return nil
}

// unshareIndexes is unshare without the .log.
func (l *Log) unshareIndexes(s *logSegment) error {
	if !s.linked {
		return nil
	}
	return l.unshareFiles(s.fileNames()[1:])
}

func (l *Log) unshareFiles(paths []string) error {
	for _, path := range paths {
		info, err := l.fs.Stat(path)
		if err != nil && !isNotExist(err) {
			return err
		}
		if !info.Linked {
			continue
		}
		if err := copySynced(l.fs, path, path+tempSuffix, info.Size); err != nil {
			return l.disk.fail("copy "+path+", which has a second link", errors.Join(err, removeIfExists(l.fs, path+tempSuffix)))
		}
		if err := l.fs.Rename(path+tempSuffix, path); err != nil {
			return l.disk.fail("replace "+path, err)
		}
		l.disk.handles.forget(path)
	}
	if err := l.fs.SyncDir(l.dir); err != nil { // otherwise the old file could come back after the copy was written
		return l.disk.fail("sync "+l.dir, err)
	}
	return nil
}

// copySynced copies size bytes to a new file, and syncs it, but not its name.
func copySynced(fs vfs.FS, from, to string, size int64) (err error) {
	source, err := fs.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	return writeSynced(fs, to, io.NewSectionReader(source, 0, size))
}
