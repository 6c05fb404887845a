package storage

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// dirListing lists the files of a partition's directory.
type dirListing struct {
	sizes       map[string]int64           // of every file
	segments    []model.Offset             // bases of the .log files, ascending
	written     map[model.Offset]time.Time // when each of them was written last
	linked      map[model.Offset]bool      // the segments of which a file has a second link
	snapshots   []model.Offset             // ascending
	torn        []vfs.Info                 // see recover_torn.go
	lastBatches map[model.Offset]batchID   // see readLastBatches
	removed     int                        // leftovers
}

// listAndFinishSwaps lists a partition's directory, creates it if there is none, and finishes or undoes an
// interrupted cleaning.
func listAndFinishSwaps(fs vfs.FS, dir string, e *expectation) (*dirListing, error) {
	if _, err := fs.Stat(dir); errors.Is(err, iofs.ErrNotExist) {
		if err := fs.MkdirAll(dir); err != nil {
			return nil, err
		}
		if err := fs.SyncDir(filepath.Dir(dir)); err != nil {
			return nil, err
		}
	} else if err != nil {
		return nil, err
	}
	s := &dirListing{}
	if err := s.list(fs, dir); err != nil {
		return nil, err
	}
	n, err := finishSwaps(fs, dir, s.sizes, e)
	if err != nil {
		return nil, fmt.Errorf("finish interrupted cleaning: %w", err)
	}
	s.removed += n
	if n > 0 {
		if err := s.list(fs, dir); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *dirListing) list(fs vfs.FS, dir string) error {
	entries, err := fs.ReadDir(dir)
	if err != nil {
		return err
	}
	s.sizes, s.segments, s.snapshots, s.torn = make(map[string]int64, len(entries)), nil, nil, nil
	s.written, s.linked = make(map[model.Offset]time.Time), make(map[model.Offset]bool)
	for _, e := range entries {
		if e.IsDir {
			continue
		}
		s.sizes[e.Name] = e.Size
		base, suffix, ok := parseName(e.Name)
		if ok && e.Linked && suffix != snapshotSuffix {
			s.linked[base] = true
		}
		switch {
		case ok && suffix == logSuffix:
			s.segments = append(s.segments, base)
			s.written[base] = e.ModTime
		case ok && suffix == snapshotSuffix:
			s.snapshots = append(s.snapshots, base)
		case ok && suffix == tornSuffix:
			s.torn = append(s.torn, e)
		}
	}
	slices.Sort(s.segments)
	slices.Sort(s.snapshots)
	return nil
}

// readLastBatches reads what the segments have in the places where a manifest, which may be nil, has their last batches.
func (s *dirListing) readLastBatches(fs vfs.FS, dir string, m *manifest) error {
	if m == nil {
		return nil
	}
	s.lastBatches = make(map[model.Offset]batchID, len(m.segments))
	for _, want := range m.segments {
		if !want.Last.known() {
			continue
		}
		found, err := readBatchID(fs, newSegment(dir, want.Base), want.Last.Position)
		if vfs.ShortageOf(err) != vfs.NoShortage || errors.Is(err, iofs.ErrPermission) {
			return err // any other failure is damage of this segment
		}
		s.lastBatches[want.Base] = found
	}
	return nil
}

// clear removes leftovers: deleted files, temporary files, and indexes without a segment. Files
// with other names are left alone.
func (s *dirListing) clear(fs vfs.FS, dir string) error {
	for name := range s.sizes {
		if !s.leftover(name) {
			continue
		}
		if err := removeIfExists(fs, filepath.Join(dir, name)); err != nil {
			return err
		}
		delete(s.sizes, name)
		s.removed++
	}
	return nil
}

func (s *dirListing) leftover(name string) bool {
	base, suffix, ok := parseName(name)
	switch {
	case name == ManifestFile, name == firstSnapshotFile, name == compactionMarkFile:
		return false
	case strings.HasSuffix(name, deletedSuffix), strings.HasSuffix(name, tempSuffix):
		return true
	case !ok:
		return false
	case suffix == indexSuffix, suffix == timeSuffix, suffix == txnSuffix:
		_, hasLog := s.sizes[baseName(base)+logSuffix]
		return !hasLog
	}
	return false
}
