package tierpolicy

import (
	"iter"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Limit is a maximum size and age of a log. A negative value means unlimited.
type Limit struct {
	Bytes int64
	Age   time.Duration
}

// Span summarizes a segment.
type Span struct {
	End   model.Offset // exclusive
	Bytes int64
	// Newest is the segment's greatest timestamp or, if its records have none, the time when it was written.
	Newest model.Timestamp
	// Written is when it was last written, or 0. It is needed only if Newest, or the previous Written, is in the future.
	Written model.Timestamp
}

// exceeded reports whether a segment or object is beyond the limit, given its greatest timestamp and the size of the
// log after it.
func (l Limit) exceeded(newest model.Timestamp, bytesAfter int64, now model.Timestamp) bool {
	if l.Bytes >= 0 && bytesAfter >= l.Bytes {
		return true
	}
	return l.Age >= 0 && newest < now-model.Timestamp(l.Age.Milliseconds()) // cannot overflow, whatever the timestamp
}

// expiredEnd returns the end offset of the oldest consecutive segments that are beyond the limit and end at or below
// to. The result is at least from.
//
// For example, three segments of 1 GiB end at 100, 200 and 300, and the limit is 1 GiB. The result is 200, or 100 if to
// is 150.
func (l Limit) expiredEnd(segments []Span, from, to model.Offset, now model.Timestamp) model.Offset {
	var after int64
	for _, s := range segments {
		after += s.Bytes
	}
	for _, s := range segments {
		after -= s.Bytes
		retained := s.End > from && !l.exceeded(s.Newest, after, now)
		if s.End > to || retained {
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
	// Segments lists the local segments, oldest first.
	Segments []Span
	// UncopiedBytes is the size of the local batches from Remote.End on.
	UncopiedBytes int64
}

// RetentionStart returns the log start offset after applying total retention (retention.ms and retention.bytes). The
// result is at least t.Start. Records that are in both tiers count once, and uncommitted uploads do not count.
//
// objects yields the remote log's objects, oldest first (see DatedObjects). It is used only if the oldest object has
// expired, or is from the future. It may be nil or end early, as when the store is down. The remaining objects then
// expire only all together, so the result is never too high.
func RetentionStart(limit Limit, t *Tiers, objects iter.Seq[model.RemoteObject], now model.Timestamp) model.Offset {
	remote := t.Remote
	start := t.Start
	if t.LocalStart <= t.Start && HasFuture(remote, now) { // the disk has all records, and knows their age
		return limit.expiredEnd(datedForDeletion(t.Segments, now), start, t.Committed, now)
	}
	// expire reports whether an object is deleted or beyond the limit, and if so raises start to the object's end.
	expire := func(o model.RemoteObject, remoteBytesAfter int64) bool {
		if o.End > start && !limit.exceeded(o.MaxTimestamp, remoteBytesAfter+t.UncopiedBytes, now) {
			return false
		}
		start = max(start, o.End)
		return true
	}
	// If the whole remote log has expired, continue with the local segments.
	if expire(model.RemoteObject{End: remote.End, MaxTimestamp: newestIn(remote, now)}, 0) {
		return limit.expiredEnd(datedForDeletion(t.Segments, now), start, t.Committed, now)
	}
	undated := limit.Age >= 0 && farAhead(remote.Oldest.MaxTimestamp, now)
	if after := remote.Bytes; (expire(remote.Oldest, after-remote.Oldest.Bytes) || undated) && objects != nil {
		for o := range objects {
			after -= o.Bytes
			if !expire(o, after) {
				break
			}
		}
	}
	// The size limit can be applied to local segments without the store. The age limit cannot: an object before an
	// expired segment may have newer timestamps.
	return Limit{Bytes: limit.Bytes, Age: -1}.expiredEnd(t.Segments, start, t.Committed, now)
}

// LocalStart applies local retention (local.retention.ms and local.retention.bytes).
//
// start is the new local start, which is at least the current one. Retention moves it only to the end of a completely
// copied segment. due is the offset below which records must be copied now, even into a small object, because their
// copy lag has passed or they keep an expired segment on disk. As in Kafka, that includes the active segment of a quiet
// partition.
//
// For example, the segments that end at 100 and 200 have expired locally, and the remote log ends at 150. Then start is
// 100, and due is 200.
func LocalStart(s *Settings, t *Tiers, now model.Timestamp) (start, due model.Offset) {
	start = t.Remote.LocalStart
	due = t.Start
	if t.LocalStart > t.Start {
		// The disk may already start higher, if the leader has restarted its log at the remote log's end.
		start = max(start, min(t.LocalStart, t.Remote.End))
	}
	if !s.Copy || s.Compact || t.Remote.Compacted {
		return start, due
	}
	segments := datedForCopying(t.Segments, now)
	if s.Local != s.Total { // otherwise records leave both tiers at once
		due = s.Local.expiredEnd(segments, t.Start, t.Committed, now)
		if copied := s.Local.expiredEnd(segments, t.Start, t.Remote.End, now); copied > t.Start {
			start = max(start, copied)
		}
	}
	if s.Delayed {
		due = s.Lag.expiredEnd(segments, due, t.Committed, now)
	}
	return start, due
}
