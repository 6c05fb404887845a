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
	"github.com/chronik/chronik/internal/console/endpoint"
)

// A tail works in rounds: it asks where the logs end, and reads what is new. So it knows of a flood
// before it fetches any of it, and no waiting Fetch is woken by each append.
const (
	roundPause = 250 * time.Millisecond
	// partitionPause is added for each partition, since asking for thousands of ends has its price.
	partitionPause = 200 * time.Microsecond
	roundRows      = 100
	roundTimeMax   = 2 * time.Second
	// A round ends after so many bytes. A filter gets more, since it has to see every record.
	roundBytes         = 2 << 20
	filteredRoundBytes = 8 << 20
	// shareMin offsets of a partition are read, or none: its last alone may be a marker.
	shareMin = 4
	// behindMax is how long a tail tries to catch up before it jumps to the end.
	behindMax = 2 * time.Second
)

// news is a line of a tail. Counts are those of its round.
type news struct {
	Records []row `json:"records"` // newest first
	Skipped int64 `json:"skipped"` // offsets that were not read
	Dropped int64 `json:"dropped"` // hits that were not sent
	Gaps    gaps  `json:"gaps"`
}

// tailing is what lasts from round to round.
type tailing struct {
	wanted      filter
	filtered    bool
	topic       kadm.TopicDetail // at the start
	next        map[int32]int64
	behindSince time.Time // zero: it keeps up
}

func (s *service) tail(ctx context.Context, c endpoint.Call, send func(any) error) error {
	wanted, err := conditions(c.Query)
	if err != nil {
		return err
	}
	from, err := s.open(ctx, c)
	if err != nil {
		return err
	}
	t := tailing{wanted: wanted, filtered: filtered(c.Query), topic: from.topic, next: map[int32]int64{}}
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

// reopen opens the source after a pause, and tries again while the failure may pass.
func (s *service) reopen(ctx context.Context, c endpoint.Call, pause time.Duration) (*source, error) {
	for began := time.Now(); ; {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		from, err := s.open(ctx, c)
		if err == nil || endpoint.Status(err) != http.StatusServiceUnavailable || time.Since(began) > patience {
			return from, err
		}
	}
}

func (t *tailing) round(ctx context.Context, s *source) (news, error) {
	if s.topic.ID != t.topic.ID {
		return news{}, endpoint.Conflict("The topic was deleted and created again.")
	}
	line, ranges := news{Records: []row{}}, t.unread(s)
	s.FetchedMax = filteredRoundBytes
	if !t.filtered {
		s.PartitionBytes, s.FetchedMax = sipBytes, roundBytes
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
				line.add(r)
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
func (n *news) add(r *kgo.Record) {
	at, _ := slices.BinarySearchFunc(n.Records, r.Timestamp.UnixMilli(), func(kept row, timestamp int64) int {
		return cmp.Or(cmp.Compare(kept.Timestamp, timestamp), -1) // behind its equals
	})
	if len(n.Records) == roundRows {
		if n.Dropped++; at == 0 {
			return
		}
		n.Records, at = n.Records[1:], at-1
	}
	n.Records = slices.Insert(n.Records, at, rowOf(r))
}

// unread are the new offsets, shuffled so that no partition is always the one left out. A partition
// begins at the first end that is seen of it, or at 0 if it is younger than the tail.
func (t *tailing) unread(s *source) (ranges []scan.Range) {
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

// keepNewest cuts ranges down to so many offsets together, and returns how many it has cut. Quiet
// partitions are served first, and the others share the rest.
func keepNewest(ranges []scan.Range, offsets int64) (skipped int64) {
	slices.SortStableFunc(ranges, func(a, b scan.Range) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
	for i, r := range ranges {
		kept := min(r.To-r.From, offsets, max(shareMin, offsets/int64(len(ranges)-i)))
		ranges[i].From, offsets, skipped = r.To-kept, offsets-kept, skipped+r.To-r.From-kept
	}
	return skipped
}
