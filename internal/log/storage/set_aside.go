package storage

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Records that leave a log without a deletion are set aside in a directory beside it, whose name says why (ADR 39):
//
//	<topic>-<partition>.<uuid>-damaged             a whole replica that another has replaced
//	<topic>-<partition>.<uuid>-diverged            committed records that the leader lacks, for no recorded reason
//	<topic>-<partition>.<uuid>-<expiry>-truncated  what an election has cut; expiry is in Unix seconds
//	<topic>-<partition>.<uuid>-<range>-unconfirmed evicted records that left the log while the object store was down
//	.journal.<uuid>-unreplayed-damaged             what is left of a journal that was needed after a power loss
const (
	damagedDirSuffix     = "-damaged"
	divergedDirSuffix    = "-diverged"
	truncatedDirSuffix   = "-truncated"
	unconfirmedDirSuffix = "-unconfirmed"
	unreplayedDirSuffix  = "-unreplayed" + damagedDirSuffix
)

// AsideKind says why records were set aside.
type AsideKind uint8

// The kinds, as listed above.
const (
	AsideDamaged AsideKind = iota + 1
	AsideDiverged
	AsideTruncated
	AsideUnconfirmed
	AsideUnreplayed
)

// Aside is a directory with records that were set aside.
type Aside struct {
	Path string
	Kind AsideKind
	// Of is the zero value for a journal, and for a name that had to be shortened.
	Of model.TopicPartition
	// Expires is set for AsideTruncated, and Evicted for AsideUnconfirmed. The others stay until an operator removes them.
	Expires time.Time
	Evicted Evicted
}

// FindAside returns what an entry of the disk's directory holds, if it was set aside.
func (d *Disk) FindAside(name string) (Aside, bool) {
	a := Aside{Path: filepath.Join(d.dir, name)}
	dot := strings.LastIndexByte(name, '.')
	switch {
	case dot < 0:
		return a, false
	case strings.HasSuffix(name, unreplayedDirSuffix):
		a.Kind = AsideUnreplayed
	case strings.HasSuffix(name, damagedDirSuffix):
		a.Kind = AsideDamaged
	case strings.HasSuffix(name, divergedDirSuffix):
		a.Kind = AsideDiverged
	case strings.HasSuffix(name, truncatedDirSuffix):
		rest := strings.TrimSuffix(name, truncatedDirSuffix)
		seconds, err := strconv.ParseInt(rest[strings.LastIndexByte(rest, '-')+1:], 10, 64)
		if err != nil {
			return a, false
		}
		a.Kind, a.Expires = AsideTruncated, time.Unix(seconds, 0)
	default:
		e, ok := parseEvicted(name[dot+1:])
		if !ok {
			return a, false
		}
		a.Kind, a.Evicted = AsideUnconfirmed, e
	}
	if tp, ok := ParsePartitionDir(name[:dot]); ok && name[:dot] != MetadataLogDir {
		a.Of = tp
	}
	return a, true
}

// SetDamagedAside durably renames the directory of a partition whose log is not open.
func (d *Disk) SetDamagedAside(tp model.TopicPartition) (Aside, error) {
	a := Aside{Path: filepath.Join(d.dir, uniqueName(tp, damagedDirSuffix)), Kind: AsideDamaged, Of: tp}
	err := d.fs.Rename(filepath.Join(d.dir, tp.String()), a.Path)
	if err != nil && !isNotExist(err) {
		return a, d.fail("set the damaged "+tp.String()+" aside", err)
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return a, d.fail("sync "+d.dir, err)
	}
	return a, nil
}

// CopyAside durably copies the batches from an offset on into a new directory, as .log files, before the caller truncates them. They
// expire at the given time, or never if that is zero. ok is false if there is nothing to copy.
//
// A crash leaves a part of the copy, and the whole log. The truncation is then repeated with a new copy.
func (l *Log) CopyAside(from model.Offset, expires time.Time) (a Aside, ok bool, err error) {
	return l.CopyRangeAside(max(from, l.StartOffset()), math.MaxInt64, expires)
}

// CopyRangeAside is CopyAside without the segments that begin at or after to. from may be below the start.
func (l *Log) CopyRangeAside(from, to model.Offset, expires time.Time) (a Aside, ok bool, err error) {
	suffix := divergedDirSuffix
	if !expires.IsZero() {
		suffix = "-" + strconv.FormatInt(expires.Unix(), 10) + truncatedDirSuffix
	}
	return l.copyAside(from, to, suffix)
}

func (l *Log) copyAside(from, to model.Offset, suffix string) (a Aside, ok bool, err error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	v := l.view()
	defer v.release()
	if from >= min(to, l.EndOffset()) {
		return a, false, nil
	}
	a, _ = l.disk.FindAside(uniqueName(l.tp, suffix))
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
