package storage

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A cleaned segment replaces a group of one or more segments, by Kafka's protocol:
//
//	1. write X.log.cleaned and its indexes, sync them; let the manifest accept the group or X
//	2. rename the indexes to X.*.swap, then X.log.cleaned to X.log.swap; sync the directory
//	3. rename the segments that it replaces to *.deleted, those after X first
//	4. rename X.*.swap to X.*; sync the directory; list X in the manifest
//	5. remove *.deleted after file.delete.delay.ms
//
// Crash points: in 1, or in 2 before the .log has its name, *.cleaned and any
// .swap without X.log.swap are removed and nothing has happened. From then on
// X.log.swap is whole and has everything that the segments it replaces had to
// keep: recovery removes every segment whose base is in [X, end of X.log.swap)
// and finishes 4. The cleaned segment always ends where the last of those did, if
// need be with an empty batch (groupEnd), so none of them survives in parts.
//
// A power loss may keep the last rename of 4 and lose earlier ones. So while the manifest
// accepts both, recovery also removes the segments inside X.log, and rebuilds its indexes.

// finishSwaps completes an interrupted cleaning, and returns how many files it has renamed or
// removed.
func finishSwaps(fs vfs.FS, dir string, sizes map[string]int64, e *expectation) (changed int, err error) {
	var bases []model.Offset
	for name := range sizes {
		base, suffix, ok := parseName(name)
		if !ok {
			continue
		}
		_, isComplete := sizes[baseName(base)+logSuffix+swapSuffix]
		isComplete = isComplete && e.maySwap(base)
		switch {
		case suffix == logSuffix+swapSuffix && isComplete:
			bases = append(bases, base)
		case strings.HasSuffix(suffix, cleanedSuffix), strings.HasSuffix(suffix, swapSuffix) && !isComplete:
			if err := removeIfExists(fs, filepath.Join(dir, name)); err != nil {
				return changed, err
			}
			changed++
		}
	}
	slices.Sort(bases)
	for _, base := range bases {
		n, err := finishSwap(fs, dir, base, sizes, e.manifest)
		changed += n
		if err != nil {
			return changed, err
		}
	}
	if changed == 0 {
		return 0, nil
	}
	return changed, fs.SyncDir(dir)
}

// finishSwap completes the swap of the segment at base. m lists that swap, or is nil.
func finishSwap(fs vfs.FS, dir string, base model.Offset, sizes map[string]int64, m *manifest) (changed int, err error) {
	path := segmentPath(dir, base)
	end, err := swapEnd(fs, path+logSuffix+swapSuffix, base)
	if err != nil {
		return 0, err
	}
	if m != nil {
		end = m.find(base).Last.End // a damaged base offset in the file must not decide what is removed
	}
	for name := range sizes {
		o, suffix, ok := parseName(name)
		replaced := ok && (o == base || o > base && o < end)
		isSegmentFile := suffix == logSuffix || suffix == indexSuffix || suffix == timeSuffix || suffix == txnSuffix
		if !replaced || !isSegmentFile {
			continue
		}
		if err := removeIfExists(fs, filepath.Join(dir, name)); err != nil {
			return changed, err
		}
		changed++
	}
	for _, suffix := range []string{indexSuffix, timeSuffix, txnSuffix, logSuffix} {
		if _, ok := sizes[baseName(base)+suffix+swapSuffix]; !ok {
			continue
		}
		if err := fs.Rename(path+suffix+swapSuffix, path+suffix); err != nil {
			return changed, err
		}
		changed++
	}
	return changed, nil
}

// swapEnd returns the offset after the last batch of a segment that is being swapped.
func swapEnd(fs vfs.FS, path string, base model.Offset) (end model.Offset, err error) {
	f, err := fs.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	scan := segment.Scanner{File: f, Size: size, NextOffset: base, Buffer: make([]byte, segment.ScanBufferBytes)}
	for {
		var b record.Batch
		if b, err = scan.Next(); err != nil {
			return 0, &CorruptError{Path: path, Position: scan.Position, Offset: scan.NextOffset, Reason: err.Error()}
		}
		if b == nil {
			return scan.NextOffset, nil
		}
	}
}

// swap replaces a group by a cleaned segment, if the log is still as it was when the pass began.
func (p *cleanPass) swap(group []*logSegment, w *cleanWriter) error {
	l := p.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	if !l.compactor.hasGroup(group) || l.closed || !l.config().Compact {
		return errors.Join(ErrCleanStopped, w.discard())
	}
	if err := l.checkUsable(); err != nil {
		return err
	}
	for _, s := range group { // after the swap, nothing would show that one of them was an old copy
		if err := l.saved.checkLastBatch(s); err != nil {
			return errors.Join(err, w.discard())
		}
	}
	if err := l.compactor.raiseMark(max(p.newest.end, w.s.last.End)); err != nil {
		return err
	}
	return l.compactor.swapIn(w, group, p.removedTo, func() error { return nil })
}

// swapIn replaces a group by a finished segment, which may lack tombstones and markers below removedTo. It calls beforeRemoval once a
// crash can no longer bring the group back. The caller holds running and maintenance.
func (cp *Compactor) swapIn(w *cleanWriter, group []*logSegment, removedTo model.Offset, beforeRemoval func() error) error {
	l := cp.log
	cleaned := w.s
	if err := l.saved.recordSwapping(group, cleaned, removedTo); err != nil {
		return err
	}
	if err := cp.saveTombstoneRemoval(removedTo); err != nil {
		return err
	}
	// The cleaned segment gets the name of the group's first. All segments up to there were synced before the pass.
	if err := l.disk.cancelJournalWrites(group[len(group)-1].base+1, l); err != nil {
		return err
	}
	if err := cp.renameToSwap(cleaned, w.suffix); err != nil {
		return l.disk.fail("swap cleaned segment", err)
	}
	err := beforeRemoval()
	if err == nil {
		err = cp.replace(group, cleaned, removedTo)
	}
	if err == nil {
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil {
		return l.disk.fail("swap cleaned segment", err)
	}
	cleaned.indexesSynced = true
	if err := l.saved.recordSealed(cleaned); err != nil {
		return err
	}
	return cp.dropSnapshotsWithin(group)
}

// replace swaps a cleaned segment in for a group. It holds write and mu during the renames, so a reader sees either
// the old files and segments or the new ones. removedTo is cleanPass.removedTo.
func (cp *Compactor) replace(group []*logSegment, cleaned *logSegment, removedTo model.Offset) error {
	l := cp.log
	l.write.Lock()
	defer l.write.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	at, _ := cp.findGroupLocked(group)
	cleaned.gaps.coverGapBefore(l.segments[at+len(group)].base)
	next := slices.Replace(slices.Clone(l.segments), at, at+len(group), cleaned)
	l.generation++
	if removedTo > 0 {
		cp.removal.raise(removedTo)
		cp.removal.count.Add(1)
	}
	if err := cp.replaceFiles(group, cleaned); err != nil {
		return err
	}
	l.segments = next
	l.countSmallSegmentsLocked()
	return nil
}

// dropSnapshotsWithin removes the snapshots of segments that were merged.
func (cp *Compactor) dropSnapshotsWithin(group []*logSegment) error {
	l := cp.log
	bases := make(map[model.Offset]bool, len(group))
	for _, s := range group[1:] {
		bases[s.base] = true
	}
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.dropSnapshots(func(o model.Offset) bool { return bases[o] && len(l.write.snapshots) > 2 }); err != nil {
		return l.disk.fail("remove producer snapshots", err)
	}
	return nil
}

// hasGroup reports whether the segments are still sealed segments of the log.
func (cp *Compactor) hasGroup(group []*logSegment) bool {
	cp.log.mu.RLock()
	defer cp.log.mu.RUnlock()
	_, ok := cp.findGroupLocked(group)
	return ok
}

// findGroupLocked returns the current position of the segments in the log.
func (cp *Compactor) findGroupLocked(group []*logSegment) (int, bool) {
	sealed := cp.log.segments[:len(cp.log.segments)-1]
	i := slices.Index(sealed, group[0])
	return i, i >= 0 && slices.Equal(sealed[i:min(i+len(group), len(sealed))], group)
}

// renameToSwap is step 2. Once the .log.swap exists, recovery completes the swap.
func (cp *Compactor) renameToSwap(s *logSegment, written string) error {
	l := cp.log
	for _, suffix := range []string{indexSuffix, timeSuffix, txnSuffix, logSuffix} {
		err := l.fs.Rename(s.path+suffix+written, s.path+suffix+swapSuffix)
		if err != nil && !(isNotExist(err) && suffix != logSuffix) {
			return err
		}
		l.disk.handles.forget(s.path + suffix + written)
	}
	return l.fs.SyncDir(l.dir)
}

// replaceFiles is steps 3 and 4.
func (cp *Compactor) replaceFiles(group []*logSegment, cleaned *logSegment) error {
	l := cp.log
	for _, g := range slices.Backward(group) {
		if err := l.renameForDeletion(g); err != nil {
			return err
		}
	}
	for _, suffix := range []string{indexSuffix, timeSuffix, txnSuffix, logSuffix} {
		err := l.fs.Rename(cleaned.path+suffix+swapSuffix, cleaned.path+suffix)
		if err != nil && !(isNotExist(err) && suffix != logSuffix) {
			return err
		}
		l.disk.handles.forget(cleaned.path + suffix)
	}
	cleaned.offsets.path = cleaned.path + indexSuffix
	cleaned.times.path = cleaned.path + timeSuffix
	cleaned.aborted.path = cleaned.path + txnSuffix
	return nil
}
