package tierpolicy

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// One Extend uploads at most commitBytes or commitObjectsMax objects, so that a long backlog is committed in steps.
const (
	commitBytes      = 64 << 20
	commitObjectsMax = 32
)

// Log is the state of a partition on its leader, as input to Decide.
//
// For example, with Start 100, LocalStart 300, Remote.End 500 and Stable 650, the offsets [100, 300) are only in the
// store, [300, 500) are in both tiers, and [500, 650) wait to be copied.
type Log struct {
	Remote *model.RemoteLog
	// Start is the log start offset that the metadata has, and LocalStart the first offset on this node's disk.
	Start, LocalStart model.Offset
	// Stable is the last stable offset, and Sealed the end of the last sealed segment that is wholly below it.
	Sealed, Stable model.Offset
	// WaitingBytes is the size of the local batches in [From(), Stable). A value below the size of an object may also
	// count batches above Stable.
	WaitingBytes int64
	// CopiedBytes is the size of the local batches in [Start, Remote.End). If it differs from Remote.Bytes, records
	// were removed locally after they were copied. It is needed only if Remote.Compacted is set.
	CopiedBytes int64
	// RemovedTo is the offset below which the cleaner may have removed tombstones and transaction markers.
	RemovedTo model.Offset
	// Diverged is set if the local log has lost records that were copied.
	Diverged bool
	// Unreadable is set if the remote log has damage that only a Rewrite repairs.
	Unreadable bool
	// Due is the offset below which records must be copied now, even into a small object. The functions
	// LocalStart and CopiesAhead ask for that.
	Due model.Offset
	// Uploaded is set if this leader may have written objects for the next generation.
	Uploaded bool
	// Phase shifts the partition's copy intervals, so that partitions do not all upload at the same time. It can be any
	// number that is constant for the partition.
	Phase uint32
}

// From returns the first offset that is not copied.
func (l *Log) From() model.Offset { return max(l.Remote.End, l.Start) }

// Action is a kind of change to a remote log.
type Action int8

// The actions. Only Extend and Rewrite need the store.
const (
	// Wait changes nothing.
	Wait Action = iota
	// CommitStart commits Log.LocalStart to the metadata as the log start offset, before the first copy. Below
	// metadata.version 32 the log start offset was stored only in the local log.
	CommitStart
	// Extend drops the objects below Start, and appends [From, To), which may be empty.
	Extend
	// Rewrite replaces all objects by [From, To), in one commit.
	Rewrite
	// Amend commits the same manifest as the next generation: to change Compacted, or so that abandoned uploads can be swept.
	Amend
	// Drop removes the remote log from the metadata.
	Drop
)

// Plan is the next change to a remote log.
type Plan struct {
	Action Action
	// Start is the log start offset.
	Start model.Offset
	// Trim is set if the object that contains Start is to be rewritten without the deleted records.
	Trim bool
	// [From, To) is the range to copy.
	From, To model.Offset
	// Objects limits the number of objects that an Extend uploads, even if To is not reached.
	Objects int
	// Compacted is the value of RemoteLog.Compacted to commit.
	Compacted bool
	// Time is when the plan was made.
	Time model.Timestamp
	// Again, for Wait, is when to call Decide again even if the log does not change. 0 means never.
	Again model.Timestamp
}

// Decide returns the next change that a partition's leader should make to the remote log.
//
// Sealed segments, and records that fill an object, are copied immediately. Smaller changes are deferred, to avoid many
// small objects. For that, time is divided into periods of Settings.Interval, and the first manifest of each period is
// a flush: it takes all waiting records, and leaves out all deleted records.
//
// For example, the remote log ends at 500, the last stable offset is 510, and the ten records are in the active
// segment. If a manifest was written in this period, the plan is to Wait for the next period. Otherwise it is to Extend
// by [500, 510).
func Decide(s *Settings, l *Log, now model.Timestamp) Plan {
	remote := l.Remote
	allLocal := l.LocalStart <= l.Start // the whole log is on this node's disk
	p := Plan{Start: l.Start, From: l.From(), To: l.From(), Compacted: s.Compact && allLocal, Time: now}
	next := nextInterval(s.Interval, l.Phase, now)
	flush := !remote.Exists() || nextInterval(s.Interval, l.Phase, remote.Written) != next
	if s.Copy {
		p.To, p.Objects = copyEnd(s, l, flush)
	}

	// The cleaner has removed records that the remote log still has. The rewrite waits for a flush, unless the topic
	// is no longer compacted, or more than half of the remote log is obsolete.
	cleaned := remote.Compacted && allLocal && l.CopiedBytes != remote.Bytes
	mostlyObsolete := (remote.Bytes-s.ObjectBytes)/2 > l.CopiedBytes
	rewriteDue := flush || !p.Compacted || mostlyObsolete

	// The cleaner may have removed tombstones or markers before they were copied. An extended remote log would keep
	// the records that they deleted or aborted forever (ADR 32).
	compacted := s.Compact || remote.Compacted
	lacksTombstones := s.Copy && allLocal && compacted && l.RemovedTo > p.From

	// The remote log has records below the log start. Dropping them waits for a flush, unless a whole object can go.
	untrimmed := remote.Exists() && remote.Start < l.Start
	trimDue := flush || remote.Oldest.End <= l.Start

	// The clock was ahead when the manifest was written. A new manifest gives retention a true time.
	writtenAhead := remote.Exists() && farAhead(remote.Written, now)

	divergedCompacted := l.Diverged && remote.Compacted && allLocal
	unwanted := s.Discard || remote.End <= l.Start || divergedCompacted

	switch {
	case remote.Exists() && unwanted:
		p.Action = Drop
	case !remote.Exists() && !allLocal && s.Copy:
		p.Action = CommitStart
	case remote.Exists() && l.Stable < remote.End, lacksTombstones && l.Stable < l.RemovedTo:
	// Wait: a new leader does not know yet how much is committed.
	case lacksTombstones, l.Unreadable && allLocal, cleaned && rewriteDue:
		p.Action = Rewrite
		p.From = l.Start
		p.To = remote.End
		if s.Copy {
			p.To = l.Stable
		}
	case p.To > p.From, untrimmed && trimDue, writtenAhead:
		p.Action = Extend
		p.Trim = flush
	case l.Uploaded, remote.Exists() && p.Compacted != remote.Compacted:
		p.Action = Amend
	case cleaned, untrimmed, s.Copy && !s.Delayed && l.Stable > p.From:
		p.Again = next // the work is deferred to the next flush
	}
	return p
}

// copyEnd returns the offset up to which to copy now, and the maximum number of objects to upload.
func copyEnd(s *Settings, l *Log, flush bool) (to model.Offset, objects int) {
	from := l.From()
	to = l.Due
	switch {
	case s.Delayed:
	case flush:
		to = l.Stable
	default:
		to = max(to, l.Sealed)
	}
	most := min(max(commitBytes/s.ObjectBytes, 1), commitObjectsMax)
	if to = min(to, l.Stable); to > from {
		return to, int(most)
	}
	if full := l.WaitingBytes / s.ObjectBytes; full > 0 && !s.Delayed {
		return max(from, l.Stable), int(min(full, most))
	}
	return from, 0
}

// nextInterval returns the start of the first copy interval that begins after t.
func nextInterval(interval time.Duration, phase uint32, t model.Timestamp) model.Timestamp {
	length := model.Timestamp(max(interval.Milliseconds(), 1))
	return t + length - (max(t, 0)+model.Timestamp(phase))%length
}

// Next returns the remote log to commit in place of current. For Extend and Rewrite, written describes the uploaded
// manifest, and epochs lists the leader epochs of the local log.
func (p *Plan) Next(current *model.RemoteLog, written model.RemoteLog, epochs []model.EpochStart) model.RemoteLog {
	next := written
	switch {
	case p.Action == Extend:
		next.Epochs = joinEpochs(slices.Concat(current.Epochs, clipEpochs(epochs, p.From, next.End)), next.Start, next.End)
	case p.Action == Rewrite:
		next.Epochs = clipEpochs(epochs, next.Start, next.End)
	case p.Action == Amend && current.Exists():
		next = *current
	default:
		return model.RemoteLog{Generation: current.Generation + 1}
	}
	next.Generation = current.Generation + 1
	next.Compacted = p.Compacted
	return next
}

// Repaired returns the remote log to commit after a repair of current, whose uploaded manifest is written. It keeps the time
// of the last flush, since a repair neither takes the waiting records nor leaves out the deleted ones.
func Repaired(current *model.RemoteLog, written model.RemoteLog) model.RemoteLog {
	written.Epochs = clipEpochs(current.Epochs, written.Start, written.End)
	written.Compacted, written.Written = current.Compacted, current.Written
	return written
}

// joinEpochs merges concatenated lists of leader epochs: it drops entries that do not raise the epoch, and limits the
// result to [start, end).
func joinEpochs(epochs []model.EpochStart, start, end model.Offset) []model.EpochStart {
	var all []model.EpochStart
	for _, e := range epochs {
		if len(all) == 0 || e.Epoch > all[len(all)-1].Epoch {
			all = append(all, e)
		}
	}
	return clipEpochs(all, start, end)
}

// clipEpochs returns the leader epochs of the records in [start, end). For example, epochs that start at 0, 50 and 90,
// clipped to [60, 80), leave only the second epoch, now starting at 60.
func clipEpochs(epochs []model.EpochStart, start, end model.Offset) (clipped []model.EpochStart) {
	for i, e := range epochs {
		e.Start = max(e.Start, start)
		endsAfterStart := i+1 == len(epochs) || epochs[i+1].Start > start
		if e.Start < end && endsAfterStart {
			clipped = append(clipped, e)
		}
	}
	return clipped
}
