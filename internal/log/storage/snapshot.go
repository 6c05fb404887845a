package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A producer snapshot is the producers' state as it was before the offset that
// the file is named after; Kafka's format, version 1, big-endian:
//
//	0       2           6           10
//	┌───────┬───────────┬───────────┬─ ─ ─ ─ ─ ─ ─ ─ ─┐
//	│   1   │  CRC-32C  │ entries n │ n × 46 bytes    │    the CRC covers what follows it
//	└───────┴───────────┴───────────┴─ ─ ─ ─ ─ ─ ─ ─ ─┘
//
//	0          8     10         14         22      26         34      38         46
//	┌──────────┬─────┬──────────┬──────────┬───────┬──────────┬───────┬──────────┐
//	│producer  │epoch│last seq. │last offs.│ delta │timestamp │coord. │txn first │
//	└──────────┴─────┴──────────┴──────────┴───────┴──────────┴───────┴──────────┘
//
// Kafka writes one entry a producer, its last batch. Here a producer has one for each batch of its window, oldest
// first, so that after a restart any of the last five sent again is still known. Kafka's reader takes the entries in
// order and keeps the last of each producer, which is the one it would have written. A producer without a batch in
// its window has -1 for sequence and offset. If the window is full and follows earlier batches without a gap, an
// entry before it stands for all of those (producer.contiguous).
const (
	snapshotVersion    = 1
	snapshotHeaderSize = 10
	snapshotEntrySize  = 46
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func encodeSnapshot(t *producerTable) []byte {
	ids := slices.Sorted(maps.Keys(t.byID))
	out := make([]byte, snapshotHeaderSize, snapshotHeaderSize+len(ids)*snapshotEntrySize)
	n := 0
	for _, id := range ids {
		p := t.byID[id]
		if before, ok := p.beforeWindow(); ok {
			out = appendSnapshotEntry(out, p, before)
			n++
		}
		for _, s := range p.window[:p.windowLen] {
			out = appendSnapshotEntry(out, p, s)
		}
		if p.windowLen == 0 {
			out = appendSnapshotEntry(out, p, sentBatch{model.NoSequence, 0, model.NoOffset, p.lastTimestamp})
		}
		n += max(1, p.windowLen)
	}
	binary.BigEndian.PutUint16(out[0:], snapshotVersion)
	binary.BigEndian.PutUint32(out[6:], uint32(n))
	binary.BigEndian.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

// beforeWindow returns the records that precede a full window without a gap, as one batch.
func (p *producer) beforeWindow() (sentBatch, bool) {
	records := p.contiguous
	for _, s := range p.window[:p.windowLen] {
		records -= int64(s.offsetDelta) + 1
	}
	first := p.window[0]
	return sentBatch{
		lastSequence: (first.baseSequence() - 1) & math.MaxInt32, offsetDelta: int32(records - 1),
		lastOffset: first.baseOffset() - 1, timestamp: first.timestamp,
	}, p.windowLen == windowBatches && records > 0
}

func appendSnapshotEntry(out []byte, p *producer, s sentBatch) []byte {
	be := binary.BigEndian
	out = be.AppendUint64(out, uint64(p.id))
	out = be.AppendUint16(out, uint16(p.epoch))
	out = be.AppendUint32(out, uint32(s.lastSequence))
	out = be.AppendUint64(out, uint64(s.lastOffset))
	out = be.AppendUint32(out, uint32(s.offsetDelta))
	out = be.AppendUint64(out, uint64(s.timestamp))
	out = be.AppendUint32(out, uint32(p.coordinatorEpoch))
	return be.AppendUint64(out, uint64(p.txnFirst))
}

// decodeSnapshot parses a snapshot. Its open transactions count as open since now.
func decodeSnapshot(data []byte, now model.Timestamp) (*producerTable, error) {
	if len(data) < snapshotHeaderSize {
		return nil, errors.New("snapshot is shorter than its header")
	}
	be := binary.BigEndian
	if v := be.Uint16(data); v != snapshotVersion {
		return nil, fmt.Errorf("snapshot of version %d", v)
	}
	if got, want := crc32.Checksum(data[6:], castagnoli), be.Uint32(data[2:]); got != want {
		return nil, fmt.Errorf("snapshot has CRC %08x, says %08x", got, want)
	}
	n := int64(be.Uint32(data[6:]))
	if int64(len(data)-snapshotHeaderSize) != n*snapshotEntrySize {
		return nil, fmt.Errorf("snapshot says %d entries and has %d bytes", n, len(data))
	}
	t := newProducerTable()
	for e := data[snapshotHeaderSize:]; len(e) > 0; e = e[snapshotEntrySize:] {
		p := t.getOrCreate(model.ProducerID(be.Uint64(e)))
		s := sentBatch{
			lastSequence: model.Sequence(be.Uint32(e[10:])),
			lastOffset:   model.Offset(be.Uint64(e[14:])),
			offsetDelta:  int32(be.Uint32(e[22:])),
			timestamp:    model.Timestamp(be.Uint64(e[26:])),
		}
		epoch := model.ProducerEpoch(be.Uint16(e[8:]))
		if s.lastOffset >= 0 && s.offsetDelta >= 0 {
			p.remember(epoch, s)
		} else {
			p.setEpoch(epoch)
		}
		p.lastTimestamp, p.seen = s.timestamp, now
		p.coordinatorEpoch = int32(be.Uint32(e[34:]))
		p.txnFirst = model.Offset(be.Uint64(e[38:]))
	}
	for _, p := range t.byID {
		if p.txnFirst >= 0 {
			t.open = append(t.open, openTxn{first: p.txnFirst, producer: p.id, since: now})
		} else {
			p.txnFirst = model.NoOffset
		}
	}
	sort.Slice(t.open, func(i, j int) bool { return t.open[i].first < t.open[j].first })
	return t, nil
}

func (l *Log) snapshotPath(at model.Offset) string { return segmentPath(l.dir, at) + snapshotSuffix }

// writeSnapshot writes the producers' state as of the log's end. It is not durable yet; a torn
// file is recognized by its CRC. So it must not replace the snapshot of a checkpoint at the same offset, on
// which the recovery point relies.
func (l *Log) writeSnapshot(at model.Offset) error {
	n := len(l.write.snapshots)
	if n > 0 && l.write.snapshots[n-1] == at {
		return nil
	}
	if at != l.saved.checkpointing {
		if err := l.writeSnapshotUnsynced(at, encodeSnapshot(l.write.producers)); err != nil {
			return err
		}
	}
	l.write.snapshots = append(l.write.snapshots, at)
	return l.dropStraySnapshots()
}

func (l *Log) writeSnapshotUnsynced(at model.Offset, data []byte) (err error) {
	f, err := l.fs.Create(l.snapshotPath(at))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	_, err = f.WriteAt(data, 0)
	return err
}

// noteSnapshot adds a snapshot to the list, unless it is there. The caller holds write.
func (l *Log) noteSnapshot(at model.Offset) {
	if i, known := slices.BinarySearch(l.write.snapshots, at); !known {
		l.write.snapshots = slices.Insert(l.write.snapshots, i, at)
	}
}

// syncSnapshot makes the snapshot at a segment's base durable, if there is one. The caller syncs
// the directory, and holds maintenance.
func (l *Log) syncSnapshot(at model.Offset) error {
	if _, err := l.fs.Stat(l.snapshotPath(at)); isNotExist(err) {
		return nil // OpenReadWrite would make it
	}
	return syncFile(l.fs, l.snapshotPath(at))
}

// dropStraySnapshots keeps the snapshot at each segment's base, which a truncation may need, and
// the newest two of all: if the newest is torn, there is still the one before it.
func (l *Log) dropStraySnapshots() error {
	list := l.write.snapshots
	keep := list[:0]
	for i, at := range list {
		s := l.segments[segmentFor(l.segments, at)]
		if s.base == at || i >= len(list)-2 {
			keep = append(keep, at)
			continue
		}
		if err := removeIfExists(l.fs, l.snapshotPath(at)); err != nil {
			return err
		}
	}
	l.write.snapshots = keep
	return nil
}

// dropSnapshots removes the snapshots for which drop is true.
func (l *Log) dropSnapshots(drop func(at model.Offset) bool) error {
	keep := l.write.snapshots[:0]
	for _, at := range l.write.snapshots {
		if !drop(at) {
			keep = append(keep, at)
			continue
		}
		if err := removeIfExists(l.fs, l.snapshotPath(at)); err != nil {
			return err
		}
	}
	l.write.snapshots = keep
	return nil
}

// dropAllSnapshots removes the snapshots, and the copy of the first.
func (l *Log) dropAllSnapshots() error {
	if err := removeIfExists(l.fs, l.path(firstSnapshotFile)); err != nil {
		return err
	}
	return l.dropSnapshots(func(model.Offset) bool { return true })
}

// readSnapshot is loadSnapshot for a log in use, and removes nothing. The caller holds maintenance.
func (l *Log) readSnapshot(from, end model.Offset) (*producerTable, model.Offset, error) {
	l.write.Lock()
	snapshots := slices.Clone(l.write.snapshots)
	l.write.Unlock()
	return l.readSnapshotAmong(snapshots, from, end)
}

// readSnapshotAmong is readSnapshot with a list of the snapshots.
func (l *Log) readSnapshotAmong(snapshots []model.Offset, from, end model.Offset) (*producerTable, model.Offset, error) {
	for _, at := range slices.Backward(snapshots) {
		if at < from || at > end {
			continue
		}
		data, err := readFile(l.fs, l.snapshotPath(at))
		if err != nil && !isNotExist(err) { // a new segment may have made it needless
			return nil, 0, err
		}
		if t, err := decodeSnapshot(data, nowOr(0)); err == nil {
			return t, at, nil
		}
	}
	t, err := l.readFirstSnapshotCopy(from)
	return t, from, err
}

// loadSnapshot loads the newest whole snapshot at or below end. Newer, torn or unreadable ones
// are removed. Without one the table is as of from, the first segment's base: that snapshot's copy, or empty.
func (l *Log) loadSnapshot(from, end model.Offset) (*producerTable, model.Offset, error) {
	if err := l.dropSnapshots(func(at model.Offset) bool { return at > end }); err != nil {
		return nil, 0, err
	}
	for n := len(l.write.snapshots); n > 0; n-- {
		at := l.write.snapshots[n-1]
		if at < from {
			break
		}
		data, err := readFile(l.fs, l.snapshotPath(at))
		if err != nil && !isNotExist(err) {
			return nil, 0, err
		}
		t, err := decodeSnapshot(data, nowOr(0))
		if err == nil {
			return t, at, nil
		}
		l.logger.Warn("producer snapshot is corrupt and is dropped", "tp", l.tp.String(), "offset", at, "err", err)
		if err := l.dropSnapshots(func(o model.Offset) bool { return o == at }); err != nil {
			return nil, 0, err
		}
	}
	t, err := l.readFirstSnapshotCopy(from)
	return t, from, err
}
