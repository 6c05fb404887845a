// Package rules has the decisions of a mirror's fetchers, as pure functions: where a copy agrees with its source, what to do
// if it does not, and what the metadata needs before a batch is appended.
package rules

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// EpochEnd is a source's answer to OffsetForLeaderEpoch: its newest epoch that is not above the one asked for, and where that
// ends. Both are -1 if it does not know.
type EpochEnd struct {
	Epoch model.LeaderEpoch
	End   model.Offset
}

// Narrow lowers common, the offset up to which the copy may agree with the source, by the answer for the source epoch of
// the record before it. It reports whether the source has to be asked again, for the epoch before the result (KIP-279).
func Narrow(log *model.MirroredLog, common model.Offset, answer EpochEnd) (_ model.Offset, again bool) {
	asked := log.SourceEpochAt(common - 1)
	if answer.Epoch < 0 || answer.End < 0 || answer.Epoch > asked {
		return common, false
	}
	narrowed := min(common, answer.End)
	for _, e := range log.Epochs {
		if e.Epoch > answer.Epoch {
			narrowed = min(narrowed, e.Start)
			break
		}
	}
	last := log.SourceEpochAt(narrowed - 1)
	return narrowed, narrowed < common && last != model.NoLeaderEpoch && last != answer.Epoch
}

// Likeness is the result of comparing the copy's last batch with the source's.
type Likeness int8

// Values of Likeness.
const (
	// Unknown: one side has no record there any more.
	Unknown Likeness = iota
	Same
	Different
)

// Compare compares a batch of the copy with the first one that the source returns for its last offset. Compaction on either
// side may have removed records and rewritten the header, so those that both still have decide.
func Compare(ours, theirs record.Batch) Likeness {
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

// isPlaceholder reports whether compaction has put a batch in the place of others. It says nothing about their producers.
func isPlaceholder(b record.Batch) bool { return b.Count() == 0 && b.ProducerID() < 0 }

func compareRecords(a, b *record.Reader) Likeness {
	likeness := Unknown
	x, moreA, errA := a.Next()
	y, moreB, errB := b.Next()
	for moreA && moreB {
		atA, atB := x.Offset, y.Offset
		if atA == atB {
			if x.Timestamp != y.Timestamp || !bytes.Equal(x.Key, y.Key) || !bytes.Equal(x.Value, y.Value) {
				return Different
			}
			likeness = Same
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
	return likeness
}

// Findings are the results of checking a copy against its source.
type Findings struct {
	Topic string
	Log   *model.MirroredLog
	// Start and End are the copy's. Common is End after Narrow, and Likeness is that of the batch before Common.
	Start, Common, End model.Offset
	Likeness           Likeness
	// OutOfRange is set if the source has refused the fetch for that batch. SourceStart is its log start after that.
	OutOfRange  bool
	SourceStart model.Offset
	// SourceEpoch is the source's present leader epoch, and SameTopic is set if its topic id is the one that was copied.
	SourceEpoch model.LeaderEpoch
	SameTopic   bool
	SkipGaps    bool
}

// Action is what a fetcher does with its findings.
type Action int8

// Values of Action.
const (
	Copy Action = iota // go on at the end
	Cut                // truncate to Findings.Common
	Skip               // start over at Findings.SourceStart
	Halt
)

// Remedy ends the reason of a halt that the source's records cannot mend.
const Remedy = "; the copy is kept: promote the topic, or delete it here to have it copied anew"

// Decide returns the action, and for an operator the reason of a Halt or a notice of a Skip.
func Decide(f *Findings) (_ Action, text string) {
	const cause = ": its topic was created anew, or it has lost records" + Remedy
	switch {
	case f.Likeness == Different:
		return Halt, fmt.Sprintf("the source has other records before offset %d than were copied", f.Common) + cause
	case f.OutOfRange && f.SourceStart < f.Common:
		return Halt, fmt.Sprintf("the source's log ends below offset %d, which was copied", f.Common) + cause
	case f.Common < f.End:
		// A leader never truncates within its epoch. Without ids, only equal records tell an election from a new topic.
		if f.Log.SourceEpochAt(f.End-1) == f.SourceEpoch || !f.SameTopic && f.Likeness != Same {
			return Halt, fmt.Sprintf("the source lacks the copied records from offset %d to %d", f.Common, f.End) + cause
		}
		return Cut, ""
	case f.OutOfRange && f.SourceStart > f.End:
		return decideGap(f)
	}
	return Copy, ""
}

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

// FollowStart returns the log start that a copy should have. It keeps what is not committed, and what a failover to the
// checkpoint needs; checkpointStart is model.NoOffset if there is none.
func FollowStart(sourceStart, highWatermark, checkpointStart model.Offset) model.Offset {
	start := min(sourceStart, highWatermark)
	if checkpointStart != model.NoOffset {
		start = min(start, checkpointStart)
	}
	return start
}
