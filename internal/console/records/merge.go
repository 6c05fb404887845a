package records

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
)

// stretchBytesMax is the cost of a window from which the next is no wider. Offsets that were compacted
// away cost nothing, but aborted records have to be fetched.
const stretchBytesMax = 16 << 20

// merge puts partitions into one list by time. Each keeps the order of its offsets, whatever its
// timestamps are, so one offset a partition says exactly what has been shown.
//
// A partition is read only when its hint says that it may be next. So a page of a topic with thousands
// of partitions reads about as many of them as it has rows.
type merge struct {
	*source
	backwards bool
	lanes     []*lane
	opened    int  // lanes that have been read
	costly    bool // the last read was above stretchBytesMax
}

// lane is what is left of a partition: first rows, then unread.
type lane struct {
	rows   []row // in the order of the list
	unread scan.Range
	hint   int64 // the next record is not expected ahead of this time
	window int64 // offsets of the last read; 0: there was none
	moved  bool  // the cursor has to name it
}

func (l *lane) done() bool { return len(l.rows) == 0 && l.unread.From == l.unread.To }

func (l *lane) time() int64 {
	if len(l.rows) > 0 {
		return l.rows[0].Timestamp
	}
	return l.hint
}

// position is the border between what was taken and what is left.
func (l *lane) position(backwards bool) int64 {
	switch {
	case backwards && len(l.rows) > 0:
		return l.rows[0].Offset + 1
	case backwards:
		return l.unread.To
	case len(l.rows) > 0:
		return l.rows[0].Offset
	}
	return l.unread.From
}

func (m *merge) compare(a, b *lane) int {
	byTime := cmp.Compare(a.time(), b.time())
	if m.backwards {
		byTime = -byTime
	}
	return cmp.Or(byTime, cmp.Compare(a.unread.Partition, b.unread.Partition))
}

// take returns the rows of a page. It begins no read after until, and then takes what it has.
func (m *merge) take(ctx context.Context, until time.Time) ([]row, error) {
	rows, left := []row{}, slices.Clone(m.lanes)
	for len(rows) < pageRows {
		late := time.Now().After(until)
		if left = slices.DeleteFunc(left, func(l *lane) bool { return l.done() || late && len(l.rows) == 0 }); len(left) == 0 {
			break
		}
		next := slices.MinFunc(left, m.compare)
		if len(next.rows) > 0 {
			rows = append(rows, next.rows[0])
			next.hint, next.rows, next.moved = next.time(), next.rows[1:], true
			continue
		}
		width := pageRows - len(rows)
		if next.window == 0 { // where hints mislead, fewer and wider rounds are faster
			width = max(width, m.opened)
		}
		slices.SortFunc(left, m.compare)
		if err := m.fill(ctx, left[:min(width, len(left))]); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// fill reads the next window of those lanes that have no rows. Windows grow, since offsets may have no records.
func (m *merge) fill(ctx context.Context, lanes []*lane) error {
	var windows []scan.Range
	filling := map[int32]*lane{}
	for _, l := range lanes {
		switch {
		case len(l.rows) > 0:
			continue
		case l.window == 0:
			l.window = int64(2*pageRows/len(lanes) + 2)
			m.opened++
		case !m.costly:
			l.window *= 4
		}
		l.moved = l.moved || l.window > pageRows // the next page shall not pass a long gap again
		windows, filling[l.unread.Partition] = append(windows, l.cutWindow(m.backwards)), l
	}
	before := m.Fetched()
	err := m.read(ctx, windows, scan.Visitor{Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
		filling[r.Partition].keep(r, m.backwards)
		return nil
	}})
	m.costly = m.Fetched()-before > stretchBytesMax
	if m.backwards {
		for _, l := range filling {
			slices.Reverse(l.rows)
		}
	}
	return err
}

func (l *lane) cutWindow(backwards bool) scan.Range {
	w := l.unread
	if l.window = min(l.window, w.To-w.From); backwards {
		w.From = w.To - l.window
		l.unread.To = w.From
	} else {
		w.To = w.From + l.window
		l.unread.From = w.To
	}
	return w
}

// keep takes a record of a window. What a page has no room for becomes unread again.
func (l *lane) keep(r *kgo.Record, backwards bool) {
	switch {
	case len(l.rows) < pageRows:
		l.rows = append(l.rows, rowOf(r))
	case backwards:
		l.unread.To = l.rows[0].Offset + 1
		l.rows = append(l.rows[1:], rowOf(r))
	default:
		l.unread.From = min(l.unread.From, r.Offset)
	}
}
