package relay

import (
	"errors"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// scanBytes is how much of a log is read at a time. A small lag is counted exactly that way, and in a large
	// one transaction markers do not matter.
	scanBytes = 16 << 10
	// scansMax bounds the search for the first record among aborted ones.
	scansMax = 64
)

// scanner counts the records that a consumer would still receive. Markers, aborted transactions and the gaps of
// compaction have offsets too, but a consumer that has read everything may never commit past them.
type scanner struct {
	buffer []byte
	// remote has what earlier scans have found in the object store, so that a consumer that stays behind costs one download.
	remote *remoteScans

	progress
	end model.Offset // [next, end) is not scanned yet
	// unstable is set if the scan has found no record below the last stable offset, and the log goes on after that.
	unstable bool
	// pending is set if the scan has stopped at records that are being downloaded.
	pending bool
}

// progress is what a scan has found below next.
type progress struct {
	next  model.Offset
	count int64
	// first and since are the offset and the timestamp of the first record, if count is not 0.
	first model.Offset
	since model.Timestamp
	// spare is what is left of scanBytes after a read that the object store has ended early.
	spare int
}

// unread returns Bounds.Unread and Bounds.Since. from is within the log.
func (s *scanner) unread(
	read func(partition.Read) (partition.ReadResult, error), from scanStart, o partition.Offsets,
) (int64, model.Timestamp) {
	*s = scanner{buffer: s.buffer, remote: s.remote, next: from.offset, since: model.NoTimestamp, end: o.HighWatermark}
	if from.offset < o.LocalStart {
		s.remote.load(from, &s.progress)
	}
	for i := 0; i < scansMax && s.next < s.end && (s.count == 0 || s.spare > 0 && s.next < o.LastStable); i++ {
		remote, err := s.step(read, o)
		if err != nil {
			s.pending = errors.Is(err, partition.ErrRemotePending)
			break
		}
		if remote {
			s.remote.store(from, s.progress)
		}
	}
	return s.count + int64(max(s.end-s.next, 0)), s.since
}

// step scans the batches of one read, and reports whether that was from the object store.
func (s *scanner) step(read func(partition.Read) (partition.ReadResult, error), o partition.Offsets) (remote bool, err error) {
	r := partition.Read{
		From: s.next, MaxBytes: scanBytes, MinOneBatch: true, Single: true, Isolation: partition.ReadCommitted,
		Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch, Buffer: s.buffer,
	}
	s.unstable = s.next >= o.LastStable
	if s.unstable {
		r.Isolation = partition.ReadUncommitted
	}
	if s.count > 0 {
		r.MaxBytes, r.MinOneBatch = s.spare, false
	}
	got, err := read(r)
	if err != nil {
		return false, err
	}
	s.spare = 0
	switch {
	case len(got.Batches) > 0:
		if got.Remote {
			s.spare = r.MaxBytes - len(got.Batches)
		}
		s.buffer = got.Batches
		return got.Remote, s.addBatches(got.Batches, record.NewCommittedFilter(got.Aborted))
	case s.count == 0: // compaction has left nothing
		s.next = o.Bound(r.Isolation)
		return false, nil
	}
	return got.Remote, nil
}

func (s *scanner) addBatches(batches []byte, committed record.CommittedFilter) error {
	for len(batches) > 0 && s.next < s.end {
		b, rest, err := record.Split(batches)
		if err != nil {
			return err
		}
		switch {
		case !committed.Admits(b), b.Count() == 0:
		case s.count > 0:
			s.count += int64(b.Count())
		default:
			if err := s.addFirst(b); err != nil {
				return err
			}
		}
		s.next, batches = b.NextOffset(), rest
	}
	return nil
}

// addFirst counts the records of the first batch one by one, since the consumer may be in the middle of it.
func (s *scanner) addFirst(b record.Batch) error {
	records, err := b.Records(record.Limits{SkipHeaders: true})
	if err != nil {
		return err
	}
	defer records.Close()
	for left := int64(b.Count()); ; left-- {
		r, ok, err := records.Next()
		if err != nil || !ok {
			return err
		}
		if r.Offset >= s.next {
			s.count, s.first, s.since = left, r.Offset, r.Timestamp
			return nil
		}
	}
}
