package reverse

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

const (
	// retryTimeout is how long a partition may have no leader.
	retryTimeout = 30 * time.Second
	// windowsMax bounds the offsets of all partitions whose batches are in memory for a comparison.
	windowsMax = 1 << 20
)

// header is what identifies a batch.
type header struct {
	base, next int64
	producer   record.Producer
	epoch      model.LeaderEpoch
	crc        uint32
	rewritten  bool // by compaction, which changes the CRC
}

func headerOf(b record.Batch) header {
	return header{
		base: int64(b.BaseOffset()), next: int64(b.NextOffset()), epoch: b.LeaderEpoch(), crc: b.CRC(),
		producer:  record.Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence()},
		rewritten: b.Count() <= b.LastOffsetDelta() || b.Attributes().DeleteHorizon(),
	}
}

// search looks for the offset below which a partition's logs are equal. That is the end at the promotion, unless the old
// side has truncated since, or the failover has written markers. It compares batches backwards, in growing windows.
type search struct {
	topic     string
	partition int32
	copied    model.MirroredLog // End and Epochs
	// oldStart and oldEnd are the bounds of the old side's log, and floor is the lowest offset that both have.
	oldStart, oldEnd, floor int64
	top                     int64 // where the next window ends
	common                  int64
	differs, found          bool
	ours, theirs            []header
}

// compare looks at the batches of a window that begins at from.
func (s *search) compare(from int64) {
	equalTo, ours := int64(-1), s.ours
	for _, old := range s.theirs {
		for len(ours) > 0 && ours[0].next <= old.base {
			ours = ours[1:]
		}
		epoch, overlap := s.copied.SourceEpochAt(model.Offset(old.base)), len(ours) > 0 && ours[0].base < old.next
		switch {
		case old.epoch == model.NoLeaderEpoch: // an old format, which each side converts by itself
			equalTo = min(old.next, s.common)
		case old.next > int64(s.copied.End), epoch != model.NoLeaderEpoch && epoch != old.epoch, overlap && !same(ours[0], old):
			s.differs, s.common = true, min(s.common, max(old.base, s.oldStart))
			if overlap {
				s.common = min(s.common, max(ours[0].base, s.oldStart))
			}
		case overlap || epoch != model.NoLeaderEpoch:
			equalTo = old.next
		}
		if s.differs && old.next > s.common {
			break
		}
	}
	if equalTo >= 0 && s.differs {
		s.common = min(s.common, equalTo)
	}
	s.found, s.top, s.ours, s.theirs = equalTo >= 0 || from == s.floor, from, nil, nil
}

func same(a, b header) bool {
	return a.base == b.base && a.next == b.next && a.producer == b.producer && (a.crc == b.crc || a.rewritten || b.rewritten)
}

// commonPoints searches all partitions that the old side has of some of the mirror's topics.
func (r *Reversal) commonPoints(ctx context.Context, topics []*mirrorjob.TopicStatus) (map[string][]*search, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	var bounds [3]kadm.ListedOffsets
	for i, list := range []copyback.Lister{r.promoted.ListStartOffsets, r.old.ListStartOffsets, r.old.ListEndOffsets} {
		var err error
		if bounds[i], err = copyback.ListOffsets(ctx, list, names...); err != nil {
			return nil, err
		}
	}
	searches := map[string][]*search{}
	var open []*search
	for _, t := range topics {
		for i, p := range t.Partitions {
			s := &search{topic: t.Name, partition: int32(i), copied: model.MirroredLog{End: max(p.End, 0), Epochs: p.Epochs}}
			s.oldStart, s.oldEnd = bounds[1][t.Name][s.partition].Offset, bounds[2][t.Name][s.partition].Offset
			s.floor, s.common = max(bounds[0][t.Name][s.partition].Offset, s.oldStart), min(int64(s.copied.End), s.oldEnd)
			s.top, searches[t.Name] = s.common, append(searches[t.Name], s)
			if s.top > s.floor {
				open = append(open, s)
			}
		}
	}
	total := int64(len(open))
	for window := int64(1); len(open) > 0; window = max(min(window*4, windowsMax/int64(len(open)+1)), 1) {
		r.o.Progress("Partitions compared", total-int64(len(open)), total)
		var err error
		if open, err = r.compare(ctx, open, window); err != nil {
			return nil, fmt.Errorf("compare the logs: %w", err)
		}
	}
	return searches, nil
}

// compare advances searches by one window, and returns those that are not over.
func (r *Reversal) compare(ctx context.Context, searches []*search, window int64) (open []*search, _ error) {
	ranges, byPartition := make([]scan.Range, len(searches)), map[scan.Range]*search{}
	for i, s := range searches {
		ranges[i] = scan.Range{Topic: s.topic, Partition: s.partition, From: max(s.top-window, s.floor), To: s.top}
		byPartition[scan.Range{Topic: s.topic, Partition: s.partition}] = s
	}
	for _, c := range []*client.Cluster{r.promoted, r.old} {
		reader := scan.Reader{Cluster: c, Uncommitted: true, RetryTimeout: retryTimeout}
		err := reader.Read(ctx, ranges, scan.Visitor{Batch: func(at scan.Range, b record.Batch) error {
			switch s := byPartition[scan.Range{Topic: at.Topic, Partition: at.Partition}]; {
			case int64(b.BaseOffset()) >= s.top:
			case c == r.old:
				s.theirs = append(s.theirs, headerOf(b))
			default:
				s.ours = append(s.ours, headerOf(b))
			}
			return nil
		}})
		if err != nil {
			return nil, err
		}
	}
	for i, s := range searches {
		s.compare(ranges[i].From)
		if !s.found {
			open = append(open, s)
		}
	}
	return open, nil
}
