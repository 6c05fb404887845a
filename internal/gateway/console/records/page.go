package records

import (
	"context"
	"math"
	"time"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

const (
	pageRows = 50
	// pageTimeMax ends a page early if it has to skip very many aborted records. Its cursor resumes from there.
	pageTimeMax = 5 * time.Second
)

type page struct {
	Records []row   `json:"records"`
	Next    *string `json:"next"` // null: there is no more
	Gaps    gaps    `json:"gaps"`
}

// readPage reads from the newest record backwards, or forwards from the oldest, an offset or a time.
func readPage(ctx context.Context, s *source) (page, error) {
	c, err := s.cursor()
	if err != nil {
		return page{}, err
	}
	at, err := number(s.query, "at")
	if err != nil {
		return page{}, err
	}
	m := merge{source: s}
	switch from := s.query.Get("from"); from {
	case "", "newest":
		m.backwards, m.lanes = true, s.lanesBackwards(ctx, &c)
	case "oldest", "offset", "time":
		m.lanes = s.lanesForwards(ctx, c, from, max(at, 0))
	default:
		return page{}, endpoint.Invalid(`"from" must be newest, oldest, offset or time.`)
	}
	if s.searchErr != nil && s.query.Get("from") != "offset" { // there the lookup gives only hints
		return page{}, s.searchErr
	}
	s.PartitionBytes = smallFetchBytes
	rows, err := m.take(ctx, time.Now().Add(pageTimeMax))
	if err != nil {
		return page{}, err
	}
	p, more := page{Records: rows, Gaps: s.gaps()}, false
	for _, l := range m.lanes {
		more = more || !l.done()
		if l.moved {
			c.offsets[l.unread.Partition] = l.position(m.backwards)
		}
	}
	if more {
		p.Next = s.encode(c)
	}
	return p, nil
}

// lanesBackwards returns lanes that end at the cursor. A partition that the cursor does not list ends before its first
// record later than the mark, which arrived after the first page. The first page sets the mark.
func (s *source) lanesBackwards(ctx context.Context, c *cursor) (lanes []*lane) {
	first, newest := c.mark < 0, s.list(ctx, maxTimestamp, s.Uncommitted)
	if missing := s.gaps().Unavailable; first && len(missing) <= stagePartitions {
		for _, p := range missing { // the mark does not cover them, so they start at their ends when they are back
			c.offsets[p] = math.MaxInt64
		}
	}
	var later map[int32]listed
	if !first && c.mark < math.MaxInt64 {
		later = s.list(ctx, c.mark+1, s.Uncommitted)
	}
	for _, l := range s.available() {
		to, ok := c.offsets[l.partition]
		if !ok {
			to = l.offsetOf(later)
		}
		hint := newest[l.partition].Timestamp
		if first {
			c.mark = max(c.mark, hint)
		}
		lanes = append(lanes, &lane{unread: s.rangeOf(l.partition, l.start, min(to, l.end)), hint: hint})
	}
	return lanes
}

// lanesForwards returns lanes that begin at the cursor, or else at the oldest record, or at the offset or timestamp at.
func (s *source) lanesForwards(ctx context.Context, c cursor, from string, at int64) (lanes []*lane) {
	var since int64
	if from == "time" {
		since = at
	}
	oldest := s.list(ctx, since, s.Uncommitted)
	for _, l := range s.available() {
		start, ok := c.offsets[l.partition]
		switch {
		case ok:
		case from == "time":
			start = l.offsetOf(oldest)
		case from == "offset":
			start = at
		}
		lanes = append(lanes, &lane{unread: s.rangeOf(l.partition, max(start, l.start), l.end), hint: oldest[l.partition].Timestamp})
	}
	return lanes
}
