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

	"github.com/chronik/chronik/internal/vfs"
)

// What is free of a disk's volume decides who may write:
//
//	free
//	 │  everybody
//	 ├─ two reserves and a margin ─ deleted topics that are kept are given up
//	 ├─ reserve and a margin ─ producers go on again
//	 ├─ reserve ────────────── producers are refused, and so are leaders' records, but for
//	 │                         those of internal topics
//	 ├─ 0 ──────────────────── commits of offsets are refused too
//	 │  the ballast is given up, for the metadata, checkpoints, and what deleting needs
//	 └─ nothing at all ─────── those wait until there is room
//
// The ballast is files without content that have blocks of the volume: whatever other
// programs write, some room is left to delete something by. It is given up a piece at a time,
// as those programs may take what is free before the node does.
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

	// roomLookEvery is the shortest time between two checks while there is enough space, and
	// roomWaitEvery while there is not.
	roomLookEvery = 50 * time.Millisecond
	roomWaitEvery = time.Second
	// exhaustedMin is how long producers are refused after a write has found no space although
	// the system reports some.
	exhaustedMin = 10 * time.Second
)

// FullError refuses records because a disk is nearly full. It is an ErrNoRoom.
type FullError struct {
	Dir           string
	Free, Reserve uint64 // bytes
}

func (e *FullError) Error() string {
	return fmt.Sprintf("the disk of %s is full: %d MiB are free, and log.dir.reserve.bytes keeps %d MiB; %s", e.Dir, e.Free>>20, e.Reserve>>20, fullAdvice)
}

const fullAdvice = "delete topics or records, shorten retention.ms or retention.bytes, or make the disk larger; producers go on by themselves when there is room"

// Unwrap makes it ErrNoRoom.
func (e *FullError) Unwrap() error { return ErrNoRoom }

// room has the free space of a directory's volume, as far as it matters.
type room struct {
	full   atomic.Pointer[FullError] // nil if there is enough space
	looked atomic.Int64              // time of the last check; Unix nanoseconds
	filled chan struct{}             // capacity 1: full has been set

	mu        sync.Mutex // held while full changes
	fullUntil time.Time  // full stays set until then; see Exhausted

	setting   int64  // log.dir.reserve.bytes: -1 depends on the volume, 0 is no reserve
	tellShort func() // DiskOptions.Short
}

// short reports whether kept logs have to go. It says so a whole reserve before producers are
// refused, since the controller has to agree first.
func (r *room) short(usage vfs.Usage) bool {
	reserve := reserveOf(r.setting, usage.TotalBytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	return usage.FreeBytes < reserve+enoughAfter(reserve) || time.Now().Before(r.fullUntil)
}

// reserveOf returns how much of a volume is kept free.
func reserveOf(setting int64, totalBytes uint64) uint64 {
	if setting >= 0 {
		return uint64(setting)
	}
	return min(min(max(totalBytes/reserveShare, reserveBytesMin), reserveBytesMax), totalBytes/10)
}

// Full returns why clients' records must not be written to the directory, or nil. It costs a
// producer the reading of a pointer.
func (d *Disk) Full() error {
	if full := d.room.full.Load(); full != nil {
		return full
	}
	return nil
}

// Full returns Disk.Full of the log's directory.
func (l *Log) Full() error { return l.disk.Full() }

// lookAfter is called after something was written.
func (d *Disk) lookAfter() {
	last, now := d.room.looked.Load(), time.Now().UnixNano()
	if now-last >= int64(roomLookEvery) && d.room.looked.CompareAndSwap(last, now) {
		d.lookForRoom()
	}
}

// lookForRoom compares what is free with the reserve.
func (d *Disk) lookForRoom() {
	usage, err := d.fs.Usage(d.dir)
	if err != nil {
		return // space may be left even if the file system cannot tell; a write will find out
	}
	r := &d.room
	reserve := reserveOf(r.setting, usage.TotalBytes)
	r.mu.Lock()
	before := r.full.Load()
	switch {
	case before == nil && usage.FreeBytes < reserve:
		d.fillLocked(usage.FreeBytes, reserve)
	case before != nil && usage.FreeBytes >= enoughAfter(reserve) && time.Now().After(r.fullUntil):
		r.full.Store(nil)
		defer d.makeBallast(reserve)
		d.logger.Info("The disk has room again: producers go on", "dir", d.dir, "free_bytes", usage.FreeBytes, "reserve_bytes", reserve)
	}
	r.mu.Unlock()
	if r.full.Load() != nil {
		d.remover.hurry() // deleted files must make room now, not after file.delete.delay.ms
	}
	if r.tellShort != nil && r.short(usage) {
		r.tellShort()
	}
}

// Exhausted says that a write to a file has found no space, whatever the system reports as free:
// there are also quotas and inodes. Files of other directories are ignored.
func (d *Disk) Exhausted(name string) {
	if !vfs.Within(d.dir, name) {
		return
	}
	usage, err := d.fs.Usage(d.dir)
	if err != nil {
		usage = vfs.Usage{}
	}
	d.room.mu.Lock()
	defer d.room.mu.Unlock()
	d.room.fullUntil = time.Now().Add(exhaustedMin)
	if d.room.full.Load() == nil {
		d.fillLocked(usage.FreeBytes, reserveOf(d.room.setting, usage.TotalBytes))
	}
}

func (d *Disk) fillLocked(free, reserve uint64) {
	full := &FullError{Dir: d.dir, Free: free, Reserve: reserve}
	d.room.full.Store(full)
	d.logger.Warn("The disk is full but for its reserve: producers are refused, and all else goes on", "dir", d.dir,
		"free_bytes", free, "reserve_bytes", reserve, "advice", fullAdvice)
	select {
	case d.room.filled <- struct{}{}:
	default:
	}
	if d.filled != nil {
		d.filled()
	}
}

// enoughAfter returns how much has to be free before producers go on. They must not be refused
// again because of the ballast.
func enoughAfter(reserve uint64) uint64 {
	return reserve + max(reserve/8, roomForOne) + ballastOf(reserve)
}

// roomForOne is how much has to be free above a tiny reserve.
const roomForOne = 1 << 20

// ballastOf returns how much of a reserve is allocated beforehand.
func ballastOf(reserve uint64) uint64 { return min(reserve/4, ballastBytesMax) }

// awaitRoom checks regularly for free space while there is not enough: nobody writes anything
// meanwhile that would make a check.
func (d *Disk) awaitRoom(ctx context.Context) {
	for {
		select {
		case <-d.room.filled:
		case <-ctx.Done():
			return
		}
		for d.room.full.Load() != nil {
			select {
			case <-time.After(roomWaitEvery):
				d.lookForRoom()
			case <-ctx.Done():
				return
			}
		}
	}
}

// openRoom makes the ballast, even from a part of the reserve, and checks the free space for the
// first time.
func (d *Disk) openRoom() {
	if usage, err := d.fs.Usage(d.dir); err == nil {
		if reserve := reserveOf(d.room.setting, usage.TotalBytes); usage.FreeBytes > 2*ballastOf(reserve) {
			d.makeBallast(reserve)
		}
	}
	d.lookForRoom()
}

// makeBallast allocates a part of the reserve, if that was not done yet. It may fail: then there
// is less to give up later.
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
	return errors.Join(f.Preallocate(0, bytes), f.Close())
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

// hurry removes at once what is already deleted.
func (r *remover) hurry() {
	r.mu.Lock()
	for i := range r.due {
		r.due[i].at = time.Time{}
	}
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// MayFindNoRoom reports whether an operation may fail on a full disk. An append may, since it is
// taken back and refused, and so may writing a copy, which is given up. All others are steps of
// something that cannot stop there.
func MayFindNoRoom(op vfs.Op) bool {
	dir, name := filepath.Split(op.Name)
	if filepath.Base(dir) == ballastDir || name == ballastDir || strings.HasSuffix(filepath.Clean(dir), futureDirSuffix) || strings.HasSuffix(name, futureDirSuffix) {
		return true
	}
	switch op.Kind {
	case vfs.OpCreate, vfs.OpOpenReadWrite, vfs.OpWrite:
		return strings.HasSuffix(name, cleanedSuffix) ||
			op.Kind == vfs.OpWrite && strings.HasSuffix(name, logSuffix) && filepath.Base(dir) != metadataDir
	default:
		return false
	}
}

// metadataDir is the directory of the metadata log: without its records nothing can be deleted.
const metadataDir = "__cluster_metadata-0"

// notWritten handles an append that could not be written at a position. If there was no space,
// the log is as before, and the records are refused.
func (l *Log) notWritten(s *segment, at int64, err error) error {
	if vfs.LackOf(err) != vfs.LackOfRoom {
		return l.disk.fail("append to "+s.logPath(), err)
	}
	if err := s.file.Truncate(at); err != nil { // otherwise recovery might find a refused batch
		return l.disk.fail("take back an append to "+s.logPath(), err)
	}
	l.write.ahead.filledTo = 0
	l.disk.Exhausted(s.logPath())
	return fmt.Errorf("append to %s: %w: %w; %s", l.tp, ErrNoRoom, err, fullAdvice)
}
