package inspect

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

const (
	logSuffix   = ".log"
	cleanFile   = ".kafka_cleanshutdown"
	metadataDir = "__cluster_metadata-0"
	// NoLimit is the Limit of a log's last segment.
	NoLimit model.Offset = math.MaxInt64
)

// Target is what a path refers to: a segment, a partition or a data directory.
type Target struct {
	Logs []Log
	// Unlisted has the directories that could not be listed.
	Unlisted []Finding
	dir      string   // of a data directory, or ""
	files    []string // the files directly in a data directory
}

// Log is a partition's directory, or the one segment of it that was asked for.
type Log struct {
	Segments []Segment
	dir      string
	files    []string // all files except the segments' .log files
	whole    bool     // it is the directory, not one segment
}

// Segment is a log segment: a file of record batches.
type Segment struct {
	Path string
	// Its offsets lie in [Base, Limit), according to its file name and that of the next segment.
	Base, Limit model.Offset
	Size        int64
	named       bool // the file name gives Base
	// journaled has the batches that the node's journal has for the file, in order. See Target.AddJournal.
	journaled []Piece
}

// NamedSegment returns the segment of a partition's directory that has the offsets [base, limit).
func NamedSegment(dir string, base, limit model.Offset) Segment {
	return Segment{Path: segmentFile(dir, base, logSuffix), Base: base, Limit: limit, named: true}
}

// Bytes returns the size of all segments.
func (t *Target) Bytes() (sum int64) {
	for _, l := range t.Logs {
		for _, s := range l.Segments {
			sum += s.Size
		}
	}
	return sum
}

// Find lists the logs and files that a path refers to.
func Find(path string) (*Target, error) {
	path = filepath.Clean(path)
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return findSegment(path, info)
	}
	own, below, err := list(path)
	if err != nil {
		return nil, err
	}
	has := func(name string) bool { return slices.Contains(own.files, filepath.Join(path, name)) }
	if len(own.Segments) > 0 || has("partition.metadata") {
		return &Target{Logs: []Log{own}}, nil
	}
	t := &Target{dir: path, files: own.files}
	for _, dir := range below {
		if _, ok := storage.ParsePartitionDir(filepath.Base(dir)); !ok {
			continue // deleted, renamed aside, or not a partition
		}
		l, _, err := list(dir)
		if err == nil {
			t.Logs = append(t.Logs, l)
		}
		t.Unlisted = append(t.Unlisted, unreadable(dir, err)...)
	}
	if !has("meta.properties") && len(t.Unlisted) == 0 && !slices.ContainsFunc(t.Logs, func(l Log) bool { return len(l.Segments) > 0 }) {
		return nil, fmt.Errorf("%s has neither segments nor partitions: name a .log file, a partition's directory or a data directory",
			path)
	}
	return t, nil
}

func findSegment(path string, info os.FileInfo) (*Target, error) {
	if !info.Mode().IsRegular() || !strings.Contains(info.Name(), logSuffix) {
		return nil, fmt.Errorf("%s is no segment: name a .log file, a partition's directory or a data directory", path)
	}
	s := Segment{Path: path, Limit: NoLimit, Size: info.Size()}
	if siblings, _, err := list(filepath.Dir(path)); err == nil {
		if i := slices.IndexFunc(siblings.Segments, func(s Segment) bool { return s.Path == path }); i >= 0 {
			s = siblings.Segments[i]
		}
	}
	return &Target{Logs: []Log{{dir: filepath.Dir(path), Segments: []Segment{s}}}}, nil
}

// list reads a directory as a log, and also returns its subdirectories. It skips pipes and devices, which could block a read.
func list(dir string) (l Log, below []string, err error) {
	entries, err := os.ReadDir(dir) // sorted by name, and so by offset
	l.dir, l.whole = dir, true
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		info, err := os.Stat(path)
		base, suffix, _ := storage.ParseSegmentName(e.Name())
		switch {
		case os.IsNotExist(err):
		case err != nil:
			return l, nil, err
		case info.IsDir():
			below = append(below, path)
		case !info.Mode().IsRegular():
		case suffix == logSuffix:
			if n := len(l.Segments); n > 0 {
				l.Segments[n-1].Limit = base
			}
			l.Segments = append(l.Segments, Segment{Path: path, Base: base, Limit: NoLimit, Size: info.Size(), named: true})
		default:
			l.files = append(l.files, path)
		}
	}
	return l, below, err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func segmentFile(dir string, base model.Offset, suffix string) string {
	return filepath.Join(dir, fmt.Sprintf("%020d%s", base, suffix))
}

// beyond reports whether an offset belongs to the next segment. That must still exist: compaction may have merged it
// into this one since they were listed.
func (s Segment) beyond(offset model.Offset) bool {
	return offset >= s.Limit && exists(segmentFile(filepath.Dir(s.Path), s.Limit, logSuffix))
}
