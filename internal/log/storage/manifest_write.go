package storage

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// This file has every change of a log's manifest. All callers hold maintenance, or are recovery.

// segmentSums has the checksums of a segment's index files, as far as they were computed.
type segmentSums struct{ offsets, times, aborted fileSum }

// segmentSizes has the sizes of a segment's files at one moment.
type segmentSizes struct{ log, offsets, times, aborted int64 }

func (s *logSegment) sizes() segmentSizes {
	return segmentSizes{
		s.size.Load(), int64(s.offsets.count()) * segment.OffsetEntrySize, int64(s.times.count()) * segment.TimeEntrySize,
		s.aborted.count.Load() * segment.TxnEntrySize,
	}
}

// lastingSizes is sizes for the active segment, without the time entry that sealing has added: recovery removes that.
func (s *logSegment) lastingSizes() segmentSizes {
	sizes := s.sizes()
	if s.sealedAt > 0 && s.sealedAt == s.times.count() {
		sizes.times -= segment.TimeEntrySize
	}
	return sizes
}

// describe returns the record of a segment whose files are written up to these sizes. It reads back what was added since the last call.
//
// An index that was removed or shortened under the running node is recorded with a checksum that it cannot match, and so is rebuilt.
func (st *savedState) describe(s *logSegment, sizes segmentSizes, last batchID, gaps []gapSum) (segmentRecord, error) {
	var failures []error
	extend := func(sum *fileSum, path string, size int64) fileSum {
		next, err := sum.extend(st.log.fs, path, size)
		*sum = next
		if !isNotExist(err) && !errors.Is(err, io.EOF) {
			failures = append(failures, err)
		}
		return fileSum{size, next.CRC}
	}
	return segmentRecord{
		Base: s.base, Bytes: sizes.log, Last: last, Gaps: gaps, Offsets: extend(&s.sums.offsets, s.offsets.path, sizes.offsets),
		Times: extend(&s.sums.times, s.times.path, sizes.times), Aborted: extend(&s.sums.aborted, s.aborted.path, sizes.aborted),
	}, errors.Join(failures...)
}

// describeSealed returns the record of a sealed segment, which is made once.
func (st *savedState) describeSealed(s *logSegment) (segmentRecord, error) {
	if s.record != nil {
		s.record.Last, s.record.Gaps = s.last, s.gaps.all() // they may have been found since
		return *s.record, nil
	}
	record, err := st.describe(s, s.sizes(), s.last, s.gaps.all())
	if err != nil {
		return record, err
	}
	record.Newest = s.times.last
	if record.Newest.Timestamp == model.NoTimestamp { // not known, or there is no entry
		if record.Newest, err = s.times.newest(&st.log.disk.handles); err != nil {
			return record, err
		}
	}
	record.State, s.record = segmentSealed, &record
	return record, nil
}

// nextManifest returns the manifest of a recovery point, and whether the caller has to write it once all that it lists is durable.
func (st *savedState) nextManifest(c *recoveryPointState) (_ manifest, changed bool, _ error) {
	l := st.log
	m := manifest{manifestHead: st.manifest.manifestHead, epochs: c.epochs, segments: make([]segmentRecord, len(c.segments))}
	m.Recovery, m.Snapshot = c.end, sumOf(c.producers)
	m.Start, m.Cleaned, m.TombstonesRemoved = c.start, c.cleaned, model.Offset(l.compactor.removal.saved.Load())
	for i, s := range c.segments {
		var err error
		if i+1 < len(c.segments) {
			if l.config().Compact { // other logs seldom rewrite a segment, and can wait for the background check
				l.findLastBatch(s)
			}
			m.segments[i], err = st.describeSealed(s)
		} else {
			m.segments[i], err = st.describe(s, c.activeSizes, c.activeLast, c.activeGaps)
		}
		if err != nil {
			return m, false, l.disk.fail("read the indexes of "+s.logPath, err)
		}
	}
	changed = st.incomplete || !bytes.Equal(m.encode(), st.manifest.encode())
	st.incomplete = false
	return m, changed, nil
}

// recordRemovalBelow takes the segments before first out of the manifest. The one at first is durable.
func (st *savedState) recordRemovalBelow(first model.Offset) error {
	m := st.manifest
	m.Start, m.segments = max(m.Start, first), m.segments[m.countBelow(first):]
	if len(m.segments) == 0 {
		m.segments = []segmentRecord{bareRecord(first, 0)}
	}
	return st.writeManifest(m)
}

// recordSwapping lets either a group of segments or its cleaned segment be found. The ledger follows, since an older manifest
// must not be believed from now on.
func (st *savedState) recordSwapping(group []*logSegment, cleaned *logSegment, tombstonesRemoved model.Offset) error {
	record := bareRecord(group[0].base, 0)
	record.State, record.Last = segmentSwapping, cleaned.last
	m := st.manifest.replaced(record, group[len(group)-1].base)
	m.TombstonesRemoved = max(m.TombstonesRemoved, tombstonesRemoved)
	if err := st.writeManifest(m); err != nil {
		return err
	}
	return st.log.disk.writeLedger()
}

// recordSealed replaces the record of a sealed segment whose files are new, and durable.
func (st *savedState) recordSealed(s *logSegment) error {
	s.record, s.sums = nil, segmentSums{}
	record, err := st.describeSealed(s)
	if err != nil {
		return st.log.disk.fail("read the indexes of "+s.logPath, err)
	}
	return st.writeManifest(st.manifest.replaced(record, s.base))
}

// replaced returns a copy in which one record stands for those from its base up to and including last.
func (m *manifest) replaced(record segmentRecord, last model.Offset) manifest {
	next := *m
	next.segments = slices.Replace(slices.Clone(m.segments), m.countBelow(record.Base), m.countBelow(last+1), record)
	return next
}

// recordTruncation takes what is behind a cut in the segment at base out of the manifest. The caller calls endCut when the log
// is truncated.
func (st *savedState) recordTruncation(base model.Offset, cut logCut) error {
	m := st.manifest
	if cut.end < m.Recovery {
		m.Recovery, m.Snapshot = cut.end, unknownSum()
		m.segments = append(slices.Clone(m.segments[:m.countBelow(base)]), bareRecord(base, cut.position))
		st.incomplete = true
	}
	m.epochs, _ = m.epochs.truncateEnd(cut.end)
	m.Start, m.Cleaned, m.TombstonesRemoved = min(st.log.start, cut.end), min(st.log.compactor.cleanedTo, cut.end), min(m.TombstonesRemoved, cut.end)
	return st.beginCut(m)
}

// emptyManifest returns a manifest that expects no file.
func emptyManifest(start, end model.Offset) manifest {
	return manifest{Start: start, Recovery: end, Snapshot: unknownSum()}
}

// beginCut writes a manifest that voids what the ledger knows of the log. The ledger learns nothing new until endCut.
func (st *savedState) beginCut(m manifest) error {
	st.log.mu.Lock()
	st.cutting = true
	st.log.mu.Unlock()
	m.Cut = st.nextRevision()
	return st.writeManifest(m)
}

func (st *savedState) endCut() {
	st.log.mu.Lock()
	defer st.log.mu.Unlock()
	st.cutting = false
}

func (st *savedState) nextRevision() int64 { return revisionAfter(st.manifest.Revision) }

func revisionAfter(revision int64) int64 { return max(revision+1, time.Now().UnixNano()) }

// revised returns a manifest with the next revision.
func (st *savedState) revised(m manifest) manifest {
	m.Revision = max(st.nextRevision(), m.Cut)
	return m
}

// writeManifest durably replaces the manifest.
func (st *savedState) writeManifest(m manifest) error {
	l := st.log
	m = st.revised(m)
	if err := vfs.WriteFileAtomically(l.fs, l.path(ManifestFile), m.encode()); err != nil {
		return l.disk.fail("write "+l.path(ManifestFile), err)
	}
	st.setManifest(m)
	return nil
}

func (st *savedState) setManifest(m manifest) {
	st.manifest = m
	st.log.mu.Lock()
	defer st.log.mu.Unlock()
	st.revision = m.Revision
}
