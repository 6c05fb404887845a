package storage

import (
	"errors"
	"runtime"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// volumeSyncLogsMin is how many logs have to be waiting before the whole file system is synced (syncfs) instead of each log
// (docs/adr/0013).
const volumeSyncLogsMin = 64

// A volume sync that takes longer than volumeSyncTimeMax probably includes other programs' writes, such as a large file
// being copied to the same disk. Then logs are synced one by one for volumeSyncBackoff, which on most file systems waits
// only for their own bytes.
const (
	volumeSyncTimeMax = 250 * time.Millisecond
	volumeSyncBackoff = 10 * time.Second
)

// openVolumes opens the data directory's file system, if it can be synced as a whole: once for each goroutine that may do so. The
// kernel reports a failed write once for each open file, so of two concurrent syncs through one of them one would seem to succeed.
func (d *Disk) openVolumes() {
	for range cap(d.volumes) {
		v, err := d.fs.Volume(d.dir)
		if err != nil {
			return // each log is synced by itself
		}
		d.volumes <- v
		d.syncsVolume.Store(true)
	}
}

func (d *Disk) closeVolumes() (err error) {
	d.syncsVolume.Store(false)
	for len(d.volumes) > 0 {
		err = errors.Join(err, (<-d.volumes).Close())
	}
	return err
}

// commitNext commits a log, together with all that wait if there are many.
func (d *Disk) commitNext(first *Log) {
	runtime.Gosched() // others that are ready add to this sync (docs/adr/0025)
	if !d.syncsVolume.Load() || d.commit.len() < volumeSyncLogsMin || time.Now().UnixNano() < d.separateSyncsUntil.Load() {
		first.commit()
		return
	}
	d.commitVolume(first)
}

// volumeCommit is a log whose commit is part of a volume sync.
type volumeCommit struct {
	log      *Log
	unsynced unsynced
	some     bool
}

// commitVolume commits a log and all that wait, with one sync of the file system.
//
// It holds the syncing locks of many logs at a time, while everybody else holds one. So it waits
// for none of them, and leaves logs that are being truncated or closed for later.
func (d *Disk) commitVolume(first *Log) {
	var all []volumeCommit
	var busy []*Log
	for l := first; l != nil; l = d.commit.take() {
		if !l.syncing.TryLock() {
			busy = append(busy, l)
			continue
		}
		u, some := l.beginCommit()
		all = append(all, volumeCommit{l, u, some})
	}
	began := d.progress.begin()
	if !d.syncVolume() {
		d.syncEach(all)
	}
	synced := d.Err() == nil
	took := d.progress.end(began)
	if took > volumeSyncTimeMax {
		d.separateSyncsUntil.Store(time.Now().Add(volumeSyncBackoff).UnixNano())
	}
	for _, t := range all {
		if t.some && synced {
			d.commits.observe(t.unsynced.commitSize, took)
		}
		t.log.endCommit(t.unsynced, t.some && synced)
	}
	for _, l := range busy {
		l.commit()
	}
}

// syncEach syncs logs through their own files, which report only their own errors. The first error fences the disk.
func (d *Disk) syncEach(all []volumeCommit) {
	group := d.syncGroup(syncsAtOnce)
	for _, t := range all {
		group.Go(func() error {
			if err := d.Err(); err != nil {
				return err
			}
			if err := t.unsynced.sync(d.fs, t.log.dir); err != nil {
				return d.fail("sync "+t.log.tp.String(), err)
			}
			return nil
		})
	}
	_ = group.Wait() // the fence has the error
}

// syncVolume reports whether it has made all logs durable, with one sync of the file system. If not, the caller syncs its logs one by one.
func (d *Disk) syncVolume() bool {
	v := <-d.volumes
	defer func() { d.volumes <- v }()
	if !d.syncsVolume.Load() || d.Err() != nil { // an earlier sync may have had the error
		return false
	}
	if err := d.writeBuffers.flush(); err != nil {
		return false
	}
	return d.syncThrough(v)
}

// syncThrough syncs the file system, and reports whether that has succeeded. A failure does not fence the disk: the call may be forbidden,
// or the error may be that of another program's file, from long ago. But it may also be that of a log which is synced later, and is
// reported only once. So from now on each log is synced by itself.
func (d *Disk) syncThrough(v vfs.Volume) bool {
	err := v.Sync()
	if err == nil {
		return true
	}
	d.syncsVolume.Store(false)
	if !vfs.IsRefused(err) {
		d.logger.Warn("A write to some file on this file system has failed, maybe long ago. The node syncs its own files one by one, "+
			"and stops if one of them is affected", "dir", d.dir, "err", err)
	}
	return false
}
