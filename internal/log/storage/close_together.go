package storage

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// closesAtOnce is how many logs of a disk are worked on at a time while they are closed.
const closesAtOnce = 16

// CloseLogs is Close for each of the logs. An error for one does not stop the others. While a disk runs, many of its logs share three
// syncs of the file system, where each would take eleven of its own. Disk.Run must not end meanwhile.
func CloseLogs(logs []*Log) error {
	byDisk := make(map[*Disk][]*Log)
	for _, l := range logs {
		byDisk[l.disk] = append(byDisk[l.disk], l)
	}
	var group errgroup.Group
	for d, logs := range byDisk {
		group.Go(func() error { return d.closeLogs(logs) })
	}
	return group.Wait()
}

func (d *Disk) closeLogs(logs []*Log) error {
	var failure error
	if len(logs) >= volumeSyncLogsMin && d.syncsVolume.Load() {
		failure = d.closeTogether(logs)
	}
	group := d.syncGroup(closesAtOnce)
	for _, l := range logs {
		group.Go(l.Close) // does nothing for those that are closed
	}
	return errors.Join(failure, group.Wait())
}

// closingLog is a log whose last recovery point is part of closeTogether.
type closingLog struct {
	*Log
	next     recoveryPointState
	unsynced unsynced
	// Each function gives a file that was written aside its name.
	renameListed   []func() error
	renameManifest []func() error
}

// closeTogether closes those of the logs that are in their place. The steps are those of recovery_point.go, with one sync for all logs:
//
//  1. Segments are trimmed and their indexes written. Snapshots, epochs and manifests are written under temporary names.
//  2. Snapshots and epochs get their names.
//  3. The manifests get theirs, after all that they list.
//  4. One commit of the journal cancels the logs' writes.
//
// Crash points: until step 4 the journal has what the segments may lack. A log whose manifest is not replaced is recovered from its old
// recovery point, and its temporary files are removed. Any failure fences the disk, and leaves the logs for Close.
func (d *Disk) closeTogether(logs []*Log) error {
	var all []*closingLog
	for _, l := range logs {
		defer l.lockForClosing()()
		if l.checkUsable() == nil {
			all = append(all, &closingLog{Log: l})
		}
	}
	defer func() {
		for _, c := range all {
			c.unsynced.release()
		}
	}()
	each := func(do func(*closingLog) error) error {
		if err := d.Err(); err != nil {
			return err
		}
		group := d.syncGroup(closesAtOnce)
		for part := range slices.Chunk(all, len(all)/closesAtOnce+1) { // a goroutine for each log would grow its stack anew
			group.Go(func() (err error) {
				for i := 0; i < len(part) && err == nil; i++ {
					err = do(part[i])
				}
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return d.fail("close logs", err)
		}
		return nil
	}
	all = slices.DeleteFunc(all, func(c *closingLog) bool { return c.activeEnd.checkPlace() != nil })
	for _, do := range []func(*closingLog) error{
		(*closingLog).writeAside,
		func(c *closingLog) error { return callEach(c.renameListed) },
		func(c *closingLog) error { return callEach(c.renameManifest) },
	} {
		err := each(do)
		if err == nil && !d.syncVolume() {
			err = each((*closingLog).syncFiles)
		}
		if err != nil {
			return err
		}
	}
	return d.endClosing(all)
}

// writeAside is step 1.
func (c *closingLog) writeAside() (err error) {
	s := c.active()
	idle := s.file == nil
	if err := c.sealActive(); err != nil {
		return fmt.Errorf("close %s: %w", c.tp, err)
	}
	c.mu.Lock()
	c.unsynced = c.takeUnsyncedLocked()
	if idle { // there may be more logs than the process has files
		defer c.activeEnd.dropFileLocked().release()
	}
	c.mu.Unlock()
	if c.next, err = c.saved.beginRecoveryPoint(); err != nil {
		return err
	}
	for _, s := range c.segments[firstUnsynced(c.segments):] {
		if err := errors.Join(s.offsets.createIfEmpty(c.fs), s.times.createIfEmpty(c.fs)); err != nil {
			return err
		}
	}
	if err := c.compactor.save(); err != nil {
		return err
	}
	if c.renameListed, err = writeAside(c.fs, c.saved.smallFiles(&c.next)...); err != nil {
		return err
	}
	m, changed, err := c.saved.nextManifest(&c.next)
	if changed {
		c.saved.manifest = c.saved.revised(m)
		c.renameManifest, err = writeAside(c.fs, smallFile{c.path(ManifestFile), c.saved.manifest.encode()})
	}
	return err
}

// syncFiles syncs the log's directory and its files. Deleted ones may be removed meanwhile.
func (c *closingLog) syncFiles() error {
	files, err := c.fs.ReadDir(c.dir)
	for i := 0; i < len(files) && (err == nil || isNotExist(err)); i++ {
		var f vfs.File
		if f, err = c.fs.Open(c.path(files[i].Name)); err == nil {
			err = errors.Join(f.Sync(), f.Close())
		}
	}
	if err != nil && !isNotExist(err) {
		return err
	}
	return c.fs.SyncDir(c.dir)
}

// endClosing is step 4, after which the logs are closed.
func (d *Disk) endClosing(all []*closingLog) error {
	logs := make([]*Log, len(all))
	for i, c := range all {
		logs[i] = c.Log
		c.mu.Lock()
		c.noteSyncedLocked(c.unsynced.end)
		c.mu.Unlock()
		c.saved.setManifest(c.saved.manifest)
		if err := c.saved.endRecoveryPoint(&c.next); err != nil {
			return err
		}
	}
	if err := d.cancelJournalWrites(allSegments, logs...); err != nil {
		return err
	}
	for _, l := range logs {
		l.markClosed(false)
	}
	return nil
}

func writeAside(fs vfs.FS, files ...smallFile) (renames []func() error, err error) {
	renames = make([]func() error, len(files))
	for i, f := range files {
		if renames[i], err = vfs.WriteFileAside(fs, f.path, f.data); err != nil {
			return nil, err
		}
	}
	return renames, nil
}

func callEach(all []func() error) error {
	for _, f := range all {
		if err := f(); err != nil {
			return err
		}
	}
	return nil
}
