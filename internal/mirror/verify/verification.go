package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// stage is how far a partition's verification has come. Only a compacted partition with suspects is tailed and
// rechecked, and only one with too many keys has more than one shard.
//
//	unbegun ──▶ comparing ──▶ tailing ──▶ rechecking ──▶ awaitingStart ──▶ finished
//	                ▲────────── next shard ───────┘
type stage int8

const (
	comparing stage = iota
	tailing
	rechecking
	unbegun
	awaitingStart
	finished
)

// suspectsPerTask bounds the suspects in one round.
const suspectsPerTask = 1000

// facts are what the controller has just found out about a partition.
type facts struct {
	// logs has the bounds of both logs. Ours were read first, so they cannot be ahead merely because of new records.
	logs [2]bounds
	// unexpired is the offset below which the copy's retention may have deleted records.
	unexpired model.Offset
	// stopped is why a partition that is not promoted is not being copied, or "".
	stopped string
	halted  bool
	// promotedAt is the offset of the promotion, or model.NoOffset.
	promotedAt model.Offset
	// keeps is why the copy may start below the source, or "".
	keeps string
	// rareCheckpoints is set if the copy's start, which follows with a checkpoint, is not worth waiting for.
	rareCheckpoints bool
}

func (f *facts) promoted() bool { return f.promotedAt != model.NoOffset }

// catchesUp reports whether the copy will get what the source has now.
func (f *facts) catchesUp() bool { return f.stopped == "" && !f.promoted() }

// verification is the controller's state of one partition. It does no I/O: learn takes facts, next returns the task for
// a leader, and merge takes the leader's answer.
type verification struct {
	result    mirrorjob.VerifiedPartition
	id        model.TopicID
	compacted bool
	keysMax   int

	stage stage
	// first has the facts as of which the logs are compared, and latest the newest ones.
	first, latest facts
	// floor is where both logs begin, as far as they are expected to be equal. It rises if records are deleted meanwhile.
	floor model.Offset
	// at is the next offset to read while comparing or tailing.
	at model.Offset
	// target has the bounds up to which the logs are compared, and tail those up to which they are tailed. The tail is
	// set by the first facts after the comparison.
	target, tail [2]bounds
	hasTail      bool
	keys         keyTable
	suspects     []suspect
	// failure is why the last round has ended early, or what the verification waits for.
	failure string
	// failingSince is the time of the first failure since the last progress, or zero.
	failingSince time.Time
}

// needsFacts reports whether learn must be called before the verification can go on.
func (v *verification) needsFacts() bool {
	return v.stage == unbegun || v.stage == awaitingStart || v.lacksTail()
}

func (v *verification) lacksTail() bool { return v.stage == tailing && !v.hasTail }

// size is the number of keys and suspects in memory.
func (v *verification) size() int { return len(v.keys.last) + len(v.suspects) }

// learn updates the bounds.
func (v *verification) learn(f facts) {
	v.latest = f
	v.failure = ""
	ours, theirs := f.logs[here], f.logs[atSource]
	if v.stage == unbegun {
		v.begin()
	}
	if v.lacksTail() {
		v.hasTail = true
		v.tail = [2]bounds{{Stable: theirs.Stable, End: theirs.Stable}, {Stable: theirs.Stable, End: theirs.Stable}}
		if f.promoted() { // the copy has newer records of its own
			v.tail[here] = bounds{Stable: ours.Stable, End: ours.Stable}
		}
	}
	if f.stopped != "" {
		v.settleFor(ours)
	}
	v.floor = max(v.floor, theirs.Start, min(ours.Start, f.unexpired))
	if v.floor > v.at && v.inFirstPass() {
		v.result.From, v.result.To = v.floor, v.floor
	}
	v.at = max(v.at, v.floor)
	v.suspects = slices.DeleteFunc(v.suspects, v.isBelowFloor)
	v.moveOn()
}

func (v *verification) isBelowFloor(s suspect) bool { return s.Offset < v.floor }

func (v *verification) inFirstPass() bool { return v.stage == comparing && v.keys.First == 0 }

// begin sets the target from the first facts. If the source ends below the copy, the target goes on to the copy's end,
// where the leader finds the difference.
func (v *verification) begin() {
	v.first = v.latest
	v.stage = comparing
	theirs := v.first.logs[atSource]
	end := max(theirs.End, v.first.logs[here].End)
	if v.first.promoted() {
		end = v.first.promotedAt
	}
	stable := min(theirs.Stable, end)
	v.target = [2]bounds{{Stable: stable, End: end}, {Stable: stable, End: min(theirs.End, end)}}
}

// settleFor lowers the target and the tail to what the copy has, because it will get no more.
func (v *verification) settleFor(ours bounds) {
	if ours.End < v.target[here].End {
		stable := min(v.target[here].Stable, ours.Stable)
		v.target = [2]bounds{{Stable: stable, End: ours.End}, {Stable: stable, End: min(v.target[atSource].End, ours.End)}}
	}
	stable := min(v.tail[here].End, ours.Stable)
	v.tail[here] = bounds{Stable: stable, End: stable}
}

// next returns the task for the partition's leader.
func (v *verification) next() task {
	t := task{ID: v.id, Compacted: v.compacted, Stage: v.stage, Shard: v.keys.shard, Logs: v.target}
	t.Topic, t.Partition, t.From, t.To = v.result.Topic, v.result.Partition, v.at, v.at
	if v.stage != comparing {
		t.Logs = v.tail
	}
	for side := range t.Logs {
		t.Logs[side].Start = v.latest.logs[side].Start
	}
	t.End = max(t.Logs[here].End, t.Logs[atSource].End)
	t.Suspects = v.suspects[:min(len(v.suspects), suspectsPerTask)]
	return t
}

// merge takes a leader's answer to the task that next has returned, and reports whether there was progress.
func (v *verification) merge(t *task) (progress bool) {
	v.result.Bytes += t.Bytes
	v.failure = t.Failure
	if v.inFirstPass() {
		v.result.To = t.To
		v.result.OnlyHere += t.OnlyHere
		v.result.OnlyAtSource += t.OnlyAtSource
	}
	if t.Difference != "" {
		v.result.From, v.result.To, v.result.Difference = min(v.result.From, t.To), t.To, t.Difference
		v.finish()
		return true
	}
	if t.FailedOver {
		stable := min(v.target[here].Stable, t.To)
		v.target = [2]bounds{{Stable: stable, End: t.To}, {Stable: stable, End: t.To}}
	}
	acquitted := min(len(v.suspects), suspectsPerTask) - len(t.Suspects)
	progress = t.To > v.at || acquitted > 0 || t.FailedOver
	v.at = t.To
	v.suspects = v.suspects[acquitted:]
	if v.stage == comparing {
		v.keys.apply(t.Keys, v.keysMax)
	} else {
		v.keys.forget(t.Keys)
	}
	v.moveOn()
	return progress
}

// moveOn passes all stages that have nothing left to do.
func (v *verification) moveOn() {
	if v.stage == comparing && v.at >= v.target[here].End {
		v.keys.keepUnequal()
		v.stage, v.hasTail, v.at = tailing, false, max(v.target[here].Stable, v.floor)
	}
	tailed := v.hasTail && v.at >= max(v.tail[here].End, v.tail[atSource].End)
	if v.stage == tailing && (tailed || len(v.keys.last) == 0) {
		v.stage, v.suspects = rechecking, slices.DeleteFunc(v.keys.takeSuspects(), v.isBelowFloor)
	}
	if v.stage == rechecking && len(v.suspects) == 0 {
		sameRecords := v.result.OnlyHere+v.result.OnlyAtSource == 0 // then all keys have the same values
		v.stage = awaitingStart
		if !sameRecords && v.keys.nextShard() && v.floor < v.target[here].End {
			v.stage, v.at = comparing, v.floor
		}
	}
	if v.stage != awaitingStart {
		return
	}
	if v.startsTooEarly() && v.latest.catchesUp() && !v.latest.rareCheckpoints {
		v.failure = "the copy's start has not followed the source's"
		return
	}
	v.conclude()
}

// sourceStart returns the offset below which the source had deleted its records before they could be compared.
func (v *verification) sourceStart() model.Offset {
	return max(v.first.logs[atSource].Start, min(v.latest.logs[atSource].Start, v.result.From, v.target[here].End))
}

// startsTooEarly reports whether the copy, without a reason, has records that the source had deleted by then.
func (v *verification) startsTooEarly() bool {
	ours := v.latest.logs[here]
	return v.latest.keeps == "" && ours.Start < min(v.sourceStart(), ours.End)
}

// giveUp ends a verification that has made no progress for too long.
func (v *verification) giveUp() {
	if v.stage == awaitingStart {
		v.conclude()
		return
	}
	reason, _, _ := strings.Cut(v.failure, "\n")
	v.fail(cmp.Or(reason, "the comparison makes no progress"))
}

func (v *verification) fail(reason string) {
	if v.stage != unbegun && v.result.OnlyHere+v.result.OnlyAtSource > 0 {
		v.result.To = v.result.From // the keys' last values are not proved for any range
	}
	v.result.Error = reason
	v.finish()
}

func (v *verification) finish() {
	v.stage, v.keys.last, v.suspects = finished, nil, nil
}

// conclude judges what lies outside the compared range, in which no difference was found.
func (v *verification) conclude() {
	defer v.finish()
	r := &v.result
	ours, theirs, end := v.latest.logs[here], v.first.logs[atSource], v.target[here].End
	start := v.sourceStart()
	keptEnd := min(start, ours.End, end)
	switch {
	case v.startsTooEarly():
		r.From, r.To = ours.Start, ours.Start
		r.Difference = fmt.Sprintf("the source has deleted the records below offset %d, and the copy still has them", start)
		if v.latest.catchesUp() {
			r.Difference += "; it deletes them after the mirror's next checkpoint"
		}
	case !v.first.promoted() && end < theirs.End:
		r.Error = fmt.Sprintf("the source's offsets up to %d are not copied: %s", theirs.End, cmp.Or(v.latest.stopped, "copying had stopped"))
	case v.latest.halted:
		r.Error = v.latest.stopped
	case v.first.promoted() && theirs.Stable < min(theirs.End, end):
		r.To = max(r.From, theirs.Stable)
		r.Error = "a transaction that has ended here is still open at the source"
	case ours.Start < keptEnd && start >= end && v.first.promoted(): // a copy that follows outlasts its source only by design
		r.From, r.To = ours.Start, ours.Start
		r.Error = "the source has deleted all the records that were copied"
	case ours.Start < keptEnd:
		r.Note = fmt.Sprintf("offsets %d to %d are deleted at the source, and not verified: %s", ours.Start, keptEnd, v.latest.keeps)
	case theirs.Start < min(r.From, end):
		r.Note = fmt.Sprintf("offsets %d to %d were deleted here", theirs.Start, min(r.From, end))
	}
	if r.Equal() && v.first.promoted() && theirs.End > end {
		r.Note = strings.TrimPrefix(fmt.Sprintf("%s; offsets %d to %d at the source are after the promotion", r.Note, end, theirs.End), "; ")
	}
}
