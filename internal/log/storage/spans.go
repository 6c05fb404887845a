package storage

import (
	"cmp"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Span summarizes a segment.
type Span struct {
	End   model.Offset // exclusive
	Bytes int64
	// Newest is its greatest timestamp or, if it has none, its file's modification time.
	Newest model.Timestamp
	// Written is its file's modification time if Newest, or the previous segment's Written, is in the future, and else 0.
	Written model.Timestamp
}

// Spans summarizes the segments, oldest first.
func (l *Log) Spans() ([]Span, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err, list := l.checkUsable(), l.listSegments()
	l.write.Unlock()
	if err != nil {
		return nil, err
	}
	spans := make([]Span, len(list.segments))
	now := model.TimestampOf(time.Now())
	for i, s := range list.segments {
		spans[i] = Span{End: list.endOf(i), Bytes: s.size.Load()}
		if spans[i].Newest, err = l.newestWrite(&list, i); err != nil {
			return nil, fmt.Errorf("look at %s: %w", l.tp, err)
		}
		if spans[i].Newest > now || i > 0 && spans[i-1].Written > now {
			if info, err := l.fs.Stat(s.logPath); err == nil { // otherwise the segment ages by its timestamps
				spans[i].Written = model.TimestampOf(info.ModTime)
			}
		}
	}
	return spans, nil
}

// BytesBetween returns the size of the batches from the one that has from up to the one that has to, without that, or up
// to the log's end. Asking for the same offsets again reads no file.
func (l *Log) BytesBetween(from, to model.Offset) (int64, error) {
	return readConsistently(l, func(v view) (int64, error) {
		all, err := l.bytesFrom(&v, from)
		later, laterErr := l.bytesFrom(&v, max(from, to))
		if err := cmp.Or(err, laterErr); err != nil {
			return 0, fmt.Errorf("measure %s from %d to %d: %w", l.tp, from, to, err)
		}
		return all - later, nil
	})
}

func (l *Log) bytesFrom(v *view, offset model.Offset) (int64, error) {
	if offset >= v.end {
		return 0, nil
	}
	i := segmentFor(v.segments, offset)
	f, err := v.open(l.disk, i)
	if err != nil {
		return 0, err
	}
	defer f.release()
	position, err := l.locate(v, f, offset)
	if err != nil {
		return 0, err
	}
	l.cursors.put(cursor{v.generation, offset, f.s.base, position})
	bytes := v.activeSize - position
	for _, s := range v.segments[i : len(v.segments)-1] {
		bytes += s.size.Load()
	}
	return bytes, nil
}

// SegmentBase returns where the segment that has an offset begins. All segments below that are sealed.
func (l *Log) SegmentBase(offset model.Offset) model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segments[segmentFor(l.segments, offset)].base
}

// Seal rolls the active segment, unless it is empty, so that its records can be removed without later ones.
func (l *Log) Seal() error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.activeEnd.roll(l.end)
}

// Epochs returns where the leader epochs of the log begin.
func (l *Log) Epochs() []model.EpochStart {
	l.mu.RLock()
	defer l.mu.RUnlock()
	all := make([]model.EpochStart, len(l.epochs))
	for i, e := range l.epochs {
		all[i] = model.EpochStart{Epoch: e.epoch, Start: e.start}
	}
	return all
}
