package storage

import (
	"errors"
	"io"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// This file implements copy-on-write for adopted segments. After an adoption (ADR 38), a segment's files are hard links
// to Kafka's original files, which must stay unchanged so that the adoption can be undone.
//
// Invariant: a segment file that has a second hard link is never written.
//
// The log writes only to its active segment, and to indexes that recovery rebuilds. A linked segment is therefore
// copied before truncation or recovery makes it the active segment, and before recovery truncates the segment or its
// indexes. For example, with linked segments at offsets 0 and 100 and a new active segment at 200, a truncation to 150
// first copies segment 100; segment 0 stays linked.
//
// Appends need no check, and neither does the journal, which contains only appended batches. All other operations read,
// sync, rename or remove files, or replace a small file as a whole.
//
// A copy is durable before it is renamed over the link. A crash leaves either the link or the copy, with the same
// bytes.

// copyBufferBytes is how much of a file is copied at a time.
const copyBufferBytes = 1 << 20

// unshare replaces the hard-linked files of a segment by private copies, so that the segment may be written. The caller
// either holds the maintenance and write locks, or is recovery. Only during recovery can the segment be open.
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
	if err := l.activeEnd.openSegment(s); err != nil {
		return err
	}
	old.release()
	return nil
}

// unshareIndexes replaces the hard-linked index files of a segment by private copies. The .log file stays linked.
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
	if err := l.fs.SyncDir(l.dir); err != nil { // otherwise a crash could restore the link, and lose later writes
		return l.disk.fail("sync "+l.dir, err)
	}
	return nil
}

// copySynced copies size bytes to a new file, and syncs that file. It does not sync the directory.
func copySynced(fs vfs.FS, from, to string, size int64) (err error) {
	source, err := fs.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	return writeSynced(fs, to, io.NewSectionReader(source, 0, size))
}
