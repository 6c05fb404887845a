package storage

import (
	"errors"
	"fmt"
	"path/filepath"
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
	err := d.syncVolume(len(all))
	took := d.progress.end(began)
	if took > volumeSyncTimeMax {
		d.separateSyncsUntil.Store(time.Now().Add(volumeSyncBackoff).UnixNano())
	}
	for _, t := range all {
		if t.some && err == nil {
			d.commits.observe(t.unsynced.commitSize, took)
		}
		t.log.endCommit(t.unsynced, t.some && err == nil)
	}
	for _, l := range busy {
		l.commit()
	}
}

// syncVolume syncs the file system for a number of logs.
func (d *Disk) syncVolume(logs int) error {
	v := <-d.volumes
	defer func() { d.volumes <- v }()
	if err := d.Err(); err != nil { // an earlier sync may have had the error
		return err
	}
	if err := d.writeBuffers.flush(); err != nil {
		return err
	}
	if err := d.syncThrough(v); err != nil {
		return d.fail(fmt.Sprintf("sync %d logs together", logs), err)
	}
	return nil
}

// syncThrough makes all logs durable, with one sync of the file system. If that is refused although the trial in FS.Volume has passed,
// it syncs their files one by one, and the disk makes no more such syncs.
func (d *Disk) syncThrough(v vfs.Volume) error {
	if err := v.Sync(); !vfs.IsRefused(err) {
		return err
	}
	d.syncsVolume.Store(false)
	dirs, err := d.fs.ReadDir(d.dir)
	if err != nil {
		return err
	}
	group := d.syncGroup(syncsAtOnce)
	for _, dir := range dirs {
		if _, ok := ParsePartitionDir(dir.Name); ok && dir.IsDir {
			group.Go(func() error { return syncFilesIn(d.fs, filepath.Join(d.dir, dir.Name)) })
		}
	}
	return errors.Join(group.Wait(), d.fs.SyncDir(d.dir))
}

// syncFilesIn syncs a directory and its files, which others may remove meanwhile.
func syncFilesIn(fs vfs.FS, dir string) error {
	files, err := fs.ReadDir(dir)
	for i := 0; i < len(files) && (err == nil || isNotExist(err)); i++ {
		var f vfs.File
		if f, err = fs.Open(filepath.Join(dir, files[i].Name)); err == nil {
			err = errors.Join(f.Sync(), f.Close())
		}
	}
	if err == nil || isNotExist(err) {
		err = fs.SyncDir(dir)
	}
	if isNotExist(err) {
		return nil
	}
	return err
}
