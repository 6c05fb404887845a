// Package rules has the decisions of a mirror's fetchers, as pure functions: up to which offset a local log matches the
// source's, what to do if the logs have diverged, and which metadata must be committed before a batch is appended.
package rules

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// EpochEnd is the source's response to OffsetForLeaderEpoch: its highest epoch that is not above the requested one, and
// that epoch's end offset. Both fields are -1 if the source does not know the epoch.
type EpochEnd struct {
	Epoch model.LeaderEpoch
	End   model.Offset
}

// LowerCommon is one step of the search for the offset at which two logs diverge (KIP-279). common is the current upper
// bound of that offset, and answer is the source's response for the epoch of the record at common-1. LowerCommon
// returns the new bound, which is never higher, and whether the source must be asked again about the record below the
// new bound.
//
// Example: the local log has epoch 1 in [0, 50) and epoch 3 in [50, 80). Asked about epoch 3, the source responds that
// epoch 2 ends at 60. So the source has no epoch 3, and the bound falls to 50. The record at 49 has epoch 1, which may
// have ended earlier at the source, so again is true.
func LowerCommon(log *model.MirroredLog, common model.Offset, answer EpochEnd) (_ model.Offset, again bool) {
	asked := log.SourceEpochAt(common - 1)
	if answer.Epoch < 0 || answer.End < 0 || answer.Epoch > asked {
		return common, false
	}
	lowered := min(common, answer.End)
	for _, e := range log.Epochs {
		if e.Epoch > answer.Epoch {
			lowered = min(lowered, e.Start)
			break
		}
	}
	last := log.SourceEpochAt(lowered - 1)
	return lowered, lowered < common && last != model.NoLeaderEpoch && last != answer.Epoch
}

// Comparison is the result of comparing a local batch with the source's batch at the same offset.
type Comparison int8

// Values of Comparison.
const (
	// Unknown means that there is no offset at which both logs still have a record to compare.
	Unknown Comparison = iota
	Same
	Different
)

// Compare compares a local batch (ours) with the first batch that the source returns for the local batch's last offset
// (theirs). Compaction in either cluster may have removed records and rewritten the header. So if the CRCs differ,
// Compare looks at the records that both batches still have.
func Compare(ours, theirs record.Batch) Comparison {
	switch {
	case theirs.BaseOffset() > ours.LastOffset(), isPlaceholder(theirs), isPlaceholder(ours):
		return Unknown
	case theirs.LastOffset() > ours.LastOffset(), theirs.ProducerID() != ours.ProducerID():
		return Different
	case theirs.BaseOffset() == ours.BaseOffset() && theirs.CRC() == ours.CRC():
		return Same
	}
	a, err := ours.Records(record.Limits{SkipHeaders: true})
	if err != nil {
		return Different
	}
	defer a.Close()
	b, err := theirs.Records(record.Limits{SkipHeaders: true})
	if err != nil {
		return Different
	}
	defer b.Close()
	return compareRecords(a, b)
}

// isPlaceholder reports whether b is an empty batch that compaction has left in place of removed batches. A placeholder
// does not keep their producer ids.
func isPlaceholder(b record.Batch) bool { return b.Count() == 0 && b.ProducerID() < 0 }

// compareRecords compares the records at the offsets that both readers have.
func compareRecords(a, b *record.Reader) Comparison {
	result := Unknown
	x, moreA, errA := a.Next()
	y, moreB, errB := b.Next()
	for moreA && moreB {
		atA := x.Offset
		atB := y.Offset
		if atA == atB {
			if x.Timestamp != y.Timestamp || !bytes.Equal(x.Key, y.Key) || !bytes.Equal(x.Value, y.Value) {
				return Different
			}
			result = Same
		}
		if atA <= atB {
			x, moreA, errA = a.Next()
		}
		if atB <= atA {
			y, moreB, errB = b.Next()
		}
	}
	if errA != nil || errB != nil {
		return Different
	}
	return result
}

// Findings are the facts that a fetcher's divergence check has collected about one partition.
type Findings struct {
	Topic string
	Log   *model.MirroredLog
	// Start and End are the bounds of the local log. Common is the result of LowerCommon, and at most End: according to
	// the leader epochs, the source does not have the local records in [Common, End).
	Start, Common, End model.Offset
	// Comparison is the result for the batch just below Common.
	Comparison Comparison
	// OutOfRange is true if fetching that batch has failed with OFFSET_OUT_OF_RANGE. SourceStart is then the source's
	// log start offset, requested after the fetch.
	OutOfRange  bool
	SourceStart model.Offset
	// SourceEpoch is the source's current leader epoch.
	SourceEpoch model.LeaderEpoch
	// SameTopic is true if topic ids prove that the source's topic has not been recreated.
	SameTopic bool
	// SkipGaps is the mirror's setting --skip-gaps.
	SkipGaps bool
}

// Action is what a fetcher does with its findings.
type Action int8

// Values of Action.
const (
	Copy     Action = iota // continue copying at Findings.End
	Truncate               // truncate to Findings.Common
	Skip                   // restart the log at Findings.SourceStart
	Halt                   // stop copying until an operator intervenes
)

// Remedy is the advice that ends the reason of a halt if resuming the mirror would not help.
const Remedy = "; the copy is kept: promote the topic, or delete it here to copy it again"

// Decide returns the action for a partition. text is for the operator: the reason of a Halt, or the notice of a Skip
// that loses records.
func Decide(f *Findings) (_ Action, text string) {
	const cause = ": its topic was recreated, or it has lost records" + Remedy
	switch {
	case f.Comparison == Different:
		return Halt, fmt.Sprintf("the source has other records before offset %d than were copied", f.Common) + cause
	case f.OutOfRange && f.SourceStart < f.Common:
		return Halt, fmt.Sprintf("the source's log ends below offset %d, which was copied", f.Common) + cause
	case f.Common < f.End:
		// Truncate only if an election explains the missing records. A leader never truncates within its own epoch. And
		// without topic ids, only equal records distinguish an election from a recreated topic.
		noElection := f.Log.SourceEpochAt(f.End-1) == f.SourceEpoch
		maybeRecreated := !f.SameTopic && f.Comparison != Same
		if noElection || maybeRecreated {
			return Halt, fmt.Sprintf("the source lacks the copied records from offset %d to %d", f.Common, f.End) + cause
		}
		return Truncate, ""
	case f.OutOfRange && f.SourceStart > f.End:
		return decideGap(f)
	}
	return Copy, ""
}

// decideGap handles a source that has deleted the records in [End, SourceStart) before they were copied. The gap is
// skipped if it is expected, if nothing has been copied yet, or if the operator has allowed it.
func decideGap(f *Findings) (Action, string) {
	gap := fmt.Sprintf("the source deleted its records from offset %d to %d before they were copied", f.End, f.SourceStart)
	switch {
	case f.End == 0, strings.HasSuffix(f.Topic, "-repartition"): // Kafka Streams deletes what it has processed
		return Skip, ""
	case f.Start == f.End && len(f.Log.Epochs) == 0, f.SkipGaps, f.Log.SkipGap:
		return Skip, gap
	}
	return Halt, gap + "; to go on without them, run chronik mirror resume with --skip-gaps"
}

// LogStart returns the start offset that a local log should have: the source's log start, but at most the local high
// watermark and the start in the mirror's checkpoint. So uncommitted records stay, and so do the records that a
// failover needs. checkpointStart is model.NoOffset if no checkpoint covers the partition.
func LogStart(sourceStart, highWatermark, checkpointStart model.Offset) model.Offset {
	start := min(sourceStart, highWatermark)
	if checkpointStart != model.NoOffset {
		start = min(start, checkpointStart)
	}
	return start
}
