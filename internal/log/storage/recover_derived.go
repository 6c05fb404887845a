package storage

import (
	"fmt"
	iofs "io/fs"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// This file compares a log's derived files with its manifest at the start, and has recovery rebuild those that differ.

const (
	// startIndexBytes is how much of sealed segments' offset and time indexes a disk reads at its start, since they have 5 GB for each
	// terabyte. The others are compared by their sizes, and read when they matter (Log.CheckIndexes).
	startIndexBytes = 64 << 20
	// openingBytes is what opening a segment's indexes counts as.
	openingBytes = 64 << 10
)

// mayReadIndexes reports whether the indexes of a sealed segment are within startIndexBytes.
func (d *Disk) mayReadIndexes(sizes segmentSizes) bool {
	return d.indexBytesRead.Add(openingBytes+sizes.offsets+sizes.times) <= startIndexBytes
}

// checkIndexes compares the index files with the manifest, and returns the faults of each segment.
func (r *recovery) checkIndexes(found *dirListing) (map[*logSegment]indexFaults, error) {
	l, m := r.log, r.expected.manifest
	if m == nil {
		return r.outdatedIndexes(), nil
	}
	all := make(map[*logSegment]indexFaults)
	for i, s := range slices.Backward(l.segments) {
		record := m.find(s.base)
		if record == nil || s.damage.Load() != nil {
			continue
		}
		s.gaps.set(record.Gaps)
		if record.State == segmentSealed {
			s.last = record.Last
		}
		name := baseName(s.base)
		sizes := segmentSizes{0, found.sizes[name+indexSuffix], found.sizes[name+timeSuffix], found.sizes[name+txnSuffix]}
		final := record.State == segmentSealed && r.isTrusted(i)
		later := final && record.Times.known() && !l.disk.mayReadIndexes(sizes)
		faults, err := l.compareIndexes(s, record, sizes, later)
		switch {
		case err != nil:
			return nil, err
		case record.State == segmentSwapping: // each index may be the old segment's or the cleaned one's
			all[s] = indexFaults{positions: true, aborted: true}
		case faults != indexFaults{}:
			all[s] = faults
		case final:
			s.record = new(*record)
			if later {
				s.unverified.Store(&record.Newest)
			}
		case record.Aborted.known() && record.State == segmentGrowing: // recovery finds the later ones in the batches
			if err := r.keepAborted(s, record.Aborted.Bytes); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// outdatedIndexes returns the indexes to rebuild because the manifest is an old copy, and has load read the same batches for their
// leader epochs. A directory that was copied with its manifest at offset 2 and its records at 9 has complete derived files only below
// 2, although the disk's offset file may have reached 9 since.
func (r *recovery) outdatedIndexes() map[*logSegment]indexFaults {
	old, segments := r.expected.outdated, r.log.segments
	if old == nil {
		return nil
	}
	r.replayFrom = min(r.replayFrom, max(old.Recovery, segments[0].base))
	all := make(map[*logSegment]indexFaults)
	for _, s := range segments[segmentFor(segments, max(old.Recovery-1, segments[0].base)):] {
		all[s] = indexFaults{positions: true, aborted: true}
	}
	return all
}

// keepAborted cuts a segment's transaction index to a size.
func (r *recovery) keepAborted(s *logSegment, size int64) error {
	l, n := r.log, size/segment.TxnEntrySize
	if s.aborted.count.Load() == n {
		return nil
	}
	if err := l.unshareIndexes(s); err != nil {
		return err
	}
	if err := s.aborted.keep(l.fs, &l.disk.handles, int(n)); err != nil {
		return r.failed("cut transaction index of "+s.logPath, err)
	}
	return nil
}

// mendIndexes rebuilds a trusted segment's faulty indexes. Those of another are removed, and load writes them again.
func (r *recovery) mendIndexes(i int, faults indexFaults) error {
	l, s := r.log, r.log.segments[i]
	r.mended = true
	l.logger.Warn("index files are missing or damaged, and are rebuilt", "tp", l.tp.String(), "segment", s.logPath)
	if r.isTrusted(i) {
		r.found.IndexesRebuilt++
		s.indexesSynced = true
		return l.rebuildIndexes(l.segments[:i+1], l.write.snapshots, faults, r.countChecked)
	}
	if faults.aborted {
		r.replayFrom = min(r.replayFrom, s.base)
		s.aborted.count.Store(0)
		if err := removeIfExists(l.fs, s.aborted.path); err != nil {
			return r.failed("remove "+s.aborted.path, err)
		}
	}
	return r.dropIndexes(s)
}

// checkSnapshots removes the producer snapshot at the recovery point if it is not the one that was written there. After a clean
// shutdown later ones are old files too.
func (r *recovery) checkSnapshots() error {
	l, m := r.log, r.expected.manifest
	if m == nil {
		return nil
	}
	wrong := false
	if m.Snapshot.known() && m.Recovery >= l.start {
		data, err := readFile(l.fs, l.snapshotPath(m.Recovery))
		if err != nil && !isNotExist(err) && !isCorrupt(err) {
			return err
		}
		// A crash while the same recovery point was saved again may have left a newer one, which alone knows the producers of an empty log.
		wrong = sumOf(data) != m.Snapshot && m.Recovery > l.start
		l.saved.incomplete = l.saved.incomplete || wrong
	}
	if err := l.dropSnapshots(func(at model.Offset) bool { return wrong && at == m.Recovery || r.cleanShutdown && at > m.Recovery }); err != nil {
		return r.failed("drop producer snapshots", err)
	}
	return nil
}

// takeRecordedEpochs takes the leader epochs from the manifest, unless their file agrees with it. A file that a crash has left
// newer has nothing more than the batches above the recovery point do.
func (r *recovery) takeRecordedEpochs(m *manifest, fileErr error) {
	recorded, _ := m.epochs.truncateStart(r.log.start)
	if inFile, _ := r.epochs.truncateStart(r.log.start); fileErr == nil && slices.Equal(inFile, recorded) {
		return
	}
	r.epochs, _ = m.epochs.truncateEnd(m.Recovery)
	r.epochsDiffer = len(m.epochs) > 0 || !isNotExist(fileErr)
}

// loadTombstoneRemoval reads the file, which only compacted logs have, and writes it again if the manifest knows better.
func (r *recovery) loadTombstoneRemoval(found *dirListing) error {
	l := r.log
	inFile, err := model.Offset(0), iofs.ErrNotExist
	if _, ok := found.sizes[removalFile]; ok {
		inFile, err = readTombstoneRemoval(l.fs, l.path(removalFile))
	}
	if err != nil && !isNotExist(err) && !isCorrupt(err) {
		return err
	}
	end := inFile
	switch m := r.expected.manifest; {
	case m != nil && (inFile > 0 || isCorrupt(err)): // it may be newer: recovery finds the rest in the batches
		end = max(m.TombstonesRemoved, 1)
	case m != nil:
		end = m.TombstonesRemoved
	case isCorrupt(err): // too much only makes followers that are far behind start over
		end = max(r.point, 1)
	}
	l.compactor.removal.saved.Store(int64(end))
	l.compactor.removal.end.Store(int64(end))
	if end == inFile {
		return nil
	}
	return l.compactor.writeTombstoneRemoval(end)
}

// checkNoneWasDurable is called for a directory without segments and without a manifest. It fails if the leader epochs show that
// there were records: starting over removes those first.
func (r *recovery) checkNoneWasDurable() error {
	if err := r.loadEpochs(); err != nil || r.accepting || len(r.epochs) == 0 || r.epochs[0].start >= r.point {
		return err
	}
	return &CorruptError{Path: r.log.dir, Offset: r.epochs[0].start,
		Reason: fmt.Sprintf("it has no segment, and records were durable up to %d", r.point)}
}
