package records

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/platform/retry"
)

// A live tail polls in rounds: it asks where the logs end, and reads what is new. So it knows of a flood before it
// fetches any of it, and leaves no waiting Fetch that every append would wake.
const (
	roundPause = 250 * time.Millisecond
	// partitionPause is added to the pause for each partition, because listing thousands of end offsets is expensive.
	partitionPause = 200 * time.Microsecond
	roundRows      = 100
	roundTimeMax   = 2 * time.Second
	// A round ends after so many bytes. A filter gets more, since it has to see every record.
	roundBytes         = 2 << 20
	filteredRoundBytes = 8 << 20
	// At least shareMin offsets of a partition are read, or none, because the last one alone may be a transaction marker.
	shareMin = 4
	// behindMax is how long a tail tries to catch up before it jumps to the end.
	behindMax = 2 * time.Second
)

// tailUpdate is one line of a tail's response. The counts cover only its round.
type tailUpdate struct {
	Records []row `json:"records"` // newest first
	Skipped int64 `json:"skipped"` // offsets that were not read
	Dropped int64 `json:"dropped"` // hits that were not sent
	Gaps    gaps  `json:"gaps"`
}

// tailer is the state of a tail between rounds.
type tailer struct {
	wanted      filter
	filtered    bool
	decoder     *decoder
	topic       kadm.TopicDetail // at the start
	next        map[int32]int64
	behindSince time.Time // zero while it keeps up
}

func (s *service) tail(ctx context.Context, c endpoint.Call, send func(any) error) error {
	wanted, err := parseFilter(c.Query)
	if err != nil {
		return err
	}
	free := s.tails.Take(ctx, c.User(), tailWaitMax)
	if free == nil {
		return endpoint.Errorf(http.StatusTooManyRequests,
			"A node runs %d live tails at once, and %d of one user. Stop one, or use another node's console.", tailsMax, tailsPerUserMax)
	}
	defer free()
	from, err := s.openDecoding(ctx, c)
	if err != nil {
		return err
	}
	t := tailer{wanted: wanted, decoder: from.decoder, filtered: filtered(c.Query), topic: from.topic, next: map[int32]int64{}}
	for {
		line, err := t.round(ctx, from)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := send(line); err != nil {
			return err
		}
		if from, err = s.reopen(ctx, c, roundPause+time.Duration(len(from.topic.Partitions))*partitionPause); err != nil {
			return err
		}
	}
}

// reopen opens the source after a pause, and retries while the failure may be temporary.
func (s *service) reopen(ctx context.Context, c endpoint.Call, pause time.Duration) (*source, error) {
	for began := time.Now(); ; {
		if retry.Sleep(ctx, pause) != nil {
			return nil, ctx.Err()
		}
		from, err := s.open(ctx, c)
		if err == nil || endpoint.Status(err) != http.StatusServiceUnavailable || time.Since(began) > retryTimeout {
			return from, err
		}
	}
}

// round reads the new records, and skips ahead if there are too many.
func (t *tailer) round(ctx context.Context, s *source) (tailUpdate, error) {
	if s.topic.ID != t.topic.ID {
		return tailUpdate{}, endpoint.Conflict("The topic was deleted and created again.")
	}
	line, ranges := tailUpdate{Records: []row{}}, t.unread(s)
	s.FetchedMax, s.decoder = filteredRoundBytes, t.decoder
	if !t.filtered {
		s.PartitionBytes, s.FetchedMax = smallFetchBytes, roundBytes
	}
	if !t.filtered || !t.behindSince.IsZero() && time.Since(t.behindSince) > behindMax {
		line.Skipped, t.behindSince = keepNewest(ranges, roundRows), time.Time{}
	}
	for _, r := range ranges {
		t.next[r.Partition] = r.From
	}
	reading, cancel := context.WithTimeout(ctx, roundTimeMax)
	defer cancel()
	err := s.read(reading, ranges, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			if s.matches(&t.wanted, r) {
				line.add(s, r)
			}
			t.next[r.Partition] = r.Offset + 1
			return reading.Err()
		},
		Step: func(passed scan.Step) error {
			t.next[passed.Partition] = passed.To
			return nil
		},
	})
	switch {
	case err == nil:
		t.behindSince = time.Time{}
	case errors.Is(err, scan.ErrFetchedMax) || reading.Err() != nil:
		t.behindSince = cmp.Or(t.behindSince, time.Now())
	case !errors.Is(err, kerr.OffsetOutOfRange): // the next round finds the log's new end
		return line, err
	}
	slices.Reverse(line.Records)
	line.Gaps = s.gaps()
	return line, nil
}

// add keeps the newest rows. They are oldest first until the round ends.
func (n *tailUpdate) add(s *source, r *kgo.Record) {
	at, _ := slices.BinarySearchFunc(n.Records, r.Timestamp.UnixMilli(), func(kept row, timestamp int64) int {
		return cmp.Or(cmp.Compare(kept.Timestamp, timestamp), -1) // after the rows with the same timestamp
	})
	if len(n.Records) == roundRows {
		n.Dropped++
		if at == 0 {
			return
		}
		n.Records, at = n.Records[1:], at-1
	}
	n.Records = slices.Insert(n.Records, at, s.rowOf(r))
}

// unread returns the new offsets, shuffled so that it is not always the same partition that is left out. A partition
// starts at the first end offset that the tail sees, or at 0 if it was created later than the tail.
func (t *tailer) unread(s *source) (ranges []scan.Range) {
	for _, l := range s.available() {
		next, seen := t.next[l.partition]
		if _, old := t.topic.Partitions[l.partition]; old && !seen {
			next = l.end
		}
		ranges = append(ranges, s.rangeOf(l.partition, next, l.end))
	}
	rand.Shuffle(len(ranges), func(i, j int) { ranges[i], ranges[j] = ranges[j], ranges[i] })
	return ranges
}

// keepNewest trims the ranges to their newest offsets, at most the given number in all, and returns how many it dropped.
// Quiet partitions are served first, and the others share the rest.
func keepNewest(ranges []scan.Range, offsets int64) (skipped int64) {
	slices.SortStableFunc(ranges, func(a, b scan.Range) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
	for i, r := range ranges {
		kept := min(r.To-r.From, offsets, max(shareMin, offsets/int64(len(ranges)-i)))
		ranges[i].From, offsets, skipped = r.To-kept, offsets-kept, skipped+r.To-r.From-kept
	}
	return skipped
}
