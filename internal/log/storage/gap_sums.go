package storage

import (
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// gapSum is the sum of the base offsets of the batches in the bytes [From, To) of a segment.
//
// No CRC covers a base offset, and the order of batches shows damage only where offsets have no gaps. If compaction has left batches at
// 10, 20 and 30, a flipped bit can move the second to 21 or 16. So the manifest has a sum for each batch next to a gap, and a read
// compares it first. Segments from Kafka or release 0.4 get theirs from the background check.
type gapSum struct {
	From, To int64
	Sum      model.Offset
}

// gapSumBytes is the length at which a gapSum ends. A read scans at most that much on either side of its batches, and the manifest
// grows by 96 KiB for each GiB with gaps.
const gapSumBytes = 256 << 10

// add adds the batch at To.
func (s *gapSum) add(header record.Batch) {
	s.To, s.Sum = s.To+int64(batchSize(header)), s.Sum+header.BaseOffset()
}

// gapSums has the sums of one segment. It has one writer at a time, which takes mu only to change the list.
type gapSums struct {
	mu   sync.RWMutex
	list []gapSum // ascending, without overlaps

	previous    gapSum // of the batch that was added last
	previousEnd model.Offset
}

// add adds a batch of the segment at base. Recovery may add batches again that are covered already.
func (g *gapSums) add(base model.Offset, header record.Batch, position int64) {
	if position == 0 {
		g.previous, g.previousEnd = gapSum{}, base
	}
	followsGap := position == g.previous.To && g.coverGapBefore(header.BaseOffset())
	g.previous, g.previousEnd = gapSum{From: position, To: position}, header.NextOffset()
	g.previous.add(header)
	if followsGap || g.continuesAt(position) {
		g.coverPrevious()
	}
}

// coverGapBefore covers the previous batch if there is a gap between it and the next batch or segment, and reports whether there is one.
func (g *gapSums) coverGapBefore(next model.Offset) bool {
	isGap := next > g.previousEnd
	if isGap && g.previous.To > 0 {
		g.coverPrevious()
	}
	return isGap
}

// continuesAt reports whether the last sum ends at a position, and has room.
func (g *gapSums) continuesAt(position int64) bool {
	n := len(g.list)
	return n > 0 && g.list[n-1].To == position && position-g.list[n-1].From < gapSumBytes
}

func (g *gapSums) coverPrevious() {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch n := len(g.list); {
	case g.continuesAt(g.previous.From):
		g.list[n-1].To = g.previous.To
		g.list[n-1].Sum += g.previous.Sum
	case n == 0 || g.list[n-1].To <= g.previous.From:
		g.list = append(g.list, g.previous)
	}
}

// overlapping returns a copy of the sums that cover any of the bytes [from, to).
func (g *gapSums) overlapping(from, to int64) []gapSum {
	g.mu.RLock()
	defer g.mu.RUnlock()
	list := g.list[sort.Search(len(g.list), func(i int) bool { return g.list[i].To > from }):]
	return slices.Clone(list[:sort.Search(len(list), func(i int) bool { return list[i].From >= to })])
}

func (g *gapSums) all() []gapSum { return g.overlapping(0, math.MaxInt64) }

func (g *gapSums) set(list []gapSum) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.list, g.previous = slices.Clone(list), gapSum{}
}

// truncate drops what is beyond the end of a truncated file. The sum that was cut is computed again.
func (g *gapSums) truncate(log segment.Log) (err error) {
	list := g.overlapping(0, log.Size)
	if n := len(list); n > 0 && list[n-1].To > log.Size {
		last := &list[n-1]
		last.To, last.Sum = last.From, 0
		err = log.Headers(last.From, func(header record.Batch, _ segment.Span) bool {
			last.add(header)
			return true
		})
	}
	g.set(list)
	return err
}
