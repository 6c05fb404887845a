package inspect

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/vfs"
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

// Sound reports whether there is nothing worse than notes.
func (r *Report) Sound() bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity != Note })
}

// Verify checks every file of the targets that it knows. It calls progress with the size of each
// segment that is done. The only error is the context's.
func Verify(ctx context.Context, targets []*Target, progress func(bytes int64)) (*Report, error) {
	v := &verifier{report: Report{Findings: []Finding{}}, progress: progress}
	for _, t := range targets {
		v.add(t.Unlisted...)
		for _, path := range t.files {
			v.add(checkFile(path)...)
		}
		for _, l := range t.Logs {
			if v.log(ctx, l); ctx.Err() != nil {
				return nil, ctx.Err()
			}
		}
	}
	return &v.report, nil
}

type verifier struct {
	scanner  Scanner
	report   Report
	progress func(int64)

	// The checkpoints are those of dataDir, the directory above the current log.
	dataDir         string
	synced, cleaned map[model.TopicPartition]model.Offset
}

func (v *verifier) add(findings ...Finding) {
	v.report.Findings = append(v.report.Findings, findings...)
}

// checkpoint reads one of the data directory's. A damaged one says nothing; checkFile reports it.
func (v *verifier) checkpoint(name string) map[model.TopicPartition]model.Offset {
	offsets, _ := storage.ReadOffsetCheckpoint(vfs.OS(), v.dataDir, name)
	return offsets
}

// stopped reports whether the node has stopped cleanly, so that nothing is half written.
func (v *verifier) stopped() bool { return exists(filepath.Join(v.dataDir, ".kafka_cleanshutdown")) }

func (v *verifier) log(ctx context.Context, l Log) {
	dir, err := filepath.Abs(l.dir)
	if err != nil {
		dir = l.dir
	}
	if above := filepath.Dir(dir); above != v.dataDir {
		v.dataDir = above
		v.synced, v.cleaned = v.checkpoint(storage.RecoveryPointCheckpoint), v.checkpoint(storage.CleanerCheckpoint)
	}
	name, _ := storage.ParsePartitionDir(filepath.Base(dir))
	q := sequence{synced: v.synced[name], remedy: remedyCopy, lost: true}
	if filepath.Base(dir) == metadataDir {
		q.remedy = remedyMetadata
	}
	if v.stopped() {
		q.synced = noLimit
	}
	for _, s := range l.Segments {
		v.lostSegments(l, &q, s.Base)
		q = v.settledSegment(ctx, s, q)
		v.add(q.findings...)
		v.report.Segments++
		v.report.Bytes += s.Size
		v.progress(s.Size)
	}
	v.end(l, name, &q)
	if _, compacted := v.cleaned[name]; q.gap != nil && !compacted {
		v.add(*q.gap)
	}
	for _, path := range l.files {
		v.add(checkFile(path)...)
	}
	v.report.Partitions++
	v.report.Batches += q.batches
	v.report.Records += q.records
}

// lostSegments reports an index that lies in a gap below an offset and has no segment.
func (v *verifier) lostSegments(l Log, q *sequence, below model.Offset) {
	if q.lost || q.next >= below || slices.ContainsFunc(l.files, func(path string) bool { return strings.HasSuffix(path, ".swap") }) {
		return
	}
	if path := segmentFile(l.dir, q.next, logSuffix); !exists(path) && exists(segmentFile(l.dir, q.next, ".timeindex")) {
		v.add(Finding{Damage, path, wholeFile, fmt.Sprintf("the segment with offsets %d to %d is missing, though its index is there", q.next, below-1), q.remedy})
		q.lost = true
	}
}

// end reports a log that is shorter than its node has synced it.
func (v *verifier) end(l Log, name model.TopicPartition, q *sequence) {
	n := len(l.Segments)
	if q.next >= v.synced[name] || n > 0 && (q.lost || l.Segments[n-1].Limit != noLimit || !l.Segments[n-1].named) {
		return
	}
	// A running node may have begun a segment since the listing, or cut the log since the checkpoint.
	now, _, err := list(l.dir)
	if m := len(now.Segments); err != nil || m > 0 && (n == 0 || now.Segments[m-1].Base != l.Segments[n-1].Base) {
		return
	}
	if point := min(v.synced[name], v.checkpoint(storage.RecoveryPointCheckpoint)[name]); q.next < point {
		v.add(Finding{Damage, l.dir, wholeFile, fmt.Sprintf("the log ends before offset %d, though the node had synced it up to %d", q.next, point), q.remedy})
	}
}

// settledSegment checks a segment, and once more if it has findings and was changed meanwhile.
func (v *verifier) settledSegment(ctx context.Context, s Segment, q sequence) sequence {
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

func (v *verifier) segment(ctx context.Context, s Segment, q sequence) sequence {
	q.reach(s, 0, s.Base)
	q.findings, q.lost = nil, !s.named
	x := openIndexes(s)
	for p, err := range v.scanner.Pieces(ctx, s) {
		switch {
		case err != nil:
			q.findings, q.lost = append(q.findings, unreadable(s.Path, err)...), true
		case p.Batch == nil:
			q.stretch(s, p)
		default:
			x.batch(p, q.batch(s, p))
		}
		if len(q.findings) >= findingsMax {
			q.damage(s, p.Position+p.Size, "the rest of the segment is not checked, after %d findings", len(q.findings))
			q.lost = true
			break
		}
	}
	// Compaction renews the indexes. So a segment that ends before them and before the next one was cut.
	if x.times.entry != nil && !q.lost && s.Limit != noLimit && q.next < s.Limit {
		q.damage(s, wholeFile, "the segment is cut short: offsets %d to %d are missing", q.next, s.Limit-1)
		q.lost = true
	}
	// Indexes cannot agree with a damaged segment, and are not to blame.
	if wrong := x.finish(s.Limit == noLimit && !v.stopped()); len(q.findings) == 0 && !q.lost {
		q.findings = wrong
	}
	return q
}
