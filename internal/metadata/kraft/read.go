package kraft

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ErrDamaged reports metadata files that are corrupt or incomplete.
var ErrDamaged = errors.New("the metadata is damaged; start Kafka, let it recover or fetch the metadata again, and stop it cleanly")

// ErrUnsupported reports metadata of a Kafka that is too old or too new, or beyond a limit.
var ErrUnsupported = errors.New("this release cannot adopt that, but `chronik mirror` can copy the running cluster")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), ErrDamaged)
}

func unsupported(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), ErrUnsupported)
}

// fileName matches a segment, which is named by its first offset, and a snapshot, named by its end offset and epoch.
var fileName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(\d{20})(?:\.log|-(\d{10})\.checkpoint)$`) })

// file is a snapshot or a segment. A segment has no epoch.
type file struct {
	path string
	Position
}

// Read replays the newest snapshot in dir, a __cluster_metadata-0 directory, and the log after that snapshot. An error
// means that the metadata cannot be read. Readable metadata that cannot be adopted is listed in Cluster.Refusals.
//
// The last records of the log may be uncommitted. They are applied too, as if this node had won the next election.
func Read(fsys vfs.FS, dir string) (*Cluster, error) {
	snapshot, segments, err := listFiles(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("read Kafka's metadata: %w", err)
	}
	s := newState()
	if snapshot.path != "" {
		if err := s.readSnapshot(fsys, snapshot); err != nil {
			return nil, s.wrapError(snapshot.path, err)
		}
	}
	for i, segment := range segments {
		last := i == len(segments)-1
		if !last && segments[i+1].Offset <= snapshot.Offset {
			continue
		}
		if err := s.readSegment(fsys, segment, snapshot.Position, last); err != nil {
			return nil, s.wrapError(segment.path, err)
		}
	}
	c, err := s.convert()
	if err != nil {
		return nil, s.wrapError(dir, err)
	}
	return c, nil
}

// wrapError adds the path to an error. If metadata.version is too new, it reports that instead, as the likely cause.
func (s *state) wrapError(path string, err error) error {
	if s.features[metadataVersion] > versionMax {
		err = s.checkVersion()
	}
	return fmt.Errorf("read %s: %w", path, err)
}

// listFiles returns the newest snapshot, if there is one, and the segments in order.
func listFiles(fsys vfs.FS, dir string) (snapshot file, segments []file, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return file{}, nil, err
	}
	for _, entry := range entries { // sorted by name, and so by offset
		match := fileName().FindStringSubmatch(entry.Name)
		if match == nil {
			continue
		}
		f := file{path: filepath.Join(dir, entry.Name)}
		offset, offsetErr := strconv.ParseInt(match[1], 10, 64)
		epoch, epochErr := strconv.ParseInt("0"+match[2], 10, 32)
		if offsetErr != nil || epochErr != nil {
			return file{}, nil, damaged("the name of %s is out of range", f.path)
		}
		f.Position = Position{Epoch: int32(epoch), Offset: model.Offset(offset)}
		if match[2] == "" {
			segments = append(segments, f)
		} else {
			snapshot = f
		}
	}
	if len(segments) == 0 {
		return file{}, nil, damaged("%s has no segment of the log", dir)
	}
	return snapshot, segments, nil
}

func (s *state) readSnapshot(fsys vfs.FS, f file) error {
	torn, err := eachBatch(fsys, f.path, func(b record.Batch) error {
		// The snapshot at offset 0 is from kafka-storage. Its metadata, like that of bootstrap.checkpoint, takes effect
		// only when the first controller copies it to the log.
		if f.Offset == 0 && !b.Attributes().Control() {
			return nil
		}
		return s.replayBatch(b)
	})
	if err != nil {
		return err
	}
	if torn || !s.snapshotEnded {
		return damaged("the snapshot is incomplete")
	}
	s.position = f.Position
	return nil
}

// readSegment replays the batches of a segment that follow the snapshot. Only the last segment may end with a torn
// batch.
func (s *state) readSegment(fsys vfs.FS, f file, snapshot Position, last bool) error {
	if f.Offset > s.position.Offset {
		return damaged("offsets %d to %d are missing", s.position.Offset, f.Offset-1)
	}
	torn, err := eachBatch(fsys, f.path, func(b record.Batch) error {
		epoch := int32(b.LeaderEpoch())
		// A node that has fetched a snapshot may still have a longer log of an earlier epoch, which is obsolete.
		superseded := b.NextOffset() <= snapshot.Offset || epoch < snapshot.Epoch
		if s.position == snapshot && superseded {
			return nil
		}
		if b.BaseOffset() != s.position.Offset || epoch < s.position.Epoch || b.NextOffset() <= b.BaseOffset() {
			return damaged("expected offset %d of epoch %d, but the batch has offsets %d to %d of epoch %d",
				s.position.Offset, s.position.Epoch, b.BaseOffset(), b.LastOffset(), epoch)
		}
		s.position = Position{Epoch: epoch, Offset: b.NextOffset()}
		return s.replayBatch(b)
	})
	if err != nil || !torn {
		return err
	}
	if !last {
		return damaged("the segment ends within a batch")
	}
	s.leftBehind.add("the metadata log", filepath.Base(f.path), "it ends with an incomplete write, which Kafka would drop too")
	return nil
}
