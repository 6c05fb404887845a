package storage

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Reasons why InspectKafkaLog refuses a log.
var (
	ErrOldFormat      = errors.New("it has records in message format v0 or v1")
	ErrUnfinishedSwap = errors.New("a compaction is unfinished")
)

// KafkaLog describes a partition's directory that Apache Kafka has closed. Nothing here changes that directory.
type KafkaLog struct {
	Start, End model.Offset
	LastEpoch  model.LeaderEpoch // of the last record; NoLeaderEpoch if there is none
	Bytes      int64             // of the segments

	fs        vfs.FS
	dir       string
	files     dirListing       // of its segments, only those below End
	cleaned   model.Offset     // how far Kafka has compacted it
	epochs    epochCache       // nil if they have to be found in the records
	producers *producers.Table // as of End
}

// InspectKafkaLog reads the first header of each segment, the last batches, and the small files. start and
// cleaned are the partition's entries in Kafka's offset files, or 0.
func InspectKafkaLog(fs vfs.FS, dir string, start, cleaned model.Offset) (*KafkaLog, error) {
	k := &KafkaLog{fs: fs, dir: dir, Start: start, End: start, LastEpoch: model.NoLeaderEpoch}
	if err := k.files.list(fs, dir); err != nil {
		return nil, err
	}
	for name := range k.files.sizes {
		if strings.HasSuffix(name, swapSuffix) {
			return nil, fmt.Errorf("%w (%s)", ErrUnfinishedSwap, name)
		}
	}
	if all := k.files.segments; len(all) > 0 {
		k.Start = max(start, all[0])
		k.End = max(k.Start, all[len(all)-1])
	}
	last := model.NoOffset // the last segment with batches
	for _, base := range k.files.segments {
		if size := k.size(base, logSuffix); size > 0 {
			k.Bytes, last = k.Bytes+size, base
		}
		if err := k.checkFormat(base); err != nil {
			return nil, err
		}
	}
	if last != model.NoOffset {
		if err := k.findEnd(last); err != nil {
			return nil, err
		}
	}
	k.files.segments = slices.DeleteFunc(k.files.segments, func(base model.Offset) bool { return base >= k.End })
	k.cleaned = min(cleaned, k.End)
	if err := k.readEpochs(); err != nil {
		return nil, err
	}
	return k, k.readProducers()
}

func (k *KafkaLog) size(base model.Offset, suffix string) int64 {
	return k.files.sizes[baseName(base)+suffix]
}

// withFile calls use with one of a segment's files, unless that is missing or empty.
func (k *KafkaLog) withFile(base model.Offset, suffix string, use func(f vfs.File, path string, size int64) error) error {
	size, path := k.size(base, suffix), segmentPath(k.dir, base)+suffix
	if size == 0 {
		return nil
	}
	f, err := k.fs.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(use(f, path, size), f.Close())
}

// checkFormat looks at a segment's first batch. All formats have their number at the same position.
func (k *KafkaLog) checkFormat(base model.Offset) error {
	return k.withFile(base, logSuffix, func(f vfs.File, path string, size int64) error {
		header := make(record.Batch, record.HeaderSize)
		f.NoReadAhead()
		if _, err := f.ReadAt(header[:min(size, record.HeaderSize)], 0); err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		if magic := header.Magic(); (magic == 0 || magic == 1) && !isZeros(header) {
			return fmt.Errorf("%w (%s)", ErrOldFormat, filepath.Base(path))
		}
		return nil
	})
}

func isZeros(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// findEnd reads a segment from its last index entry on.
func (k *KafkaLog) findEnd(base model.Offset) error {
	return k.scan(base, base+segment.RelativeOffsetMax, func(b record.Batch) {
		k.End, k.LastEpoch = max(k.End, b.NextOffset()), b.LeaderEpoch()
	})
}

// scan visits a segment's batches, from the last index entry at or below an offset on. Of a large batch it passes
// only the header.
func (k *KafkaLog) scan(base, from model.Offset, visit func(record.Batch)) error {
	var position int64
	err := k.withFile(base, indexSuffix, func(f vfs.File, path string, size int64) (err error) {
		if size, err = usedIndexBytes(f, size, segment.OffsetEntrySize); err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		position, err = segment.OffsetIndex{Name: path, Base: base, File: f, Entries: int(size / segment.OffsetEntrySize)}.Lookup(from)
		return err
	})
	if err != nil {
		return err
	}
	return k.withFile(base, logSuffix, func(f vfs.File, path string, size int64) error {
		if position < 0 || position >= size {
			return &CorruptError{Path: path, Position: position, Offset: model.NoOffset, Reason: "its index points outside it"}
		}
		buf := checkBuffers.Get().(*[segment.ScanBufferBytes]byte)
		defer checkBuffers.Put(buf)
		scan := segment.Scanner{File: f, Size: size, Buffer: buf[:], CheckCRC: true, Position: position, NextOffset: base}
		for {
			b, err := scan.Next()
			if errors.Is(err, segment.ErrInvalid) {
				return &CorruptError{Path: path, Position: scan.Position, Offset: scan.NextOffset, Reason: err.Error()}
			}
			if b == nil {
				return err
			}
			visit(b)
		}
	})
}

// usedIndexBytes returns an index's size without the zeros that Kafka preallocates, and does not always cut off.
func usedIndexBytes(f vfs.File, size int64, entrySize int) (int64, error) {
	entry := make([]byte, entrySize)
	used, unused := int64(0), size/int64(entrySize) // bounds of the first entry of zeros
	for probe := unused - 1; used < unused; probe = (used + unused) / 2 {
		if _, err := f.ReadAt(entry, probe*int64(entrySize)); err != nil {
			return 0, err
		}
		if isZeros(entry) {
			unused = probe
		} else {
			used = probe + 1
		}
	}
	return used * int64(entrySize), nil
}

// readEpochs keeps the leader epochs that have records, so that replicas with the same records have the same epochs.
func (k *KafkaLog) readEpochs() error {
	path := filepath.Join(k.dir, epochsFile)
	data, err := readFile(k.fs, path)
	if err == nil {
		k.epochs, err = parseEpochs(path, data)
	}
	if err != nil && !isNotExist(err) && !isCorrupt(err) {
		return err
	}
	k.epochs, _ = k.epochs.truncateEnd(k.End)
	k.epochs, _ = k.epochs.truncateStart(k.Start)
	switch last, ok := k.epochs.latest(); {
	case ok && last.epoch >= k.LastEpoch:
		k.LastEpoch = last.epoch // compaction may have removed its records
	case k.Start == k.End:
		k.epochs, k.LastEpoch = epochCache{}, model.NoLeaderEpoch
	default:
		k.epochs = nil
	}
	return nil
}

// Link makes a directory for Open, after a clean shutdown. from is where Kafka's directory is by now.
//
// Segments, indexes and snapshots are hard links. All of Kafka's segments are sealed: the active one is new. Link syncs
// nothing, and the directory is of no use until the caller has synced all of it.
func (k *KafkaLog) Link(from, to string, topic model.TopicID) error {
	k.dir = from
	if err := k.fs.MkdirAll(to); err != nil {
		return err
	}
	for _, base := range k.files.segments {
		for _, suffix := range []string{logSuffix, indexSuffix, timeSuffix, txnSuffix, snapshotSuffix} {
			if err := k.linkFile(to, base, suffix); err != nil {
				return err
			}
		}
	}
	files := map[string][]byte{
		metadataFile: formatTopicID(topic), baseName(k.End) + logSuffix: nil, baseName(k.End) + snapshotSuffix: k.producers.Snapshot(),
	}
	if k.epochs != nil {
		files[epochsFile] = k.epochs.format()
	}
	if k.cleaned > 0 { // Kafka does not record what it removes
		files[removalFile] = fmt.Appendf(nil, removalFormat, int64(k.cleaned))
	}
	for name, data := range files {
		if err := vfs.WriteFile(k.fs, filepath.Join(to, name), data); err != nil {
			return err
		}
	}
	return nil
}

// linkFile links one of a segment's files, if it exists. Of a preallocated index it copies the entries.
func (k *KafkaLog) linkFile(to string, base model.Offset, suffix string) error {
	name := baseName(base) + suffix
	size, exists := k.files.sizes[name]
	if !exists {
		return nil
	}
	used, entrySize := size, 0
	switch suffix {
	case indexSuffix:
		entrySize = segment.OffsetEntrySize
	case timeSuffix:
		entrySize = segment.TimeEntrySize
	}
	if entrySize > 0 {
		err := k.withFile(base, suffix, func(f vfs.File, _ string, _ int64) (err error) {
			f.NoReadAhead()
			used, err = usedIndexBytes(f, size, entrySize)
			return err
		})
		if err != nil {
			return err
		}
	}
	if used < size {
		return copySynced(k.fs, filepath.Join(k.dir, name), filepath.Join(to, name), used)
	}
	return k.fs.Link(filepath.Join(k.dir, name), filepath.Join(to, name))
}

// WriteKafkaOffsetFiles writes the offset files of a directory into which these logs were linked. It syncs nothing.
func WriteKafkaOffsetFiles(fs vfs.FS, dir string, logs map[model.TopicPartition]*KafkaLog) error {
	for name, of := range map[string]func(*KafkaLog) model.Offset{
		RecoveryPointFile: func(k *KafkaLog) model.Offset { return k.End },
		LogStartFile:      func(k *KafkaLog) model.Offset { return k.Start },
		CleanerFile:       func(k *KafkaLog) model.Offset { return k.cleaned },
	} {
		offsets := make(map[model.TopicPartition]model.Offset)
		for tp, k := range logs {
			if offset := of(k); offset > 0 {
				offsets[tp] = offset
			}
		}
		if err := vfs.WriteFile(fs, filepath.Join(dir, name), formatOffsetFile(offsets)); err != nil {
			return err
		}
	}
	return nil
}
