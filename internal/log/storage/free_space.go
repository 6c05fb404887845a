package storage

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The free space of a disk's volume decides who may write:
//
//	free
//	 │  everybody
//	 ├─ two reserves and a margin ─ soft-deleted topics are purged
//	 ├─ reserve and a margin ─ producers are accepted again
//	 ├─ reserve ────────────── producers are refused, and followers stop replicating, except
//	 │                         for internal topics
//	 ├─ 0 ──────────────────── offset commits are refused too
//	 │  the ballast is released, for metadata, offset files and deletions
//	 └─ nothing at all ─────── those wait until there is space
//
// The ballast is a set of preallocated files. Whatever other programs write, it leaves the node enough space to
// delete something. It is released a piece at a time, since those programs may take freed space before the node does.
const (
	// ballastDir is the directory's subdirectory with the pieces.
	ballastDir    = ".ballast"
	ballastPieces = 16
	// ballastBytesMax limits all pieces together: they are for the metadata's records and small
	// files.
	ballastBytesMax = 16 << 20

	// Without a setting the reserve is a hundredth of the volume, within these bounds, and at
	// most a tenth.
	reserveShare    = 100
	reserveBytesMin = 64 << 20
	reserveBytesMax = 1 << 30

	// spaceCheckInterval is the shortest time between two checks while there is enough space, and
	// fullPollInterval while there is not.
	spaceCheckInterval = 50 * time.Millisecond
	fullPollInterval   = time.Second
	// exhaustedMin is how long producers are refused after a write has found no space although
	// the system reports some.
	exhaustedMin = 10 * time.Second
)

// FullError refuses records because a disk is nearly full. It is an ErrNoSpace.
type FullError struct {
	Dir           string
	Free, Reserve uint64 // bytes
}

func (e *FullError) Error() string {
	return fmt.Sprintf("the disk of %s is full: %d MiB are free, and log.dir.reserve.bytes keeps %d MiB; %s",
		e.Dir, e.Free>>20, e.Reserve>>20, fullAdvice)
}

const fullAdvice = "delete topics or records, shorten retention.ms or retention.bytes (of tiered topics local.retention.*), " +
	"or make the disk larger; producers are accepted again once there is free space"

// Unwrap makes it ErrNoSpace.
func (e *FullError) Unwrap() error { return ErrNoSpace }

// freeSpace tracks whether a directory's volume is full.
type freeSpace struct {
	full      atomic.Pointer[FullError] // nil if there is enough space
	lastCheck atomic.Int64              // time of the last check; Unix nanoseconds
	filled    chan struct{}             // capacity 1: full has been set

	mu        sync.Mutex // held while full changes
	fullUntil time.Time  // full stays set until then; see MarkFull

	setting    int64  // log.dir.reserve.bytes: -1 depends on the volume, 0 is no reserve
	onLowSpace func() // DiskOptions.Short
}

// low reports whether soft-deleted logs should be purged. That is a whole reserve before producers are refused,
// since the controller has to agree first.
func (r *freeSpace) low(usage vfs.Usage) bool {
	reserve := reserveOf(r.setting, usage.TotalBytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	return usage.FreeBytes < reserve+resumeThreshold(reserve) || time.Now().Before(r.fullUntil)
}

// reserveOf returns how much of a volume is kept free.
func reserveOf(setting int64, totalBytes uint64) uint64 {
	if setting >= 0 {
		return uint64(setting)
	}
	return min(min(max(totalBytes/reserveShare, reserveBytesMin), reserveBytesMax), totalBytes/10)
}

// Full returns why produced records must not be written to the directory, or nil. It costs one atomic load.
func (d *Disk) Full() error {
	if full := d.space.full.Load(); full != nil {
		return full
	}
	return nil
}

// Full returns Disk.Full of the log's directory.
func (l *Log) Full() error { return l.disk.Full() }

// maybeCheckSpace is called after a write, and checks the free space unless that was done recently.
func (d *Disk) maybeCheckSpace() {
	last, now := d.space.lastCheck.Load(), time.Now().UnixNano()
	if now-last >= int64(spaceCheckInterval) && d.space.lastCheck.CompareAndSwap(last, now) {
		d.checkSpace()
	}
}

// checkSpace compares the free space with the reserve, and updates whether the disk counts as full.
func (d *Disk) checkSpace() {
	usage, err := d.fs.Usage(d.dir)
	if err != nil {
		return // space may be left even if the file system cannot tell; a write will find out
	}
	r := &d.space
	reserve := reserveOf(r.setting, usage.TotalBytes)
	r.mu.Lock()
	before := r.full.Load()
	switch {
	case before == nil && usage.FreeBytes < reserve:
		d.markFullLocked(usage.FreeBytes, reserve)
	case before != nil && usage.FreeBytes >= resumeThreshold(reserve) && time.Now().After(r.fullUntil):
		r.full.Store(nil)
		defer d.makeBallast(reserve)
		d.logger.Info("The disk has free space again: producers are accepted",
			"dir", d.dir, "free_bytes", usage.FreeBytes, "reserve_bytes", reserve)
	}
	r.mu.Unlock()
	if r.full.Load() != nil {
		d.remover.expedite() // deleted files must make room now, not after file.delete.delay.ms
	}
	low := r.low(usage)
	d.scheduler.lowOnSpace.Store(low)
	if low && r.onLowSpace != nil {
		r.onLowSpace()
	}
}

// MarkFull marks the disk as full because a write to the named file has found no space. The kernel may still report
// free bytes, since there are also quotas and inodes. Then they cannot tell when the shortage is over, and the disk counts as full
// for exhaustedMin. Files of other directories are ignored.
func (d *Disk) MarkFull(name string) {
	if !vfs.Within(d.dir, name) {
		return
	}
	usage, err := d.fs.Usage(d.dir)
	if err != nil {
		usage = vfs.Usage{}
	}
	reserve := reserveOf(d.space.setting, usage.TotalBytes)
	d.space.mu.Lock()
	defer d.space.mu.Unlock()
	if usage.FreeBytes >= reserve {
		d.space.fullUntil = time.Now().Add(exhaustedMin)
	}
	if d.space.full.Load() == nil {
		d.markFullLocked(usage.FreeBytes, reserve)
	}
}

func (d *Disk) markFullLocked(free, reserve uint64) {
	full := &FullError{Dir: d.dir, Free: free, Reserve: reserve}
	d.space.full.Store(full)
	d.logger.Warn("The disk is full except for its reserve: producers are refused, everything else continues", "dir", d.dir,
		"free_bytes", free, "reserve_bytes", reserve, "advice", fullAdvice)
	d.scheduler.lowOnSpace.Store(true)
	d.scheduler.wake()
	signal(d.space.filled)
	signal(d.journal.filled)
	if d.onFull != nil {
		d.onFull()
	}
}

// resumeThreshold returns how much has to be free before producers are accepted again. It includes the ballast, so that
// allocating that does not fill the disk again.
func resumeThreshold(reserve uint64) uint64 {
	return reserve + max(reserve/8, resumeMarginMin) + ballastOf(reserve)
}

// resumeMarginMin is the least margin above the reserve.
const resumeMarginMin = 1 << 20

// ballastOf returns how much of a reserve is allocated beforehand.
func ballastOf(reserve uint64) uint64 { return min(reserve/4, ballastBytesMax) }

// pollWhileFull polls the free space while the disk is full, since there are no writes then to trigger a check.
func (d *Disk) pollWhileFull(ctx context.Context) {
	for {
		select {
		case <-d.space.filled:
		case <-ctx.Done():
			return
		}
		for d.space.full.Load() != nil {
			if retry.Sleep(ctx, fullPollInterval) != nil {
				return
			}
			d.checkSpace()
		}
	}
}

// initSpace makes the ballast, even from a part of the reserve, and checks the free space for the
// first time.
func (d *Disk) initSpace() {
	if usage, err := d.fs.Usage(d.dir); err == nil {
		if reserve := reserveOf(d.space.setting, usage.TotalBytes); usage.FreeBytes > 2*ballastOf(reserve) {
			d.makeBallast(reserve)
		}
	}
	d.checkSpace()
}

// makeBallast allocates a part of the reserve, if that was not done yet. It may fail: then there is less to release
// later.
func (d *Disk) makeBallast(reserve uint64) {
	piece := int64(ballastOf(reserve) / ballastPieces)
	if piece == 0 {
		return
	}
	err := d.fs.MkdirAll(filepath.Join(d.dir, ballastDir))
	for i := 0; i < ballastPieces && err == nil; i++ {
		err = d.makePiece(filepath.Join(d.dir, ballastDir, strconv.Itoa(i)), piece)
	}
	if err != nil {
		d.logger.Debug("the ballast is not complete", "dir", d.dir, "err", err)
	}
}

func (d *Disk) makePiece(path string, bytes int64) error {
	if _, err := d.fs.Stat(path); !isNotExist(err) {
		return err
	}
	f, err := d.fs.Create(path)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Preallocate(0, bytes), f.Close()); err != nil {
		return errors.Join(err, d.fs.Remove(path))
	}
	return nil
}

// DropBallast releases a piece of the ballast, and reports whether there was any.
func DropBallast(fs vfs.FS, dir string) bool {
	for i := range ballastPieces {
		if fs.Remove(filepath.Join(dir, ballastDir, strconv.Itoa(i))) == nil {
			return true
		}
	}
	return false
}

// expedite makes all scheduled removals due at once.
func (r *remover) expedite() {
	r.mu.Lock()
	for i := range r.due {
		r.due[i].at = time.Time{}
	}
	r.mu.Unlock()
	signal(r.wake)
}

// MayFailOnFullDisk reports whether an operation may fail on a full disk instead of being retried. An append may, since
// it is rolled back and refused, and so may a write to a copy, which is abandoned. All other operations are steps
// that cannot be left half done.
func MayFailOnFullDisk(op vfs.Op) bool {
	dir, name := filepath.Split(op.Name)
	if filepath.Base(dir) == ballastDir || name == ballastDir || strings.HasSuffix(filepath.Clean(dir), futureDirSuffix) ||
		strings.HasSuffix(name, futureDirSuffix) {
		return true
	}
	switch op.Kind {
	case vfs.OpCreate, vfs.OpOpenReadWrite, vfs.OpWrite:
		// Writes to the metadata log are retried: without its records nothing can be deleted.
		return strings.HasSuffix(name, cleanedSuffix) || name == firstSnapshotFile ||
			op.Kind == vfs.OpWrite && strings.HasSuffix(name, logSuffix) && filepath.Base(dir) != MetadataLogDir
	default:
		return false
	}
}
