package tier

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// FindTimestamp returns the first record in [start, end) whose timestamp is at least ts, or nil.
func (b *Bucket) FindTimestamp(
	ctx context.Context, log *model.RemoteLog, ts model.Timestamp, start, end model.Offset,
) (*segment.TimestampOffset, error) {
	var found *segment.TimestampOffset
	err := b.search(ctx, log, search{
		start: start, end: end,
		promising: func(s span) bool { return found == nil && s.maxTimestamp >= ts },
		order:     func(a, b span) int { return cmp.Compare(a.start, b.start) },
		examine: func(r *segment.Reader, from, _ model.Offset) (err error) {
			if found == nil {
				found, err = r.FindTimestamp(ts, from)
			}
			return err
		},
	})
	if err != nil || found == nil || found.Offset >= end {
		return nil, err
	}
	return found, nil
}

// MaxTimestamp returns the first record with the greatest timestamp in [start, end), or nil. As in a local log, records
// dated before 1970 are ignored.
func (b *Bucket) MaxTimestamp(
	ctx context.Context, log *model.RemoteLog, start, end model.Offset,
) (*segment.TimestampOffset, error) {
	var best *segment.TimestampOffset
	beats := func(ts model.Timestamp, offset model.Offset) bool {
		if best == nil {
			return ts >= model.NoTimestamp
		}
		winsTie := ts == best.Timestamp && offset < best.Offset
		return ts > best.Timestamp || winsTie
	}
	err := b.search(ctx, log, search{
		start: start, end: end,
		promising: func(s span) bool { return beats(s.maxTimestamp, s.start) },
		order: func(a, b span) int {
			return cmp.Or(cmp.Compare(b.maxTimestamp, a.maxTimestamp), cmp.Compare(a.start, b.start))
		},
		examine: func(r *segment.Reader, from, to model.Offset) error {
			found, err := r.MaxTimestamp(from, to)
			if found != nil && beats(found.Timestamp, found.Offset) {
				best = found
			}
			return err
		},
	})
	if err != nil {
		return nil, err
	}
	return best, nil
}

// search is a best-first search in the pages, objects and blocks that overlap [start, end).
type search struct {
	start, end model.Offset
	promising  func(span) bool     // whether a span may have a better result than was found so far
	order      func(a, b span) int // which of two spans to look at first
	examine    func(block *segment.Reader, from, to model.Offset) error
}

// candidate is a page, data object or block that a search has yet to visit. entry is nil for a block.
type candidate struct {
	span
	entry *entry
}

// search visits the promising candidates in s.order. It expands a page into its objects and an object into its blocks,
// and downloads only the pages and blocks that it visits.
func (b *Bucket) search(ctx context.Context, log *model.RemoteLog, s search) error {
	s.start = max(s.start, log.Start)
	s.end = min(s.end, log.End)
	if log.Manifest == "" || s.start >= s.end || !s.promising(span{log.Start, log.End, log.MaxTimestamp}) {
		return nil
	}
	var open []candidate
	at := s.start
	m, err := b.root(ctx, log)
	for err == nil {
		if m != nil {
			for i := range m.entries {
				open = append(open, candidate{m.entries[i].span, &m.entries[i]})
			}
			m = nil
		}
		open = slices.DeleteFunc(open, func(c candidate) bool {
			return c.end <= s.start || c.start >= s.end || !s.promising(c.span)
		})
		if len(open) == 0 {
			break
		}
		next := slices.MinFunc(open, func(a, b candidate) int { return s.order(a.span, b.span) })
		open = slices.DeleteFunc(open, func(c candidate) bool { return c == next })
		at = max(s.start, next.start)
		switch {
		case next.entry == nil:
			err = b.examine(ctx, log, &s, next.span)
		case next.entry.isPage():
			m, err = b.page(ctx, *next.entry)
		default:
			for _, k := range next.entry.blocks {
				open = append(open, candidate{span: k.span})
			}
		}
	}
	b.noteDamage(log, at, err)
	return err
}

// examine calls s.examine for the offsets of one block. Blocks that were cached before the object was trimmed have
// other boundaries, so the offsets may be spread over several cached blocks.
func (b *Bucket) examine(ctx context.Context, log *model.RemoteLog, s *search, offsets span) error {
	for from, to := max(offsets.start, s.start), min(offsets.end, s.end); from < to; {
		it, err := b.blocksAt(ctx, log, from, forLookup)
		if err != nil {
			return err
		}
		k := &it.blocks[slices.IndexFunc(it.blocks, func(k block) bool { return k.end > from })]
		block := segment.Log{Name: log.Manifest, File: bytes.NewReader(k.batches), Size: int64(len(k.batches)), LargeSearch: &b.largeSearch}
		err = s.examine(&segment.Reader{Log: block}, from, to)
		from = k.end
		b.cache.unpin(it)
		if err != nil {
			return err
		}
	}
	return nil
}
