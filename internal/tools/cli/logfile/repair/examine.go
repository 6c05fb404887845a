package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/tools/cli/logfile/inspect"
)

// plan is what a repair does.
type plan struct {
	report   Report
	segments []*segmentPlan // ascending, without gaps
	holes    []*hole        // ascending
	// superseded has the bases of old segments that have come back.
	superseded []model.Offset
	// firstTimestamp is that of the log's first batch, or NoTimestamp.
	firstTimestamp model.Timestamp
}

// segmentPlan is a segment with the offsets [base, limit).
type segmentPlan struct {
	base, limit model.Offset
	size        int64 // -1 if its file is missing
	changes     bool
	mayBeOld    bool              // see storage.FaultySegment
	epoch       model.LeaderEpoch // of the last batch before it
	batches     int               // with a valid checksum
	fixes       map[int64]fix     // by position
}

// fix corrects the fields of a batch that its checksum does not cover, or drops it.
type fix struct {
	base  model.Offset // NoOffset: drop it
	epoch model.LeaderEpoch
}

// hole is the lost offsets [from, to).
type hole struct {
	from, to model.Offset
	// dataOnly is set if it was one batch whose header shows that it was no marker.
	dataOnly bool
	// outdated is set after a segment from before a compaction. That may have removed markers anywhere later.
	outdated bool
	// markers take the first offsets.
	markers []record.Marker
}

// seen is a batch with a valid checksum.
type seen struct {
	header   [record.HeaderSize]byte
	position int64
	aborts   bool
}

func (s *seen) batch() record.Batch { return s.header[:] }

// examination is the state of reading a log.
type examination struct {
	*repair
	plan
	evidence *storage.Evidence
	scanner  inspect.Scanner
	clean    bool // the node has stopped cleanly, with this log open
	open     openTransactions

	next  model.Offset
	epoch model.LeaderEpoch
	// damage is the position of the first bad bytes since the last batch that is kept, or -1.
	damage int64
}

func segmentName(base model.Offset, suffix string) string {
	return fmt.Sprintf("%020d%s", base, suffix)
}

// examine reads the log, and plans its repair.
func (r *repair) examine(ctx context.Context) (*plan, error) {
	evidence, err := r.disk.Evidence(r.tp)
	if err != nil {
		return nil, err
	}
	if !evidence.Recorded && r.End == model.NoOffset {
		return nil, fmt.Errorf("%s has no trace of %s: check the name, and the node's other log directories. "+
			"To begin it empty, give --end an offset above all that its consumers have seen", r.logDir, r.tp)
	}
	x := &examination{
		repair: r, evidence: evidence, scanner: inspect.Scanner{FS: patientFS{r.FS}},
		clean:      r.exists(filepath.Join(r.logDir, datadir.CleanFile)),
		superseded: evidence.Superseded, firstTimestamp: model.NoTimestamp,
	}
	snapshots, err := x.list()
	if err != nil {
		return nil, err
	}
	if at, open := snapshots.from(x.segments[0].base); at == x.segments[0].base {
		x.open.begin(open)
	}
	for _, s := range x.segments {
		if err := x.readSegment(ctx, s); err != nil {
			return nil, fmt.Errorf("read %s: %w", filepath.Join(r.Dir, segmentName(s.base, ".log")), err)
		}
	}
	x.report.Aborted = endTransactions(x.open.crossing(), witnesses{evidence.Aborts, evidence.ListsAllAborts, snapshots.from})
	x.splitLongSegments()
	x.summarize()
	return &x.plan, nil
}

// list finds the segments that the log has or should have.
func (x *examination) list() (*snapshots, error) {
	files, err := x.FS.ReadDir(x.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all, found := make(map[model.Offset]*segmentPlan), &snapshots{fs: x.FS, dir: x.Dir}
	for _, f := range x.evidence.Faulty {
		all[f.Base] = &segmentPlan{base: f.Base, size: -1, changes: true, mayBeOld: f.MayBeOld}
	}
	for _, f := range files {
		base, suffix, _ := storage.ParseSegmentName(f.Name)
		switch {
		case suffix == ".snapshot":
			found.offsets = append(found.offsets, base)
		case suffix == ".log" && !slices.Contains(x.superseded, base):
			all[base] = cmp.Or(all[base], &segmentPlan{base: base})
			all[base].size = f.Size
			x.bytesToRead += f.Size
		}
	}
	if len(all) == 0 {
		all[x.evidence.Start] = &segmentPlan{base: x.evidence.Start, size: -1, changes: true}
	}
	x.segments = slices.SortedFunc(maps.Values(all), func(a, b *segmentPlan) int { return cmp.Compare(a.base, b.base) })
	limit := inspect.NoLimit
	for _, s := range slices.Backward(x.segments) {
		s.limit, limit = limit, s.base
	}
	return found, nil
}

func (r *repair) source(s *segmentPlan) inspect.Segment {
	return inspect.NamedSegment(r.Dir, s.base, s.limit)
}

func (x *examination) readSegment(ctx context.Context, s *segmentPlan) error {
	x.next, x.damage, s.epoch = s.base, -1, x.epoch
	validEnd, err := x.readBatches(ctx, s)
	if err != nil {
		return err
	}
	if s.limit == inspect.NoLimit {
		return x.findEnd(s)
	}
	recorded, sealed := x.evidence.SealedBytes[s.base]
	// A copy from before a compaction may have any size, and ends with a valid batch.
	beforeCompaction := s.mayBeOld && x.evidence.Compacted && s.batches > 0 && x.damage < 0
	switch {
	case sealed && validEnd > recorded, beforeCompaction:
		x.addHole(&hole{from: x.next, to: s.limit, outdated: true})
	case !sealed, validEnd != recorded, x.damage >= 0, s.mayBeOld: // otherwise compaction has left the gap
		x.lose(s, s.limit)
	}
	return nil
}

// readBatches returns the position after the last valid batch. Each batch is judged once the one after it is known.
func (x *examination) readBatches(ctx context.Context, s *segmentPlan) (validEnd int64, _ error) {
	if s.size < 0 {
		return 0, nil
	}
	var before, current seen
	waiting := false
	for p, err := range x.scanner.Pieces(ctx, x.source(s)) {
		if err != nil {
			return 0, err
		}
		x.countRead(p.Size)
		if p.Batch == nil {
			if waiting {
				x.judge(s, &before, nil, false)
			}
			waiting = false
			x.noteDamage(s, p.Position)
			continue
		}
		current = seen{header: [record.HeaderSize]byte(p.Batch), position: p.Position, aborts: p.Batch.Aborts()}
		if waiting {
			x.judge(s, &before, current.batch(), false)
		}
		before, waiting, validEnd = current, true, p.Position+p.Size
		s.batches++
	}
	if waiting {
		x.judge(s, &before, nil, true)
	}
	return validEnd, nil
}

func (x *examination) noteDamage(s *segmentPlan, position int64) {
	s.changes = true
	if x.damage < 0 {
		x.damage = position
	}
}

// judge keeps, corrects or drops a batch. following is the header right behind it, if that is valid; last says that the file ends.
func (x *examination) judge(s *segmentPlan, found *seen, following record.Batch, last bool) {
	b := found.batch()
	f := fix{x.baseOf(s, b, following, last), b.LeaderEpoch()}
	if s.mayBeOld && x.evidence.WasTruncated(f.base, f.epoch) {
		f.base = model.NoOffset
	}
	if f.base != model.NoOffset {
		f.epoch = x.epochOf(b, f.base, following)
	}
	if f.base == model.NoOffset || f != (fix{b.BaseOffset(), b.LeaderEpoch()}) {
		if s.fixes == nil {
			s.fixes = make(map[int64]fix)
		}
		s.fixes[found.position], s.changes = f, true
	}
	if f.base == model.NoOffset {
		x.noteDamage(s, found.position)
		return
	}
	b.SetBaseOffset(f.base)
	if x.damage >= 0 && f.base > x.next {
		x.addHole(&hole{from: x.next, to: f.base, dataOnly: x.wasData(s, f.base, found.position)})
	}
	x.next, x.epoch, x.damage = b.NextOffset(), f.epoch, -1
	x.open.add(b, found.aborts)
	if x.firstTimestamp == model.NoTimestamp {
		x.firstTimestamp = b.MaxTimestamp()
	}
	if !b.Attributes().Control() && b.LastOffset() >= x.evidence.Start {
		x.report.Records += int64(b.Count())
	}
}

// baseOf returns the true base offset of a batch, as far as its neighbours show it, or NoOffset if it has no place.
func (x *examination) baseOf(s *segmentPlan, b, following record.Batch, last bool) model.Offset {
	base, count := b.BaseOffset(), model.Offset(b.LastOffsetDelta())+1
	baseMax := min(s.limit, s.base+math.MaxInt32+1) - count
	bound := model.NoOffset // where the batch has to end if there is no gap
	switch {
	case following != nil:
		bound = following.BaseOffset()
	case last && s.limit != inspect.NoLimit:
		bound = s.limit
	case last && x.evidence.Compacted:
		bound = x.evidence.End
	case last:
		bound = x.next + count
	}
	switch {
	case x.next > baseMax:
		return model.NoOffset
	case base == x.next, x.damage < 0 && x.next+count == bound:
		return x.next
	case base < x.next, base > baseMax, following != nil && bound >= x.next && bound < base+count:
		return model.NoOffset
	}
	return base
}

// epochOf returns a leader epoch for a batch that lies between those of its neighbours.
func (x *examination) epochOf(b record.Batch, base model.Offset, following record.Batch) model.LeaderEpoch {
	epoch := b.LeaderEpoch()
	if epoch <= x.epoch {
		return x.epoch
	}
	if recorded, ok := x.evidence.EpochMax(base); ok {
		return max(x.epoch, min(epoch, recorded))
	}
	if following != nil && following.LeaderEpoch() >= x.epoch {
		return min(epoch, following.LeaderEpoch())
	}
	return epoch
}

// wasData reports whether the damaged bytes before a position have the header of one data batch that ends there, and at an offset.
func (x *examination) wasData(s *segmentPlan, to model.Offset, position int64) bool {
	file, err := x.scanner.FS.Open(x.source(s).Path)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // it was only read
	header := make(record.Batch, record.HeaderSize)
	if n, _ := file.ReadAt(header, x.damage); n < len(header) {
		return false
	}
	size, err := record.SizeOf(header)
	markerSize := int64(len(record.ControlBatch(record.Marker{})))
	// A marker whose control bit has flipped still has its size and no sequence number.
	mayBeMarker := header.Attributes().Control() || size == markerSize && header.BaseSequence() == model.NoSequence
	return err == nil && size == position-x.damage && !mayBeMarker && header.BaseOffset() == x.next && header.NextOffset() == to
}

// lose makes a hole of a segment's remaining offsets below to.
func (x *examination) lose(s *segmentPlan, to model.Offset) {
	if x.next < to {
		x.addHole(&hole{from: x.next, to: to, dataOnly: x.damage >= 0 && !s.mayBeOld && x.wasData(s, to, s.size)})
	}
}

func (x *examination) addHole(h *hole) {
	if n := len(x.holes); n > 0 && x.holes[n-1].to == h.from {
		before := x.holes[n-1]
		before.to, before.dataOnly, before.outdated = h.to, before.dataOnly && h.dataOnly, before.outdated || h.outdated
		return
	}
	x.holes = append(x.holes, h)
	x.open.cross(h)
}

// findEnd decides where the log ends, after its last segment was read.
func (x *examination) findEnd(s *segmentPlan) error {
	known := max(x.next, x.evidence.End)
	if x.End != model.NoOffset && x.End < known {
		return fmt.Errorf("--end %d would have offsets used again: the log has reached %d", x.End, known)
	}
	s.limit = max(known, x.End)
	exact := x.End != model.NoOffset || x.clean && x.evidence.End == known
	if !exact && (s.size < 0 || x.next < known || x.damage >= 0 && (x.clean || !x.isTorn(s))) {
		s.limit += storage.SkippedOffsets // a node records the end about once a minute
		x.report.Skipped = &Range{known, s.limit - 1}
	}
	x.lose(s, s.limit)
	return nil
}

// isTorn reports whether the bad bytes at the end of the log are what a crash leaves of a write that was never acknowledged.
func (x *examination) isTorn(s *segmentPlan) bool {
	file, err := x.FS.Open(x.source(s).Path)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // it was only read
	scan := segment.Scanner{File: file, Size: s.size, Position: x.damage, NextOffset: x.next}
	tail, err := scan.ExamineTornEnd()
	return err == nil && !tail.Damaged
}

// splitLongSegments adds segments for the holes that reach beyond what an index can address.
func (p *plan) splitLongSegments() {
	const offsetsMax = math.MaxInt32 + 1
	for i := 0; i < len(p.segments); i++ {
		if s := p.segments[i]; s.limit-s.base > offsetsMax && p.hasHole(s) {
			rest := &segmentPlan{base: s.base + offsetsMax, limit: s.limit, size: -1, changes: true, epoch: model.NoLeaderEpoch}
			s.limit, p.segments = rest.base, slices.Insert(p.segments, i+1, rest)
		}
	}
}

func (p *plan) hasHole(s *segmentPlan) bool {
	return slices.ContainsFunc(p.holes, func(h *hole) bool { return h.from < s.limit && h.to > s.base })
}

// summarize marks the segments that change, and completes the report.
func (x *examination) summarize() {
	r := &x.report
	r.Partition, r.DryRun, r.JournalPending = x.tp.String(), x.DryRun, x.DryRun && !x.clean
	r.Start, r.End = max(x.evidence.Start, x.segments[0].base), x.segments[len(x.segments)-1].limit
	r.Lost, r.Segments = []Range{}, []string{}
	for _, h := range x.holes {
		lost := Range{max(h.from, r.Start), h.to - 1}
		if r.Skipped != nil {
			lost.Last = min(lost.Last, r.Skipped.First-1)
		}
		if lost.First <= lost.Last {
			r.Lost = append(r.Lost, lost)
		}
	}
	for _, s := range x.segments {
		removes := slices.ContainsFunc(r.Aborted, func(d Doubt) bool { return d.Removed && d.First < s.limit && d.Last >= s.base })
		s.changes = s.changes || removes || x.hasHole(s)
		if s.changes {
			r.Segments = append(r.Segments, segmentName(s.base, ".log"))
		}
	}
}
