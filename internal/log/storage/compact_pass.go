package storage

import (
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
)

// cleanPass is one pass of the cleaner.
type cleanPass struct {
	log         *Log
	now         model.Timestamp
	config      Config
	segments    []*logSegment      // that may be cleaned
	end         model.Offset       // where those segments end
	start       model.Offset       // of the log
	dirty       model.Offset       // everything below has been cleaned before
	truncations uint64             // of the log when the pass began
	aborted     []segment.TxnEntry // all that begin below end; their markers may be beyond it
	newest      *offsetMap
	lastOf      map[model.ProducerID]producers.LastBatches
	txns        *cleanTxns
	buf         []byte
	builder     *record.Builder
	done        Cleaned

	due    time.Time // see CleanOptions
	growth float64
	floor  pacing.Floor

	keepsTombstones bool         // no tombstone or marker is removed
	removedTo       model.Offset // the end of this group's last batch that has lost a tombstone or marker, or 0
}

// ErrCleanStopped ends a pass of the cleaner if the log was changed meanwhile. The next pass
// starts from the new state.
var ErrCleanStopped = errors.New("the log was truncated, closed, deleted or reconfigured meanwhile")

func (p *cleanPass) run() error {
	if err := p.buildOffsetMap(); err != nil {
		return err
	}
	p.restartTxns(p.segments[0].base)
	segments := p.segments
	for len(segments) > 0 && segments[0].base < p.newest.end {
		n := p.group(segments)
		if err := p.cleanGroup(segments[:n]); err != nil {
			return err
		}
		p.yield(recoveryPointCost)
		segments = segments[n:]
	}
	l := p.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	if p.wasTruncated() {
		return ErrCleanStopped
	}
	l.saved.incomplete = true
	l.mu.Lock()
	l.compactor.cleanedTo = min(p.newest.end, l.end)
	due := l.saved.queueAdvanceLocked() // which writes cleanedTo too
	l.mu.Unlock()
	if due {
		l.disk.advancing.add(l)
	}
	p.done.DirtyStart = p.newest.end
	return nil
}

// compactionCostFactor is what a new byte costs the cleaner at the default min.cleanable.dirty.ratio: it is read twice and written, and so,
// but for the first reading, is an old one.
const compactionCostFactor = 5

// yield pauses after a step of the pass. The caller holds no lock but running.
func (p *cleanPass) yield(cost int) {
	if l := p.log; time.Now().Before(p.due) {
		l.disk.scheduler.yield(nil, &l.compactor.running, &p.floor, cost, compactionCostFactor*p.growth)
	}
}

// wasTruncated reports whether the log was truncated, or has started over, since the pass began.
func (p *cleanPass) wasTruncated() bool {
	p.log.mu.RLock()
	defer p.log.mu.RUnlock()
	return p.truncations != p.log.truncations
}

// restartTxns resets the tracking of transactions, for reading from an offset on.
func (p *cleanPass) restartTxns(from model.Offset) {
	var list []segment.TxnEntry
	for _, a := range p.aborted {
		if a.Last >= from {
			list = append(list, a)
		}
	}
	p.txns = newCleanTxns(list)
}

// buildOffsetMap reads the dirty part and fills the offset map.
func (p *cleanPass) buildOffsetMap() error {
	first := segmentFor(p.segments, p.dirty)
	p.restartTxns(p.dirty) // markers below are skipped, so their transactions must not count as open
	p.newest.end = p.dirty
	for _, s := range p.segments[first:] {
		full := false
		err := p.batches(s, func(b record.Batch) (bool, error) {
			if b.NextOffset() <= p.dirty {
				return true, nil
			}
			err := p.noteBatch(b)
			full = errors.Is(err, errMapFull)
			if err != nil {
				return false, err
			}
			p.newest.end = b.NextOffset()
			return true, nil
		})
		if full {
			return nil
		}
		if err != nil {
			return err
		}
	}
	p.newest.end = p.end // trailing offsets may have been cleaned away
	return nil
}

// noteBatch adds the keys of a batch to the offset map. After errMapFull the next pass begins within this batch.
func (p *cleanPass) noteBatch(b record.Batch) error {
	if b.Attributes().Control() {
		p.txns.marker(b)
		return nil
	}
	if p.txns.data(b) { // what was aborted supersedes nothing
		return nil
	}
	return b.EachRecord(p.config.limits(), func(r record.Record) error {
		if r.Key == nil || r.Offset < max(p.start, p.dirty) {
			return nil
		}
		if !p.newest.put(r.Key, r.Offset) {
			p.newest.end = r.Offset
			return errMapFull
		}
		return nil
	})
}

// groupMax is how many segments are merged into one at a time. Appends wait while the files of
// all are renamed, which takes some ten microseconds each.
const groupMax = 100

// group returns how many of the segments fit into one.
func (p *cleanPass) group(segments []*logSegment) int {
	var size int64
	entries := 0
	for n, s := range segments {
		size += s.size.Load()
		entries += max(s.offsets.count(), s.times.count()) + 1
		end := segmentEnd(segments, n, p.end)
		if n == groupMax || n > 0 && (size > p.config.SegmentBytes || entries > p.config.IndexBytes/segment.TimeEntrySize-1 ||
			end-segments[0].base > segment.RelativeOffsetMax || s.base >= p.newest.end) {
			return n
		}
	}
	return len(segments)
}

// cleanWindow is how much of a segment is read at a time.
const cleanWindow = 1 << 20

// batches calls do for each batch of a segment until do returns false. It verifies CRCs and offsets first, since
// a cleaned segment shows no trace of the damage that its content was decided by.
func (p *cleanPass) batches(s *logSegment, do func(record.Batch) (more bool, err error)) error {
	f, err := p.log.disk.openSealed(s)
	if isNotExist(err) && !p.log.compactor.hasGroup([]*logSegment{s}) {
		return ErrCleanStopped
	}
	if err != nil {
		return asDamage(s, err)
	}
	defer f.release()
	if p.buf == nil {
		p.buf = make([]byte, cleanWindow)
	}
	order := segment.Order{Next: s.base, End: segmentEnd(p.segments, segmentFor(p.segments, s.base), p.end)}
	for position := int64(0); position < f.size; {
		batches, err := f.log().ReadVerified(p.buf, position)
		if err != nil {
			return asDamage(s, err)
		}
		if err := f.checkGaps(batches, position); err != nil {
			return err
		}
		p.buf = batches[:cap(batches)]
		p.yield(len(batches))
		for len(batches) > 0 {
			b := record.Batch(batches[:batchSize(batches)])
			if err := order.Check(f.log(), batches, segment.Span{Position: position, Size: int64(len(b))}); err != nil {
				return err
			}
			if more, err := do(slices.Clip(b)); err != nil || !more {
				return err
			}
			batches, position = batches[len(b):], position+int64(len(b))
		}
	}
	return nil
}
