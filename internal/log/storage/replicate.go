package storage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// A follower rebuilds leader epochs and producers from the batches that it copies. This file has what the leader
// sends in addition if DeleteRecords, retention or compaction have removed the batches needed for that.

// StartState is what a follower needs to start over at the log's start.
type StartState struct {
	Start model.Offset
	// Producers is a snapshot of the producers before the first batch that has a record at or above Start.
	Producers []byte
}

// startProducersMax limits a StartState to 66 MiB, well within a frame between nodes.
const startProducersMax = 250_000

// StartState returns the state at the log's start. It may have to read the segment that has the start.
func (l *Log) StartState() (StartState, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err, s := l.checkUsable(), l.listSegments()
	var atEnd []byte
	if s.start == s.end {
		atEnd = encodeSnapshot(l.write.producers)
	}
	l.write.Unlock()
	if err != nil {
		return StartState{}, err
	}
	table, err := l.producersAtStart(&s, atEnd)
	if err != nil {
		return StartState{}, fmt.Errorf("read the producers of %s at %d: %w", l.tp, s.start, err)
	}
	l.write.Lock()
	l.noteTransactions()
	table.dropOutdated(l.write.producers)
	l.write.Unlock()
	table.keepNewest(startProducersMax)
	return StartState{Start: s.start, Producers: encodeSnapshot(table)}, nil
}

// producersAtStart rebuilds the producer state at the log start offset. For an empty log, atEnd is a snapshot of it.
func (l *Log) producersAtStart(s *segmentList, atEnd []byte) (*producerTable, error) {
	if atEnd != nil {
		return decodeSnapshot(atEnd, 0)
	}
	return l.producersAt(s.segments[0].base, s.start)
}

// dropOutdated removes from an earlier state the producers that have expired since, and closes the
// transactions whose marker is committed. Compaction may have removed that marker. If it has not, a
// follower finds the rest of the transaction in the batches.
func (t *producerTable) dropOutdated(current *producerTable) {
	undecided := make(map[model.Offset]bool, len(current.open)+len(current.ended))
	for _, o := range current.open {
		undecided[o.first] = true
	}
	for _, e := range current.ended {
		undecided[e.first] = true
	}
	for id, p := range t.byID {
		if _, known := current.get(id); !known {
			delete(t.byID, id)
		} else if !undecided[p.txnFirst] {
			p.txnFirst = model.NoOffset
		}
	}
}

// keepNewest keeps at most n producers: those with an open transaction, and those that wrote last.
func (t *producerTable) keepNewest(n int) {
	if len(t.byID) <= n {
		return
	}
	newestFirst := slices.SortedFunc(maps.Values(t.byID), func(a, b *producer) int {
		return cmp.Or(cmp.Compare(b.txnFirst, a.txnFirst), cmp.Compare(b.lastTimestamp, a.lastTimestamp))
	})
	for _, p := range newestFirst[n:] {
		delete(t.byID, p.id)
	}
}

// LatestEpochStart returns where the newest leader epoch begins. Batches from above it need no MarkEpochs.
func (l *Log) LatestEpochStart() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	last, _ := l.epochs.latest()
	return last.start
}

// MarkEpochs takes batches that were read from an offset on, and inserts an empty batch at the start of each leader
// epoch that has lost its first batch to compaction. Otherwise a follower would believe that the previous epoch
// lasted longer, and could later let that epoch's leader keep records that were never committed.
//
// The empty batch fills the gap. So the follower's log always ends where a batch of every other replica does.
//
// It also gives each batch, in place, the epoch that is recorded for its offset. No CRC covers that field, and a flipped bit in it
// must not reach other replicas. The background check reports the damage.
func (l *Log) MarkEpochs(from model.Offset, batches []byte) []byte {
	l.mu.RLock()
	epochs := l.epochs
	l.mu.RUnlock()
	return markEpochs(epochs, from, batches)
}

// MarkRemoteEpochs is Log.MarkEpochs for the batches of a remote log.
func MarkRemoteEpochs(remote *model.RemoteLog, from model.Offset, batches []byte) []byte {
	epochs := make(epochCache, len(remote.Epochs))
	for i, e := range remote.Epochs {
		epochs[i] = epochEntry{epoch: e.Epoch, start: e.Start}
	}
	return markEpochs(epochs, from, batches)
}

func markEpochs(epochs epochCache, from model.Offset, batches []byte) []byte {
	first, _ := slices.BinarySearchFunc(epochs, from, func(e epochEntry, o model.Offset) int { return cmp.Compare(e.start, o) })
	recorded, epochs := epochs, epochs[first:]
	var out []byte
	copied := 0
	for at := 0; at < len(batches); {
		b, _, err := record.Split(batches[at:])
		if err != nil {
			break // the follower refuses it
		}
		if epoch, known := recorded.at(b.BaseOffset()); known {
			b.SetLeaderEpoch(epoch)
		}
		for ; len(epochs) > 0 && epochs[0].start < b.NextOffset(); epochs = epochs[1:] {
			e, end := epochs[0], b.BaseOffset()
			if e.start >= end {
				continue
			}
			out, copied = append(out, batches[copied:at]...), at
			switch {
			case len(epochs) > 1 && epochs[1].start <= end:
				end = epochs[1].start
			case isPlaceholder(b) && end-e.start < segment.RelativeOffsetMax: // it may begin inside a batch that it replaces
				end, copied = b.NextOffset(), at+len(b)
			}
			out = append(out, EmptyBatch(e.start, min(end, e.start+segment.RelativeOffsetMax), e.epoch)...)
		}
		at += len(b)
	}
	if out == nil {
		return batches
	}
	return append(out, batches[copied:]...)
}
