package producers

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
	SnapshotEntrySize  = 46 // a producer has one to six entries
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot encodes the table.
func (t *Table) Snapshot() []byte {
	ids := slices.Sorted(maps.Keys(t.byID))
	out := make([]byte, snapshotHeaderSize, snapshotHeaderSize+len(ids)*SnapshotEntrySize)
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
			out = appendSnapshotEntry(out, p, SentBatch{model.NoSequence, 0, model.NoOffset, p.lastTimestamp})
		}
		n += max(1, p.windowLen)
	}
	binary.BigEndian.PutUint16(out[0:], snapshotVersion)
	binary.BigEndian.PutUint32(out[6:], uint32(n))
	binary.BigEndian.PutUint32(out[2:], crc32.Checksum(out[6:], castagnoli))
	return out
}

// beforeWindow returns the records that precede a full window without a gap, as one batch.
func (p *producer) beforeWindow() (SentBatch, bool) {
	records := p.contiguous
	for _, s := range p.window[:p.windowLen] {
		records -= int64(s.offsetDelta) + 1
	}
	first := p.window[0]
	return SentBatch{
		lastSequence: (first.baseSequence() - 1) & math.MaxInt32, offsetDelta: int32(records - 1),
		lastOffset: first.baseOffset() - 1, timestamp: first.timestamp,
	}, p.windowLen == windowBatches && records > 0
}

func appendSnapshotEntry(out []byte, p *producer, s SentBatch) []byte {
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

// DecodeSnapshot parses a snapshot. Its open transactions count as open since now.
func DecodeSnapshot(data []byte, now model.Timestamp) (*Table, error) {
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
	if int64(len(data)-snapshotHeaderSize) != n*SnapshotEntrySize {
		return nil, fmt.Errorf("snapshot says %d entries and has %d bytes", n, len(data))
	}
	t := NewTable()
	for e := data[snapshotHeaderSize:]; len(e) > 0; e = e[SnapshotEntrySize:] {
		p := t.getOrCreate(model.ProducerID(be.Uint64(e)))
		s := SentBatch{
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
