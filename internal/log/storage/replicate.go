package storage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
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
		atEnd = l.write.producers.Snapshot()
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
	table.DropOutdated(l.write.producers)
	l.write.Unlock()
	table.KeepNewest(startProducersMax)
	return StartState{Start: s.start, Producers: table.Snapshot()}, nil
}

// producersAtStart rebuilds the producer state at the log start offset. For an empty log, atEnd is a snapshot of it.
func (l *Log) producersAtStart(s *segmentList, atEnd []byte) (*producers.Table, error) {
	if atEnd != nil {
		return producers.DecodeSnapshot(atEnd, 0)
	}
	return l.producersAt(s.segments[0].base, s.start)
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
