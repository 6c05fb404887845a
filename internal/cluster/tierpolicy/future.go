package tierpolicy

import (
	"iter"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A segment or object ages by its greatest timestamp, so one record from the future would keep it and all that follow.
// It ages by the time when it was written instead. If that is unknown, or is in the future too because the node's clock
// was ahead, the time when a later one was written counts. Later records' timestamps never do: they may be older than
// their arrival.

// aheadMax is how far ahead a timestamp may be and still decide on deletion. It is the default of
// message.timestamp.after.max.ms.
const aheadMax = model.Timestamp(time.Hour / time.Millisecond)

func farAhead(t, now model.Timestamp) bool { return t > now+aheadMax }

func knownPast(t, now model.Timestamp) bool { return t > 0 && t <= now }

// datedForDeletion returns the segments with the times that total retention goes by.
func datedForDeletion(segments []Span, now model.Timestamp) []Span {
	dated, written := slices.Clone(segments), now
	for i, s := range slices.Backward(dated) {
		if knownPast(s.Written, now) {
			written = s.Written
		}
		if farAhead(s.Newest, now) {
			dated[i].Newest = written
		}
	}
	return dated
}

// datedForCopying returns the segments with the times that local retention and the copy lag go by. Neither deletes
// records, so a segment whose age is unknown counts as old.
func datedForCopying(segments []Span, now model.Timestamp) []Span {
	dated := slices.Clone(segments)
	for i, s := range dated {
		switch {
		case s.Newest > now && knownPast(s.Written, now):
			dated[i].Newest = s.Written
		case farAhead(s.Newest, now) && farAhead(s.Written, now):
			dated[i].Newest = 0
		}
	}
	return dated
}

// HasFuture reports whether a remote log has a record from the future. Its partition then needs RetentionStart even while
// the disk has all records.
func HasFuture(remote *model.RemoteLog, now model.Timestamp) bool {
	return farAhead(remote.MaxTimestamp, now)
}

// newestIn returns the time that total retention goes by for a remote log as a whole.
func newestIn(remote *model.RemoteLog, now model.Timestamp) model.Timestamp {
	if HasFuture(remote, now) && knownPast(remote.Written, now) {
		return remote.Written
	}
	return remote.MaxTimestamp
}

// DatedObjects prepares objects for RetentionStart. uploads yields each with the time of its upload, or 0. A run of objects
// that only a later upload can date is held in memory.
func DatedObjects(uploads iter.Seq2[model.RemoteObject, model.Timestamp], now model.Timestamp) iter.Seq[model.RemoteObject] {
	return func(yield func(model.RemoteObject) bool) {
		var run []model.RemoteObject
		flush := func(written model.Timestamp) bool {
			for _, o := range run {
				if farAhead(o.MaxTimestamp, now) {
					o.MaxTimestamp = written
				}
				if !yield(o) {
					return false
				}
			}
			run = run[:0]
			return true
		}
		for o, uploaded := range uploads {
			run = append(run, o)
			if dated := knownPast(uploaded, now) || !farAhead(run[0].MaxTimestamp, now); dated && !flush(uploaded) {
				return
			}
		}
		flush(now)
	}
}
