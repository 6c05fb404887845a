package policy

import (
	"iter"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Limit bounds the size and the age of a log. A negative value is no bound.
type Limit struct {
	Bytes int64
	Age   time.Duration
}

// Span summarizes a segment.
type Span struct {
	End   model.Offset // exclusive
	Bytes int64
	// Newest is its greatest timestamp or, if it has none, when it was written.
	Newest model.Timestamp
}

// exceeded reports whether a segment or object is beyond the limit, given its newest time and the size of all that follows it.
func (l Limit) exceeded(newest model.Timestamp, bytesAfter int64, now model.Timestamp) bool {
	if l.Bytes >= 0 && bytesAfter >= l.Bytes {
		return true
	}
	return l.Age >= 0 && newest < now-model.Timestamp(l.Age.Milliseconds()) // cannot overflow, whatever the timestamp
}

// cut returns the end of the oldest segments that are beyond the limit, within [from, to].
func (l Limit) cut(segments []Span, from, to model.Offset, now model.Timestamp) model.Offset {
	var after int64
	for _, s := range segments {
		after += s.Bytes
	}
	for _, s := range segments {
		after -= s.Bytes
		if s.End > to || s.End > from && !l.exceeded(s.Newest, after, now) {
			break
		}
		from = max(from, s.End)
	}
	return from
}

// Tiers describes a log in both tiers.
type Tiers struct {
	Remote *model.RemoteLog
	// Start is the log start offset, LocalStart the first offset on this node's disk, and Committed the high watermark.
	Start, LocalStart, Committed model.Offset
	// Segments has the local log, oldest first.
	Segments []Span
	// UncopiedBytes is the size of the local batches from Remote.End on.
	UncopiedBytes int64
}

// RetentionStart returns the log start offset that a total retention calls for; at least t.Start. Records that are in both
// tiers count once, and uploads that were not committed do not count.
//
// objects yields the remote log's objects, oldest first. It is used only if the oldest one is beyond the limit, and may be
// nil or end early, as when the store is down. Then the remaining objects count as one, so the result is never too high.
func RetentionStart(limit Limit, t *Tiers, objects iter.Seq[model.RemoteObject], now model.Timestamp) model.Offset {
	remote, start := t.Remote, t.Start
	goes := func(o model.RemoteObject, remoteBytesAfter int64) bool {
		if o.End > start && !limit.exceeded(o.MaxTimestamp, remoteBytesAfter+t.UncopiedBytes, now) {
			return false
		}
		start = max(start, o.End)
		return true
	}
	if goes(model.RemoteObject{End: remote.End, MaxTimestamp: remote.MaxTimestamp}, 0) {
		return limit.cut(t.Segments, start, t.Committed, now)
	}
	if after := remote.Bytes; goes(remote.Oldest, after-remote.Oldest.Bytes) && objects != nil {
		for o := range objects {
			after -= o.Bytes
			if !goes(o, after) {
				break
			}
		}
	}
	// The size of what follows a segment is known without the store. Its age says nothing of the objects before it.
	return Limit{Bytes: limit.Bytes, Age: -1}.cut(t.Segments, start, t.Committed, now)
}

// LocalStart returns the local start that local retention calls for; at least the present one. It is the end of a segment
// that is wholly copied. Records below due have to be copied now, even into a small object: they have waited for as long as
// their lag, or keep a segment on disk. That includes the active segment of a quiet partition, as in Kafka.
func LocalStart(s *Settings, t *Tiers, now model.Timestamp) (start, due model.Offset) {
	start, due = t.Remote.LocalStart, t.Start
	if t.LocalStart > t.Start { // a leader that has started over after the remote log has nothing below that
		start = max(start, min(t.LocalStart, t.Remote.End))
	}
	if !s.Copy || s.Compact || t.Remote.Compacted {
		return start, due
	}
	if s.Local != s.Total { // otherwise records leave both tiers at once
		due = s.Local.cut(t.Segments, t.Start, t.Committed, now)
		if copied := s.Local.cut(t.Segments, t.Start, t.Remote.End, now); copied > t.Start {
			start = max(start, copied)
		}
	}
	if s.Delayed {
		due = s.Lag.cut(t.Segments, due, t.Committed, now)
	}
	return start, due
}
