package policy

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A partition commits after it has added commitBytes, or commitObjectsMax objects.
const commitBytes, commitObjectsMax = 64 << 20, 32

// Log is what a leader knows about its partition.
type Log struct {
	Remote *model.RemoteLog
	// Start is the log start offset that the metadata has, and LocalStart the first offset on this node's disk.
	Start, LocalStart model.Offset
	// Stable is the last stable offset, and Sealed the end of the last sealed segment that is wholly below it.
	Sealed, Stable model.Offset
	// WaitingBytes is the size of the local batches in [From, Stable). It may include later ones while it is below the size of
	// an object.
	WaitingBytes int64
	// CopiedBytes is the size of the local batches in [Start, Remote.End). It is needed only if Remote.Compacted.
	CopiedBytes int64
	// RemovedTo is the offset below which the cleaner may have removed tombstones and transaction markers.
	RemovedTo model.Offset
	// Diverged is set if the log has lost records that were copied.
	Diverged bool
	// Unreadable is set if the store has lost or damaged the manifest.
	Unreadable bool
	// Due is the second result of LocalStart.
	Due model.Offset
	// Uploaded is set if this leader may have written objects for the next generation.
	Uploaded bool
	// Phase is any number that is always the same for the partition. It spreads the partitions' intervals.
	Phase uint32
}

// From returns the first offset that is not copied.
func (l *Log) From() model.Offset { return max(l.Remote.End, l.Start) }

// Action is a kind of change to a remote log.
type Action int8

// The actions. Only Extend and Rewrite need the store.
const (
	Wait Action = iota
	// CommitStart has the metadata take LocalStart as the log start offset. Below metadata.version 32 only the log had it.
	CommitStart
	// Extend drops the objects below Start, and appends [From, To), which may be empty.
	Extend
	// Rewrite replaces all objects by [From, To), in one commit.
	Rewrite
	// Amend commits the same manifest as the next generation: to change Compacted, or so that abandoned uploads can be swept.
	Amend
	// Drop ends the remote log.
	Drop
)

// Plan is the next change to a remote log.
type Plan struct {
	Action Action
	// Start is the log start offset. Trim is set if the object in which it lies is to be written again without the deleted
	// records.
	Start model.Offset
	Trim  bool
	// [From, To) is to be copied. An Extend ends after Objects objects, even below To.
	From, To model.Offset
	Objects  int
	// Compacted is that of the next remote log.
	Compacted bool
	// Time is when the plan was made. After a Wait, Again is when time alone calls for a change, or 0.
	Time, Again model.Timestamp
}

// Decide returns what a leader has to do next.
//
// Whole objects and sealed segments are copied at once. Time is divided into intervals, and the first manifest of each
// completes the remote log: it takes all that waits, and leaves out all that was deleted.
func Decide(s *Settings, l *Log, now model.Timestamp) Plan {
	remote, whole := l.Remote, l.LocalStart <= l.Start
	p := Plan{Start: l.Start, From: l.From(), To: l.From(), Compacted: s.Compact && whole, Time: now}
	next := nextInterval(s.Interval, l.Phase, now)
	complete := !remote.Exists() || nextInterval(s.Interval, l.Phase, remote.Written) != next
	if s.Copy {
		p.To, p.Objects = copyEnd(s, l, complete)
	}
	cleaned := remote.Compacted && whole && l.CopiedBytes != remote.Bytes
	// The remote log would keep for ever what the missing tombstones and markers have deleted or aborted (ADR 32).
	lacksTombstones := s.Copy && whole && (s.Compact || remote.Compacted) && l.RemovedTo > p.From
	untrimmed := remote.Exists() && remote.Start < l.Start

	switch {
	case remote.Exists() && (s.Discard || remote.End <= l.Start || l.Diverged && remote.Compacted && whole):
		p.Action = Drop
	case !remote.Exists() && !whole && s.Copy:
		p.Action = CommitStart
	case remote.Exists() && l.Stable < remote.End, lacksTombstones && l.Stable < l.RemovedTo:
		// A new leader does not know yet how much is committed.
	case lacksTombstones, l.Unreadable && whole && s.Copy,
		cleaned && (complete || !p.Compacted || (remote.Bytes-s.ObjectBytes)/2 > l.CopiedBytes):
		p.Action, p.From, p.To = Rewrite, l.Start, remote.End
		if s.Copy {
			p.To = l.Stable
		}
	case p.To > p.From, untrimmed && (complete || remote.Oldest.End <= l.Start):
		p.Action, p.Trim = Extend, complete
	case l.Uploaded, remote.Exists() && p.Compacted != remote.Compacted:
		p.Action = Amend
	case cleaned, untrimmed, s.Copy && !s.Delayed && l.Stable > p.From:
		p.Again = next
	}
	return p
}

// copyEnd returns how far to copy now, and in how many objects at most.
func copyEnd(s *Settings, l *Log, complete bool) (to model.Offset, objects int) {
	from, to := l.From(), l.Due
	switch {
	case s.Delayed:
	case complete:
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

// nextInterval returns when the interval after that of a time begins.
func nextInterval(interval time.Duration, phase uint32, t model.Timestamp) model.Timestamp {
	length := model.Timestamp(max(interval.Milliseconds(), 1))
	return t + length - (max(t, 0)+model.Timestamp(phase))%length
}

// Next returns the remote log to commit in place of current. For Extend and Rewrite, written is what the store has now,
// and epochs are those of the local log.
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
	next.Generation, next.Compacted = current.Generation+1, p.Compacted
	return next
}

// joinEpochs is clipEpochs for a list in which an epoch may be continued by the next entry.
func joinEpochs(epochs []model.EpochStart, start, end model.Offset) []model.EpochStart {
	var all []model.EpochStart
	for _, e := range epochs {
		if len(all) == 0 || e.Epoch > all[len(all)-1].Epoch {
			all = append(all, e)
		}
	}
	return clipEpochs(all, start, end)
}

// clipEpochs returns the epochs of the records in [start, end).
func clipEpochs(epochs []model.EpochStart, start, end model.Offset) (clipped []model.EpochStart) {
	for i, e := range epochs {
		e.Start = max(e.Start, start)
		if e.Start < end && (i+1 == len(epochs) || epochs[i+1].Start > start) {
			clipped = append(clipped, e)
		}
	}
	return clipped
}
