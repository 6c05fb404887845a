package rules

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Findings are the facts that a fetcher's divergence check has collected about one partition.
type Findings struct {
	Names
	Log *model.MirroredLog
	// Start and End are the bounds of the local log. Common is the result of LowerCommon, and at most End: according to
	// the leader epochs, the source does not have the local records in [Common, End).
	Start, Common, End model.Offset
	// Comparison is the result for the batch just below Common. OutOfRange is true if fetching that batch has failed with
	// OFFSET_OUT_OF_RANGE.
	Comparison Comparison
	OutOfRange bool
	// SourceStart and SourceEnd are the bounds of the source's log, requested after the fetch. Unless OutOfRange is set,
	// they do not decide whether the action is Copy.
	SourceStart, SourceEnd model.Offset
	// FirstStart is the source's log start from before the partition was created or reversed here, or 0.
	FirstStart model.Offset
	// Expired says whether the copy's retention would have deleted the records below SourceStart; see Expiry.
	Expired Certainty
	// SourceEpoch is the source's current leader epoch.
	SourceEpoch model.LeaderEpoch
	// SameTopic is true if topic ids prove that the source's topic has not been recreated.
	SameTopic bool
	// Reversible is true if truncating to Common restores the state that the log had there. Floor is the lowest offset
	// from which the log can be copied anew.
	Reversible bool
	Floor      model.Offset
	// SkipGaps and OwnRetention are the mirror's settings.
	SkipGaps, OwnRetention bool
}

// Action is what a fetcher does with its findings.
type Action int8

// Values of Action.
const (
	Copy     Action = iota // continue copying at Findings.End
	Forget                 // withdraw the operator's permission, which is not needed, so that it covers no later loss
	Truncate               // save the records from Plan.Offset on, and truncate to it
	Recopy                 // the same, as a controller.MirroredLogChange with Anew
	Skip                   // restart the log at Plan.Offset
	Pass                   // keep the log, and continue at Plan.Offset
	Halt                   // stop copying until an operator intervenes
)

// Plan is an Action with its arguments. Text is for the operator: the reason of a Halt, the cause of a truncation, or the
// notice of a gap that loses records.
type Plan struct {
	Action Action
	Offset model.Offset
	Text   string
}

// Decide returns the plan for a partition.
//
// Invariant: no copied record is removed because the source lacks it, unless the operator has decided so. A mirror
// fetches as a consumer, so all that it has was committed.
func Decide(f *Findings) Plan {
	loss, commonKnown := f.loss()
	anew := Plan{Recopy, f.Start, "the partition is copied anew"}
	if f.OwnRetention { // the source cannot give the older records again
		anew.Offset = min(max(f.Start, f.SourceStart), f.End)
	}
	if !f.OwnRetention && f.SourceStart < f.Start { // a log's start never goes back
		anew.Text += fmt.Sprintf(", %s %d to %d, which are below its start", belowStartMark, f.SourceStart, f.Start)
	}
	repair := anew
	if commonKnown && f.Reversible {
		repair = Plan{Truncate, f.Common, "the source has lost records"}
	}
	possible := func(p Plan) bool { return p.Action == Truncate || f.Floor <= p.Offset && p.Offset <= f.SourceEnd }
	const lostCause = ": its topic was recreated" + model.LostMark
	switch cause := f.Log.Cause(); {
	case cause == model.HaltRecopying && possible(anew):
		return anew
	case cause == model.HaltRecopying && loss == "":
		return Plan{Action: Halt, Text: model.MissedMark + " changes of the source" + f.beyondRepair()}
	case loss != "" && !possible(repair):
		return Plan{Action: Halt, Text: loss + lostCause + f.beyondRepair()}
	case loss != "" && cause == model.HaltTruncating:
		return repair
	case loss != "":
		return Plan{Action: Halt, Text: loss + lostCause + f.repairWith("--truncate",
			fmt.Sprintf("move the records from offset %d on to a file and follow the source again", repair.Offset))}
	case cause == model.HaltTruncating:
		return Plan{Action: Forget}
	case f.OutOfRange && f.SourceStart > f.End:
		return decideGap(f)
	case f.Log.SkipGap:
		return Plan{Action: Forget}
	}
	return Plan{Action: Copy}
}

// loss describes the copied records that the source lacks, or is "". commonKnown is true if both logs are equal below
// Common.
func (f *Findings) loss() (_ string, commonKnown bool) {
	copiedEpoch := f.Log.SourceEpochAt(f.End - 1)
	switch {
	case f.Comparison == Different:
		return fmt.Sprintf("the source has other records before offset %d than were copied", f.Common), false
	case f.OutOfRange && f.SourceStart < f.Common:
		return fmt.Sprintf("the source's log ends below offset %d, which was copied", f.Common), false
	case f.Common < f.End:
		// Without topic ids, only equal records distinguish an election from a recreated topic.
		return fmt.Sprintf("the source lacks the copied records from offset %d to %d", f.Common, f.End),
			f.SameTopic || f.Comparison == Same
	case f.Comparison == Unknown && f.SourceEpoch != model.NoLeaderEpoch && f.SourceEpoch < copiedEpoch:
		return fmt.Sprintf("the source's leader epoch has gone back from %d to %d", copiedEpoch, f.SourceEpoch), false
	}
	return "", false
}

// NeverFilled reports whether the copy has never had a record.
func (f *Findings) NeverFilled() bool { return f.Start == f.End && len(f.Log.Epochs) == 0 }

// decideGap handles a source that has deleted the records in [End, SourceStart) before they were copied. The gap is
// skipped if it is expected, if nothing has been copied yet, or if the operator has allowed it.
func decideGap(f *Findings) Plan {
	plan := Plan{Skip, f.SourceStart, fmt.Sprintf("%s %d to %d before they were copied",
		model.GapMark, max(f.End, f.FirstStart), f.SourceStart)}
	if f.OwnRetention && f.Start < f.End {
		plan.Action = Pass
	}
	switch {
	case f.SourceStart <= f.FirstStart, f.Expired == Proved,
		strings.HasSuffix(f.Topic, "-repartition"): // Kafka Streams deletes what it has processed
		plan.Text = ""
	case f.Expired == Presumed: // without model.GapMark, so that no command asks for consent
		plan.Text = fmt.Sprintf("the offsets from %d to %d were gone at the source before they were copied; they have probably "+
			"expired, but DeleteRecords may have removed younger records among them", max(f.End, f.FirstStart), f.SourceStart)
	case f.NeverFilled(), f.SkipGaps, f.Log.SkipGap:
	default:
		return Plan{Action: Halt, Text: plan.Text + f.repairWith("--skip-gaps", "go on without the missing records")}
	}
	return plan
}

// Expiry has the facts that tell whether the copy's retention would have deleted the records of a gap anyway. The source does
// not say why it has deleted records, and their timestamps and sizes are gone with them. So the facts are about their
// neighbours. A zero time is unknown.
type Expiry struct {
	Now time.Time
	// Age and Bytes are the copy's retention.ms and retention.bytes. A negative value is no limit.
	Age   time.Duration
	Bytes int64
	// Next is the timestamp of the source's first batch after the gap, and SourceBytes at most the size of its log from there on.
	// EstimatedBytes may be more than that size.
	Next                        time.Time
	SourceBytes, EstimatedBytes int64
	// Complete is when the source last had no record that the copy lacks. It counts only if the copy's retention is the
	// source's, which has then had the time to delete the records. Another retention may want some of them.
	Complete time.Time
	// FirstCopy is set if the copy has never had a record, and its retention is the source's.
	FirstCopy bool
}

// Certainty says how surely the copy's retention would have deleted the records of a gap.
type Certainty int8

// Values of Certainty.
const (
	Unexplained Certainty = iota
	Presumed              // retention may have deleted them all, but so may DeleteRecords, while some were young
	Proved                // the records after them are beyond the limit already
)

// Expired judges whether the gap is the work of a retention that the copy has too.
func (e Expiry) Expired() Certainty {
	tooOld := func(t time.Time) bool { return e.Age >= 0 && !t.IsZero() && e.Now.Sub(t) > e.Age }
	switch {
	case tooOld(e.Next), e.Bytes >= 0 && e.SourceBytes >= e.Bytes:
		return Proved
	case tooOld(e.Complete), e.Bytes >= 0 && e.EstimatedBytes >= e.Bytes:
		return Presumed
	case e.FirstCopy && e.Age >= 0 && e.Next.IsZero(): // retention may have taken all that could tell
		return Presumed
	}
	return Unexplained
}

// Parts of notices, which are in the metadata.
const (
	belowStartMark = "without the source's records from offset"

	// UncheckableNotice is for a copy that has met gaps, and has older records than the source can vouch for.
	UncheckableNotice = "the copy was behind for longer than delete.retention.ms, so it may have missed the deletion of " +
		"keys whose records are older than the source's log start"
)

// Incomplete reports whether a log's notice says that records or tombstones of the source may never have been copied.
func Incomplete(log *model.MirroredLog) bool {
	return strings.Contains(log.Notice, model.GapMark) || strings.Contains(log.Notice, belowStartMark) ||
		strings.Contains(log.Notice, UncheckableNotice)
}

// noticeBytesMax bounds a partition's notice.
const noticeBytesMax = 2000

// Resumed returns what chronik mirror resume makes of a halt. "" lets the partition try again. A halt stays if another try
// cannot end it.
//
// The operator's decision is stored as the halt. So one command of the leader both truncates the log and uses the permission
// up, and everything else, including an earlier release, sees a halted partition until then.
//
//	           source lost records             resume --truncate                   leader
//	following ─────────────────────▶ HaltLost ───────────────────▶ HaltTruncating ────────▶ following, or halted again
//	           copy missed changes             resume --recopy                     leader
//	following ───────────────────▶ HaltMissed ───────────────────▶ HaltRecopying  ────────▶ following, or halted again
func Resumed(halt string, truncate, recopy bool) string {
	cause := model.CauseOf(halt)
	missed := cause == model.HaltMissed || cause == model.HaltRecopying
	switch {
	case cause.Lost() && truncate:
		return model.TruncatingHalt
	case (cause.Lost() || missed) && recopy:
		return model.RecopyingHalt
	case missed, cause.Absent() && cause != model.HaltHidden:
		return halt
	}
	return ""
}

// uncopiedFormat ends the halt of a partition whose topic the source has deleted while the copy was behind.
const uncopiedFormat = "; the copy lacks the last records, since the source's log had reached offset %d"

// WithEndAtDeletion adds the source's last known end to the halt of a deleted topic.
func WithEndAtDeletion(halt string, end model.Offset) string {
	return halt + fmt.Sprintf(uncopiedFormat, end)
}

// EndAtDeletion returns the offset that WithEndAtDeletion has added to a halt, or model.NoOffset.
func EndAtDeletion(halt string) model.Offset {
	end := model.NoOffset
	_, _ = fmt.Sscanf(halt[max(strings.LastIndex(halt, "; "), 0):], uncopiedFormat, &end) // most halts have none
	return end
}

// Names has the names that the commands in a remedy need.
type Names struct{ Mirror, Topic string }

// Absent returns the halt for a cause that is model.HaltCause.Absent, or "" for model.NotHalted.
func (n Names) Absent(cause model.HaltCause) string {
	return map[model.HaltCause]string{
		model.HaltDeleted: fmt.Sprintf("%s the copy is kept, and nothing needs to be done: %s makes it writable, "+
			"and %s frees its space", model.DeletedMark, n.command("failover"), printable.Command("chronik topic delete %s", n.Topic)),
		model.HaltRecreated: model.RecreatedMark + n.kept(),
		model.HaltHidden:    model.HiddenMark + n.kept(),
		model.HaltEmptied:   model.EmptiedMark + ", as if it had lost its disks" + n.kept(),
	}[cause]
}

// kept is the end of a halt's reason if the partition cannot follow its source again.
func (n Names) kept() string {
	return fmt.Sprintf("; the copy is kept: run %s to make it writable, or delete the topic here to have it copied again "+
		"after delete.topic.grace.ms", n.command("failover"))
}

func (n Names) beyondRepair() string { return model.BeyondRepairMark + n.kept() }

func (n Names) repairWith(flag, effect string) string {
	return fmt.Sprintf("; the copy is kept: run %s %s to %s, or %s to make the copy writable",
		n.command("resume"), flag, effect, n.command("failover"))
}

func (n Names) command(verb string) string {
	return printable.Command("chronik mirror %s %s --topics %s", verb, n.Mirror, n.Topic)
}

// Missed returns the reason for halting a partition whose source has compacted away something, such as "the tombstone of
// the key at offset 5", before it was copied.
func (n Names) Missed(what string, canRecopy bool) string {
	reason := model.MissedMark + " " + what + ", since it was behind the source for longer than delete.retention.ms"
	if !canRecopy {
		return reason + n.beyondRepair()
	}
	return reason + n.repairWith("--recopy", "move the records to a file and copy the partition anew")
}

// AddNotice returns a log's notice with the text of another loss before the earlier ones. The oldest are cut off.
func AddNotice(log *model.MirroredLog, text string) string {
	earlier := log.Losses()
	if strings.HasPrefix(earlier, text) {
		return log.Notice
	}
	if earlier != "" {
		text += "; earlier, " + earlier
	}
	if len(text) > noticeBytesMax {
		text = strings.ToValidUTF8(text[:noticeBytesMax], "") + "..."
	}
	return strings.TrimSuffix(log.Notice, earlier) + text
}

// FirstStart returns a partition's entry in the value of note.FirstStarts, or 0.
func FirstStart(starts []model.Offset, p model.Partition) model.Offset {
	if int(p) < len(starts) {
		return starts[p]
	}
	return 0
}
