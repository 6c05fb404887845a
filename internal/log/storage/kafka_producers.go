package storage

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// newestEntries is how many index entries restoreWindows goes back: at least as many batches, and by default at least 256 KiB.
	newestEntries = 64
	// answeredAfter is a time in which Kafka has answered or failed every batch that it has appended.
	answeredAfter = 10 * time.Minute
)

// readProducers reads the newest producer snapshot and the batches after it. Kafka writes one at the end when it closes
// a log, so there usually are none.
func (k *KafkaLog) readProducers() error {
	k.producers = producers.NewTable()
	from := model.Offset(0)
	for _, at := range slices.Backward(k.files.snapshots) {
		if at > k.End {
			continue
		}
		data, err := readFile(k.fs, segmentPath(k.dir, at)+snapshotSuffix)
		if err != nil {
			return err
		}
		if t, err := producers.DecodeSnapshot(data, nowOr(0)); err == nil {
			k.producers, from = t, at
			break
		}
	}
	if from == k.End && k.producers.Len() > 0 {
		return k.restoreWindows()
	}
	for i, base := range k.files.segments {
		if from >= k.End || i+1 < len(k.files.segments) && k.files.segments[i+1] <= from {
			continue
		}
		err := k.scan(base, from, func(b record.Batch) {
			if b.BaseOffset() >= from {
				k.producers.Apply(b, nowOr(0))
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Producers lists the producers as of the log's end.
func (k *KafkaLog) Producers() []producers.State { return k.producers.Describe() }

// restoreWindows finds the producers' latest batches in the log's end. Kafka's snapshot has only the last of each, but a
// stop can leave five without an answer. A client whose retry is called out of order sends it again in a new epoch, and
// so doubles its records.
func (k *KafkaLog) restoreWindows() error {
	segments := slices.DeleteFunc(slices.Clone(k.files.segments), func(base model.Offset) bool { return k.size(base, logSuffix) == 0 })
	if len(segments) == 0 {
		return nil
	}
	if idle, err := k.wasIdle(segments[len(segments)-1]); idle || err != nil {
		return err
	}
	first, position, err := k.findNewest(segments)
	if err != nil {
		return err
	}
	recent := producers.NewTable()
	for _, base := range segments[first:] {
		err := k.withFile(base, logSuffix, func(f vfs.File, path string, size int64) error {
			return segment.Log{Name: path, File: f, Size: size}.Headers(position, func(b record.Batch, _ segment.Span) bool {
				if !b.Attributes().Control() {
					recent.Apply(b, 0)
				}
				return true
			})
		})
		if err != nil {
			return err
		}
		position = 0
	}
	k.producers.RestoreWindows(recent)
	return nil
}

// wasIdle reports whether the last segment was written long before the log was closed. Its end is then not worth a disk's seeks.
func (k *KafkaLog) wasIdle(last model.Offset) (bool, error) {
	written, err := k.fs.Stat(segmentPath(k.dir, last) + logSuffix)
	if err != nil {
		return false, err
	}
	closed, err := k.fs.Stat(segmentPath(k.dir, k.End) + snapshotSuffix)
	return closed.ModTime.Sub(written.ModTime) > answeredAfter, err
}

// findNewest returns the segment and the position that are newestEntries before the end. A segment's start counts as an
// entry. The end begins after a segment whose index is missing, since that may be of any size.
func (k *KafkaLog) findNewest(segments []model.Offset) (first int, position int64, err error) {
	left := int64(newestEntries)
	for first = len(segments) - 1; ; first-- {
		base, entries := segments[first], int64(0)
		if _, indexed := k.files.sizes[baseName(base)+indexSuffix]; !indexed {
			return first + 1, 0, nil
		}
		err = k.withFile(base, indexSuffix, func(f vfs.File, _ string, size int64) error {
			used, err := usedIndexBytes(f, size, segment.OffsetEntrySize)
			if entries = used / segment.OffsetEntrySize; err != nil || entries < left {
				return err
			}
			var entry [segment.OffsetEntrySize]byte
			_, err = f.ReadAt(entry[:], (entries-left)*segment.OffsetEntrySize)
			position = segment.DecodeOffsetEntry(entry[:], base).Position
			return err
		})
		left -= entries + 1
		if err != nil || left <= 0 || first == 0 {
			return first, max(position, 0), err
		}
	}
}
