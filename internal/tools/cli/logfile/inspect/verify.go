package inspect

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Report is what was read, and what was found.
type Report struct {
	Partitions int       `json:"partitions"`
	Segments   int       `json:"segments"`
	Batches    int64     `json:"batches"`
	Records    int64     `json:"records"`
	Bytes      int64     `json:"bytes"`
	Findings   []Finding `json:"findings"`
}

// Sound reports whether all findings are only notes.
func (r *Report) Sound() bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity != Note })
}

// Verify checks every known kind of file in the targets. It calls progress with the size of each finished segment. It
// fails only if ctx ends.
func Verify(ctx context.Context, targets []*Target, progress func(bytes int64)) (*Report, error) {
	v := &verifier{report: Report{Findings: []Finding{}}, progress: progress}
	for _, t := range targets {
		v.add(t.Unlisted...)
		for _, path := range t.files {
			v.add(checkFile(path)...)
		}
		v.add(missingPartitions(t.dir)...)
		v.add(readJournal(t.dir, func(*journal.Contents) error { return nil })...)
		for _, l := range t.Logs {
			v.log(ctx, l)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
		}
	}
	return &v.report, nil
}

// verifier is one run of Verify.
type verifier struct {
	scanner  Scanner
	report   Report
	progress func(int64)

	// synced and cleaned are the recovery points and cleaner offsets of dataDir, the parent directory of the current log.
	dataDir         string
	synced, cleaned map[model.TopicPartition]model.Offset
	disk            *storage.Disk // of dataDir; it is only read
}

func (v *verifier) add(findings ...Finding) {
	v.report.Findings = append(v.report.Findings, findings...)
}

// offsetFile reads an offset file of the data directory. A corrupt one yields no offsets; checkFile reports it.
func (v *verifier) offsetFile(name string) map[model.TopicPartition]model.Offset {
	offsets, _ := storage.ReadOffsetFile(vfs.OS(), v.dataDir, name)
	return offsets
}

// stopped reports whether the node has shut down cleanly, so that nothing is half written.
func (v *verifier) stopped() bool { return exists(filepath.Join(v.dataDir, cleanFile)) }

// log checks the segments and other files of one partition.
func (v *verifier) log(ctx context.Context, l Log) {
	dir, err := filepath.Abs(l.dir)
	if err != nil {
		dir = l.dir
	}
	if above := filepath.Dir(dir); above != v.dataDir {
		v.dataDir, v.disk = above, readOnlyDisk(above)
		v.synced, v.cleaned = v.offsetFile(storage.RecoveryPointFile), v.offsetFile(storage.CleanerFile)
	}
	name, _ := storage.ParsePartitionDir(filepath.Base(dir))
	q := sequence{synced: v.synced[name], remedy: remedyReplica(dir), lost: true}
	before := len(v.report.Findings)
	if v.stopped() {
		q.synced = NoLimit
	}
	for _, s := range l.Segments {
		v.lostSegments(l, &q, s.Base)
		q = v.segmentWithRetry(ctx, s, q)
		v.add(q.findings...)
		v.report.Segments++
		v.report.Bytes += s.Size
		v.progress(s.Size)
	}
	v.end(l, name, &q)
	damaged := slices.ContainsFunc(v.report.Findings[before:], func(f Finding) bool { return f.Severity == Damage })
	if !damaged && l.whole && filepath.Base(dir) != metadataDir && isReplica(dir) {
		lacking := v.lacking(dir, name, &q)
		v.add(lacking...)
		damaged = len(lacking) > 0
	}
	if _, compacted := v.cleaned[name]; q.gap != nil && !compacted && !damaged {
		v.add(*q.gap)
	}
	for _, path := range l.files {
		v.add(checkFile(path)...)
	}
	v.report.Partitions++
	v.report.Batches += q.batches
	v.report.Records += q.records
}

// lostSegments reports a missing segment: a gap below the given offset for which an index file exists, but no .log file.
func (v *verifier) lostSegments(l Log, q *sequence, below model.Offset) {
	if q.lost || q.next >= below || slices.ContainsFunc(l.files, func(path string) bool { return strings.HasSuffix(path, ".swap") }) {
		return
	}
	if path := segmentFile(l.dir, q.next, logSuffix); !exists(path) && exists(segmentFile(l.dir, q.next, ".timeindex")) {
		v.add(Finding{
			Damage, path, wholeFile, fmt.Sprintf("the segment with offsets %d to %d is missing, though its index is there",
				q.next, below-1), q.remedy,
		})
		q.lost = true
	}
}

// end reports a log that ends below its recovery point.
func (v *verifier) end(l Log, name model.TopicPartition, q *sequence) {
	n := len(l.Segments)
	if q.next >= v.synced[name] || n > 0 && (q.lost || l.Segments[n-1].Limit != NoLimit || !l.Segments[n-1].named) {
		return
	}
	// A running node may have rolled a segment since the listing, or truncated the log since the file was written.
	now, _, err := list(l.dir)
	if m := len(now.Segments); err != nil || m > 0 && (n == 0 || now.Segments[m-1].Base != l.Segments[n-1].Base) {
		return
	}
	if point := min(v.synced[name], v.offsetFile(storage.RecoveryPointFile)[name]); q.next < point {
		v.add(Finding{
			Damage, l.dir, wholeFile, fmt.Sprintf("the log ends before offset %d, though the node had synced it up to %d", q.next, point),
			q.remedy,
		})
	}
}

// segmentWithRetry checks a segment, and checks it again if it has findings and was modified meanwhile.
func (v *verifier) segmentWithRetry(ctx context.Context, s Segment, q sequence) sequence {
	before, _ := os.Stat(s.Path) // the scanner reports what cannot be read
	checked := v.segment(ctx, s, q)
	if len(checked.findings) == 0 || before == nil {
		return checked
	}
	if after, err := os.Stat(s.Path); err == nil && os.SameFile(before, after) && before.ModTime().Equal(after.ModTime()) {
		return checked
	}
	return v.segment(ctx, s, q)
}

// segment checks one segment and its indexes, and returns the sequence after it.
func (v *verifier) segment(ctx context.Context, s Segment, q sequence) sequence {
	q.reach(s, 0, s.Base)
	q.findings, q.lost = nil, !s.named
	x := openIndexes(s)
	for p, err := range v.scanner.Pieces(ctx, s) {
		switch {
		case err != nil:
			q.findings, q.lost = append(q.findings, unreadable(s.Path, err)...), true
		case p.Batch == nil:
			q.corrupt(s, p)
		default:
			x.batch(p, q.batch(s, p))
		}
		if len(q.findings) >= findingsMax {
			q.damage(s, p.Position+p.Size, "the rest of the segment is not checked, after %d findings", len(q.findings))
			q.lost = true
			break
		}
	}
	// Compaction rebuilds the indexes. So a segment that ends before its index, and before the next segment, was truncated.
	if x.times.entry != nil && !q.lost && s.Limit != NoLimit && q.next < s.Limit {
		q.damage(s, wholeFile, "the segment is cut short: offsets %d to %d are missing", q.next, s.Limit-1)
		q.lost = true
	}
	// Indexes cannot match a corrupt segment, so their findings count only if the segment has none.
	if wrong := x.finish(s.Limit == NoLimit && !v.stopped()); len(q.findings) == 0 && !q.lost {
		q.findings = wrong
	}
	return q
}
