package storage

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A log can be opened although sealed segments are missing or damaged (Options.KeepDamaged): the manifest knows their offsets, and
// recovery need not read them. Damage at the end is different, since nobody knows where the log ends. Such a replica is marked lost, and
// goes on from its last sound segment (SetDamagedEndAside).

// mayKeep reports whether recovery can go on without the segment at base.
func (r *recovery) mayKeep(base model.Offset) bool {
	m := r.expected.manifest
	if !r.keepsDamaged || m == nil {
		return false
	}
	record := m.find(base)
	return record != nil && record.State != segmentGrowing && base < m.segments[len(m.segments)-1].Base
}

// keepFaulty has recovery go on without reading a faulty segment, and reports whether that is possible.
func (r *recovery) keepFaulty(f FaultySegment, found *dirListing) bool {
	if !r.mayKeep(f.Base) {
		return false
	}
	r.faulty = append(r.faulty, f)
	if i, exists := slices.BinarySearch(found.segments, f.Base); !exists {
		found.segments = slices.Insert(found.segments, i, f.Base)
	}
	// With a size, the indexes of a missing file are no leftovers. And a read fails at the end of a short file, rather than go on in the next.
	found.sizes[baseName(f.Base)+logSuffix] = max(f.Bytes, 1)
	return true
}

// noteFaulty notes the damage of the segments that keepFaulty has accepted.
func (r *recovery) noteFaulty() {
	l := r.log
	for _, f := range r.faulty {
		r.noteUnreadable(l.segments[segmentFor(l.segments, f.Base)], f.error(l.dir))
	}
}

// noteUnreadable notes the damage of a sealed segment, and describes it by the manifest instead of its files. The next manifest says
// the same of it, so that the next start, and `chronik log repair`, find the damage too.
func (r *recovery) noteUnreadable(s *logSegment, cause *CorruptError) {
	record := *r.expected.manifest.find(s.base)
	s.record, s.last, s.indexesSynced, s.unread = &record, record.Last, true, false
	s.gaps.set(record.Gaps)
	s.unverified.Store(&record.Newest)
	s.offsets.reset(int(max(record.Offsets.Bytes, 0) / segment.OffsetEntrySize))
	s.times.reset(int(max(record.Times.Bytes, 0) / segment.TimeEntrySize))
	s.aborted.count.Store(max(record.Aborted.Bytes, 0) / segment.TxnEntrySize)
	aborts, err := fileSum{}.extend(r.log.fs, s.aborted.path, max(record.Aborted.Bytes, 0))
	s.damage.Store(&segmentDamage{cause: cause, unserved: true, abortsUnknown: err != nil || aborts != record.Aborted})
}

// keepUnindexed is keepFaulty for segment i, whose indexes cannot be rebuilt because of an error.
func (r *recovery) keepUnindexed(i int, err error) bool {
	s := r.log.segments[i]
	cause, damaged := errors.AsType[*CorruptError](err)
	if !damaged || !r.mayKeep(s.base) {
		return false
	}
	r.noteUnreadable(s, cause)
	return true
}

// SetDamagedEndAside shortens a closed log so that it ends before the segment that an error names, and sets that segment and the later
// ones aside. It reports false, and changes nothing, if no segment would be left or the manifest does not vouch for them. The replica must
// be marked lost, since it gives up records that it has acknowledged.
//
// Crash points: until the manifest is replaced, the log fails to open as before, and the call is repeated. Later segments go first, so
// what remains is a prefix of the log.
func (d *Disk) SetDamagedEndAside(tp model.TopicPartition, cause error) (aside string, ok bool, err error) {
	dir := filepath.Join(d.dir, tp.String())
	e, err := d.expectation(tp, dir)
	var found dirListing
	if err != nil || e.manifest == nil || found.list(d.fs, dir) != nil {
		return "", false, nil //nolint:nilerr // the caller sets the whole directory aside
	}
	m := *e.manifest
	kept := m.countSound(cause)
	if kept == 0 || m.segments[kept].Base <= e.Start {
		return "", false, nil
	}
	end := m.segments[kept].Base
	var paths []string
	for name := range found.sizes {
		if base, suffix, ok := parseName(name); ok && (base > end || base == end && suffix != snapshotSuffix) {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	slices.Sort(paths)
	m.Start, m.Recovery, m.Snapshot = e.Start, end, unknownSum()
	m.segments = append(m.segments[:kept], bareRecord(end, 0))
	m.epochs, _ = m.epochs.truncateEnd(end)
	m.Cleaned, m.TombstonesRemoved = min(m.Cleaned, end), min(m.TombstonesRemoved, end)
	m.Revision = revisionAfter(e.revision)
	m.Cut = m.Revision
	if err := errors.Join(d.lowerRecoveryPoint(tp, end), d.lowerCleaned(tp, end)); err != nil {
		return "", false, err
	}
	if aside, err = d.setFilesAside(tp, paths...); err == nil {
		err = errors.Join(vfs.WriteFile(d.fs, segmentPath(dir, end)+logSuffix, nil), d.fs.SyncDir(dir))
	}
	if err == nil {
		err = vfs.WriteFileAtomically(d.fs, filepath.Join(dir, ManifestFile), m.encode())
	}
	if err != nil {
		return "", false, d.copyFailed("set the damaged end of "+tp.String()+" aside", err)
	}
	return aside, true, nil
}

// countSound returns how many segments precede the one that an error names, or 0. If that is an empty last one, the segment before does
// not count either, so that repeated calls come to an end.
func (m *manifest) countSound(cause error) int {
	damage, ok := errors.AsType[*CorruptError](cause)
	if !ok {
		return 0
	}
	base, suffix, ok := parseName(filepath.Base(damage.Path))
	if !ok || suffix != logSuffix {
		return 0
	}
	n := m.countBelow(base+1) - 1
	if n > 0 && m.segments[n].isBareEnd() {
		n--
	}
	return max(n, 0)
}

// isBareEnd reports whether the record is of a last segment that no recovery point has described yet.
func (s *segmentRecord) isBareEnd() bool {
	return s.Bytes == 0 && s.State == segmentGrowing && !s.Offsets.known()
}

// RemoveSegmentsBelow removes those segments from a directory of damaged files that end at or below an offset, and returns their size.
// The last one stays, since no name says where it ends.
func (a Aside) RemoveSegmentsBelow(end model.Offset) (bytes int64, err error) {
	var found dirListing
	if err := found.list(a.disk.fs, a.Path); err != nil {
		return 0, err
	}
	for i := 0; i+1 < len(found.segments) && found.segments[i+1] <= end; i++ {
		for _, path := range newSegment(a.Path, found.segments[i]).fileNames() {
			if err := removeIfExists(a.disk.fs, path); err != nil {
				return bytes, err
			}
			bytes += found.sizes[filepath.Base(path)]
		}
	}
	return bytes, nil
}
