package storage

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
)

// SetAside durably renames the directory of a partition whose log is not open.
func (d *Disk) SetAside(tp model.TopicPartition, kind AsideKind) (Aside, error) {
	a := d.NewAside(tp, kind)
	if err := d.fs.Rename(filepath.Join(d.dir, tp.String()), a.Path); err != nil && !isNotExist(err) {
		return a, fmt.Errorf("set %s aside: %w", tp, err)
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return a, d.fail("sync "+d.dir, err)
	}
	return a, nil
}

// DeleteClosed is Delete for a partition whose log is not open.
func (d *Disk) DeleteClosed(tp model.TopicPartition) error {
	away := filepath.Join(d.dir, uniqueName(tp, deletedDirSuffix))
	if err := d.fs.Rename(filepath.Join(d.dir, tp.String()), away); err != nil && !isNotExist(err) {
		return fmt.Errorf("delete %s: %w", tp, err)
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return d.fail("sync "+d.dir, err)
	}
	d.remover.schedule(away, 0)
	return nil
}

// CopyAside durably copies the batches from an offset on into a new directory, as .log files, before the caller truncates them.
// ok is false if there is nothing to copy.
//
// A crash leaves a part of the copy, and the whole log. The truncation is then repeated with a new copy.
func (l *Log) CopyAside(from model.Offset, kind AsideKind) (a Aside, ok bool, err error) {
	return l.CopyRangeAside(max(from, l.StartOffset()), math.MaxInt64, kind)
}

// CopyRangeAside is CopyAside without the segments that begin at or after to. from may be below the start.
func (l *Log) CopyRangeAside(from, to model.Offset, kind AsideKind) (a Aside, ok bool, err error) {
	return l.copyAside(from, to, kind.newSuffix())
}

func (l *Log) copyAside(from, to model.Offset, suffix string) (a Aside, ok bool, err error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	v := l.view()
	defer v.release()
	if from >= min(to, l.EndOffset()) {
		return a, false, nil
	}
	a, _ = l.disk.RegisterAside(uniqueName(l.tp, suffix))
	err = l.fs.MkdirAll(a.Path)
	for i := segmentFor(v.segments, from); err == nil && i < len(v.segments) && v.segments[i].base < to; i++ {
		err = l.copySegmentAside(&v, i, from, a.Path)
	}
	if err != nil {
		return a, false, errors.Join(fmt.Errorf("set the records of %s from offset %d on aside: %w", l.tp, from, err), l.fs.RemoveAll(a.Path))
	}
	if err := errors.Join(l.fs.SyncDir(a.Path), l.fs.SyncDir(l.disk.dir)); err != nil {
		return a, false, l.disk.fail("sync "+a.Path, err)
	}
	return a, true, nil
}

func (l *Log) copySegmentAside(v *view, i int, from model.Offset, dir string) (err error) {
	in, err := v.open(l.disk, i)
	if err != nil {
		return err
	}
	defer in.release()
	position, err := l.locate(v, in, max(from, in.s.base))
	if err != nil || position >= in.size {
		return err
	}
	out, err := l.fs.Create(segmentPath(dir, in.s.base) + logSuffix)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if _, err := io.Copy(io.NewOffsetWriter(out, 0), io.NewSectionReader(&in.trackedFile, position, in.size-position)); err != nil {
		return err
	}
	if err := out.Sync(); err != nil {
		return l.disk.fail("sync a copy of "+in.s.logPath, err)
	}
	return nil
}

// HasSegments reports whether a partition's directory has any .log file.
func (d *Disk) HasSegments(tp model.TopicPartition) bool {
	entries, _ := d.fs.ReadDir(filepath.Join(d.dir, tp.String())) // what cannot be listed has nothing to offer
	for _, e := range entries {
		if _, suffix, ok := parseName(e.Name); ok && suffix == logSuffix {
			return true
		}
	}
	return false
}
