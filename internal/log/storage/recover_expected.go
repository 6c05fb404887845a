package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// expectation is what a closed log should have. Three witnesses are asked, since any one file may be missing, damaged or old:
//
//	the manifest is            what counts
//	current                    it, and the ledger's entry unless a truncation has voided that
//	torn, damaged or older     the ledger's entry, or without one Kafka's offset files
//	missing                    Kafka's offset files: release 0.4 may have changed the log, and keeps only those
type expectation struct {
	savedPoints
	ledger   ledgerEntry  // as it is in the file
	manifest *manifest    // nil unless it is current
	outdated *manifest    // nil unless it is an old copy; the directory's other files may then be as old
	hasFile  bool         // there is a manifest of any kind
	durable  model.Offset // the log has reached at least this offset, which may be above the recovery point
	revision int64        // the greatest that a file has about this log
}

// expectation reads what the log in a directory should have. It changes nothing.
func (d *Disk) expectation(tp model.TopicPartition, dir string) (expectation, error) {
	record, err := d.record(tp)
	if err != nil {
		return expectation{}, err
	}
	entry, saved := record.ledger, record.kafka
	m, err := readManifest(d.fs, filepath.Join(dir, ManifestFile))
	switch {
	case isNotExist(err):
		return expectation{savedPoints: saved, ledger: entry, revision: max(entry.Revision, entry.ReplayedAt)}, nil
	case err != nil && !isCorrupt(err):
		return expectation{}, err
	}
	return decideExpectation(m, entry, saved), nil
}

// InheritedStart returns the start that release 0.4 or older has saved for a closed log. It returns 0 once a later release has
// given the log a manifest or an entry in the ledger.
func (d *Disk) InheritedStart(tp model.TopicPartition) (model.Offset, error) {
	record, err := d.record(tp)
	if err != nil || record.ledger.Revision > 0 || record.kafka.Start == 0 {
		return 0, err
	}
	e, err := d.expectation(tp, filepath.Join(d.dir, tp.String()))
	if err != nil || e.hasFile {
		return 0, err
	}
	return e.Start, nil
}

// decideExpectation combines the witnesses of a log that has a manifest file. m is nil if that cannot be read.
func decideExpectation(m *manifest, entry ledgerEntry, saved savedPoints) expectation {
	e := expectation{savedPoints: saved, ledger: entry, hasFile: true, revision: max(entry.Revision, entry.ReplayedAt)}
	if entry.Revision > 0 {
		e.savedPoints = entry.savedPoints
	}
	switch {
	case m == nil:
		e.durable = max(entry.Synced, entry.Replayed)
		return e
	case m.Revision < entry.Revision: // the segments may be as old, and not cleaned yet
		e.durable, e.Cleaned = max(entry.Synced, entry.Replayed), min(e.Cleaned, m.Cleaned)
		e.outdated = m
		return e
	case entry.Revision >= m.Cut:
		e.durable = entry.Synced
	case entry.Revision > 0:
		e.savedPoints = savedPoints{}
	}
	if entry.ReplayedAt >= m.Cut {
		e.durable = max(e.durable, entry.Replayed)
	}
	e.savedPoints = savedPoints{Start: max(e.Start, m.Start), Recovery: m.Recovery, Cleaned: max(e.Cleaned, m.Cleaned)}
	e.manifest, e.revision = m, max(e.revision, m.Revision)
	return e
}

// maySwap reports whether a cleaned segment at base may have been about to replace others. If not, it is an old file.
func (e *expectation) maySwap(base model.Offset) bool {
	if e.manifest == nil {
		return true
	}
	record := e.manifest.find(base)
	return record != nil && record.State == segmentSwapping
}

// Expected says what a closed log should have, and how its segment files differ from that.
type Expected struct {
	Start, End model.Offset // records were durable at least up to End
	Faulty     []FaultySegment
	// Superseded has the bases of segments that retention, compaction or a truncation has removed, and that are back. Open and
	// AcceptSegments remove them.
	Superseded []model.Offset
}

// FaultySegment is a segment whose file is missing, or is not as it was recorded.
type FaultySegment struct {
	Base, End  model.Offset
	Bytes      int64 // as recorded; 0 if that is unknown
	FoundBytes int64 // -1 if the file is missing
	// SizeFits is set if only the last batch shows the fault.
	SizeFits bool
	// MayBeOld is set if the file does not have the last batch's CRC in its place, as an old copy would not.
	MayBeOld bool
	// HasMovedBatch is set if only a gapSum shows the fault.
	HasMovedBatch bool
}

// Expected compares the names, sizes, last batches and base offsets of a closed log's segments with what was recorded. It changes nothing.
func (d *Disk) Expected(tp model.TopicPartition) (Expected, error) {
	dir := filepath.Join(d.dir, tp.String())
	e, err := d.expectation(tp, dir)
	if err != nil {
		return Expected{}, err
	}
	var found dirListing
	if err := found.list(d.fs, dir); err != nil {
		return Expected{}, err
	}
	if err := found.readLastBatches(d.fs, dir, e.manifest); err != nil {
		return Expected{}, err
	}
	x := e.compare(&found)
	x.findMovedBatches(d.fs, dir, e.manifest)
	return x, nil
}

func (e *expectation) compare(found *dirListing) Expected {
	x := Expected{Start: e.Start, End: max(e.Start, e.Recovery, e.durable)}
	if m := e.manifest; m != nil && len(m.segments) > 0 {
		x.compareSegments(m, found)
		return x
	}
	first := x.End
	if len(found.segments) > 0 {
		first = found.segments[0]
	}
	switch {
	case e.durable > e.Start && first > e.Start:
		x.Faulty = []FaultySegment{{Base: e.Start, End: first, FoundBytes: -1}}
	case len(found.segments) > 0:
		x.Start = max(x.Start, first)
	}
	x.Faulty = append(x.Faulty, e.findHoles(found, max(x.Start, first))...)
	return x
}

// findHoles is for a log without a manifest. It returns the segments between from and the recovery point of which only an index is left.
// Compaction would have left the renamed segment too.
func (e *expectation) findHoles(found *dirListing, from model.Offset) (holes []FaultySegment) {
	for _, name := range slices.Sorted(maps.Keys(found.sizes)) {
		base, suffix, _ := parseName(name)
		_, renamed := found.sizes[baseName(base)+logSuffix+deletedSuffix]
		next, exists := slices.BinarySearch(found.segments, base)
		if suffix == indexSuffix && !exists && !renamed && max(from, e.Cleaned) <= base && base < e.Recovery && next < len(found.segments) {
			holes = append(holes, FaultySegment{Base: base, End: found.segments[next], FoundBytes: -1})
		}
	}
	return holes
}

func (x *Expected) compareSegments(m *manifest, found *dirListing) {
	last := len(m.segments) - 1
	from := m.segments[0].Base // segments below are superseded
	for i, s := range m.segments {
		size, exists := found.sizes[baseName(s.Base)+logSuffix]
		hasGrown := size > s.Bytes && s.State != segmentSealed
		sizeFits := exists && (size == s.Bytes || hasGrown)
		lastBatch := found.lastBatches[s.Base]
		switch {
		case sizeFits && (lastBatch == s.Last || s.State == segmentSwapping):
		case i < last && m.endOf(i) <= x.Start: // it was about to be removed
			from = m.endOf(i)
		case !exists:
			size = -1
			fallthrough
		default:
			x.Faulty = append(x.Faulty, FaultySegment{
				Base: s.Base, End: m.endOf(i), Bytes: s.Bytes, FoundBytes: size, SizeFits: sizeFits, MayBeOld: lastBatch.CRC != s.Last.CRC,
			})
		}
	}
	if n := len(x.Faulty); n > 0 && x.Faulty[n-1].Base == m.segments[last].Base {
		if i, _ := slices.BinarySearch(found.segments, m.segments[last].Base+1); i == len(found.segments) {
			x.Faulty[n-1].End = max(x.Faulty[n-1].End, x.End)
		}
	}
	for _, base := range found.segments {
		if base < from || m.isInside(base, found) {
			x.Superseded = append(x.Superseded, base)
		}
	}
}

// isInside reports whether a segment begins inside one that the manifest lists. base is not below the first of those.
func (m *manifest) isInside(base model.Offset, found *dirListing) bool {
	i := m.countBelow(base+1) - 1
	listed, end := m.segments[i], m.endOf(i)
	if listed.State == segmentSwapping {
		if found.lastBatches[listed.Base] != listed.Last {
			return false // it is still the first of its group
		}
		end = listed.Last.End
	}
	return listed.Base < base && base < end
}

// Problem completes a sentence that begins with "the segment".
func (f FaultySegment) Problem() string {
	switch {
	case f.FoundBytes < 0:
		return "is missing"
	case f.HasMovedBatch:
		return hasMovedBatch
	case f.SizeFits:
		return lacksLastBatch
	}
	return fmt.Sprintf("has %d bytes, and had %d", f.FoundBytes, f.Bytes)
}

func (f FaultySegment) error(dir string) *CorruptError {
	reason := fmt.Sprintf("the segment with the offsets [%d, %d) %s", f.Base, f.End, f.Problem())
	return &CorruptError{Path: segmentPath(dir, f.Base) + logSuffix, Position: max(0, min(f.FoundBytes, f.Bytes)), Offset: f.Base, Reason: reason}
}

// checkSegments fails if a segment is not as the manifest has it. It takes superseded ones out of the listing; their files stay
// until the log is known to be whole.
func (r *recovery) checkSegments(found *dirListing) error {
	if err := found.readLastBatches(r.log.fs, r.log.dir, r.expected.manifest); err != nil {
		return err
	}
	x := r.expected.compare(found)
	for _, f := range x.Faulty {
		if !r.accepting && !r.keepFaulty(f, found) {
			return f.error(r.log.dir)
		}
	}
	r.superseded = x.Superseded
	found.segments = slices.DeleteFunc(found.segments, func(base model.Offset) bool {
		_, superseded := slices.BinarySearch(x.Superseded, base)
		return superseded
	})
	return nil
}

// isAsClosed reports whether nothing was added to the log since its manifest was written. Only then is the mark of a clean shutdown
// believed, which may be an old file.
func (e *expectation) isAsClosed(found *dirListing) bool {
	if e.manifest == nil || len(e.manifest.segments) == 0 {
		return !e.hasFile
	}
	last := e.manifest.segments[len(e.manifest.segments)-1]
	return last.Base == found.segments[len(found.segments)-1] && last.Bytes == found.sizes[baseName(last.Base)+logSuffix] &&
		e.durable <= e.Recovery
}

// removeSuperseded removes the segments that have come back.
func (r *recovery) removeSuperseded() error {
	l := r.log
	for _, base := range r.superseded {
		l.logger.Warn("a segment that was removed or replaced is back, and is removed again", "tp", l.tp.String(), "base", base)
		if err := l.renameForDeletion(newSegment(l.dir, base)); err != nil {
			return r.failed("remove segment of "+l.tp.String(), err)
		}
		r.found.LeftoversRemoved++
	}
	return nil
}

// takeManifest gives the recovered log its manifest. If none was current, it lists what is below the recovery point.
func (r *recovery) takeManifest() error {
	l, e := r.log, &r.expected
	if e.manifest != nil {
		l.saved.setManifest(*e.manifest)
		l.saved.manifest.Revision = e.revision
		return nil
	}
	m := emptyManifest(l.start, l.saved.recoveryPoint)
	m.Cleaned, m.TombstonesRemoved = l.compactor.cleanedTo, model.Offset(l.compactor.removal.saved.Load())
	m.epochs, _ = l.epochs.truncateEnd(m.Recovery)
	for i, s := range l.segments[:segmentFor(l.segments, m.Recovery-1)+1] {
		record, err := r.describeFound(i)
		if err != nil {
			return err
		}
		if s.base < m.Recovery {
			m.segments, l.saved.incomplete = append(m.segments, record), true
		}
	}
	return r.beginManifest(m)
}

// describeFound returns the record of segment i of a log without a current manifest.
func (r *recovery) describeFound(i int) (segmentRecord, error) {
	l, s := r.log, r.log.segments[i]
	sizes, record := s.sizes(), bareRecord(s.base, 0)
	if !r.isTrusted(i) {
		return record, nil
	}
	if l.disk.mayReadIndexes(sizes) {
		return l.saved.describeSealed(s)
	}
	var err error
	record.Bytes, record.State, s.record = sizes.log, segmentSealed, &record
	record.Aborted, err = fileSum{}.extend(l.fs, s.aborted.path, sizes.aborted)
	return record, err
}

// beginManifest gives a log that has no current manifest this one. It syncs only if an older file must be voided, since a node may
// create or recover thousands of logs at once.
func (r *recovery) beginManifest(m manifest) error {
	l, e := r.log, &r.expected
	l.saved.manifest.Revision = e.revision
	if e.hasFile && e.manifest == nil && e.revision > 0 && !r.accepting { // the ledger stands in until the next recovery point
		m.Revision, m.Cut = e.revision, 1
		l.saved.setManifest(m)
		l.saved.incomplete = l.saved.incomplete || len(m.segments) > 0
		return nil
	}
	m.Cut = l.saved.nextRevision()
	if e.revision > 0 {
		return l.saved.writeManifest(m)
	}
	m.Revision = m.Cut
	l.saved.setManifest(m)
	if err := vfs.WriteFile(l.fs, l.path(ManifestFile), m.encode()); err != nil && !vfs.IsNoSpace(err) { // a full disk must start
		return r.failed("write "+l.path(ManifestFile), err)
	}
	return nil
}
