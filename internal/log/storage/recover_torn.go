package storage

import (
	"errors"
	"io"
	"time"

	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A power loss can leave valid batches behind a torn one. They were never acknowledged, unless the hole is damage that looks the
// same. So recovery keeps them in a file <offset>.torn, until that expires.

// registerTorn registers such a file.
func (l *Log) registerTorn(path string, written time.Time) {
	l.disk.addAside(Aside{Path: path, Kind: AsideTorn, Of: l.tp, Expires: written.Add(asideKeptFor)})
}

// keepTornEnd copies what is about to be cut off a segment, from the scan's position up to end. A full disk has to start without that.
func (r *recovery) keepTornEnd(s *logSegment, scan *segment.Scanner, end int64) error {
	l := r.log
	path := segmentPath(l.dir, scan.NextOffset) + tornSuffix
	err := writeSynced(l.fs, path, io.NewSectionReader(s.file, scan.Position, end-scan.Position))
	switch {
	case vfs.IsNoSpace(err):
		err = removeIfExists(l.fs, path)
	case err == nil:
		l.logger.Warn("valid batches follow a torn one; they are set aside", "tp", l.tp.String(), "file", path)
		l.registerTorn(path, time.Now())
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil {
		return r.failed("write "+path, err)
	}
	return nil
}

// keepSegment renames a segment that follows a torn one, unless it is empty.
func (r *recovery) keepSegment(s *logSegment) error {
	if s.size.Load() == 0 {
		return nil
	}
	r.log.logger.Warn("a segment follows a torn one; it is set aside", "tp", r.log.tp.String(), "file", s.path+tornSuffix)
	if err := r.log.fs.Rename(s.logPath, s.path+tornSuffix); err != nil {
		return r.failed("rename "+s.logPath, err)
	}
	r.log.registerTorn(s.path+tornSuffix, time.Now())
	return nil
}

// writeSynced creates a file and syncs it, but not its name.
func writeSynced(fs vfs.FS, path string, content *io.SectionReader) (err error) {
	f, err := fs.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	buf := make([]byte, min(content.Size()+1, copyBufferBytes))
	if _, err := io.CopyBuffer(io.NewOffsetWriter(f, 0), content, buf); err != nil {
		return err
	}
	return f.SyncData()
}
