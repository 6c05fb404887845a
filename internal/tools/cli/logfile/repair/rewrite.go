package repair

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"time"

	txnstate "github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/cli/logfile/inspect"
)

const writeBufferBytes = 1 << 20

// rewriter writes the segments that change, in their order.
type rewriter struct {
	*repair
	plan    *plan
	scanner inspect.Scanner
	out     *bufio.Writer // keeps its first error for Flush

	holes []*hole // those that are not filled completely
	next  model.Offset
	// epoch and timestamp are those of the last batch. What fills a hole takes them over, and so expires with its neighbours.
	epoch     model.LeaderEpoch
	timestamp model.Timestamp
}

// rewrite writes the new segments into a directory, and syncs them, but not their names.
func (r *repair) rewrite(ctx context.Context, p *plan, dir string) error {
	w := &rewriter{
		repair: r, plan: p, scanner: inspect.Scanner{FS: patientFS{r.FS}}, out: bufio.NewWriterSize(nil, writeBufferBytes),
		holes: p.holes, timestamp: p.firstTimestamp,
	}
	if w.timestamp == model.NoTimestamp {
		w.timestamp = model.TimestampOf(time.Now())
	}
	changing := slices.DeleteFunc(slices.Clone(p.segments), func(s *segmentPlan) bool { return !s.changes })
	for _, s := range changing {
		r.bytesToRead += max(s.size, 0)
	}
	for _, s := range changing {
		if err := w.writeSegment(ctx, s, filepath.Join(dir, segmentName(s.base, ".log"))); err != nil {
			return err
		}
	}
	return nil
}

func (w *rewriter) writeSegment(ctx context.Context, s *segmentPlan, path string) (err error) {
	file, err := w.FS.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	w.out.Reset(io.NewOffsetWriter(file, 0))
	w.next, w.epoch = s.base, max(w.epoch, s.epoch)
	if s.size > 0 {
		if err := w.copyBatches(ctx, s); err != nil {
			return err
		}
	}
	w.fillBelow(s.limit)
	if err := w.out.Flush(); err != nil {
		return err
	}
	return file.Sync()
}

func (w *rewriter) copyBatches(ctx context.Context, s *segmentPlan) error {
	batches := 0
	for p, err := range w.scanner.Pieces(ctx, w.source(s)) {
		if err != nil {
			return err
		}
		w.countRead(p.Size)
		b := p.Batch
		if b == nil {
			continue
		}
		batches++
		if f, ok := s.fixes[p.Position]; ok && f.base == model.NoOffset {
			continue
		} else if ok {
			b = slices.Clone(b)
			b.SetBaseOffset(f.base)
			b.SetLeaderEpoch(f.epoch)
		}
		w.fillBelow(b.BaseOffset())
		w.epoch, w.timestamp = b.LeaderEpoch(), max(w.timestamp, b.MaxTimestamp())
		if w.isRemoved(b) {
			b = w.empty(b.BaseOffset(), b.NextOffset())
		}
		w.write(b)
	}
	if batches != s.batches {
		return fmt.Errorf("%s had %d valid batches, and now has %d: copy the node's directory to a sound disk first",
			w.source(s).Path, s.batches, batches)
	}
	return nil
}

func (w *rewriter) isRemoved(b record.Batch) bool {
	return b.Attributes().Transactional() && slices.ContainsFunc(w.plan.report.Aborted, func(d Doubt) bool {
		return d.Removed && d.Producer == b.ProducerID() && d.First <= b.BaseOffset() && b.BaseOffset() <= d.Last
	})
}

func (w *rewriter) write(b record.Batch) {
	_, _ = w.out.Write(b) // Flush returns the error
	w.next = b.NextOffset()
}

// fillBelow writes the markers and the empty batches of the holes below an offset.
func (w *rewriter) fillBelow(offset model.Offset) {
	for ; len(w.holes) > 0 && w.holes[0].from < offset; w.holes = w.holes[1:] {
		h := w.holes[0]
		for w.next = max(w.next, h.from); w.next < min(h.to, offset); {
			if i := w.next - h.from; i < model.Offset(len(h.markers)) {
				m := h.markers[i]
				m.BaseOffset, m.LeaderEpoch, m.Timestamp = w.next, w.epoch, w.timestamp
				w.write(record.ControlBatch(m))
			} else {
				w.write(w.filler(w.next, min(h.to, offset, w.next+math.MaxInt32)))
			}
		}
		if h.to > offset {
			return
		}
	}
}

// filler returns the batch for the lost offsets [from, to). It is empty, unless the transaction coordinator has to learn of the loss.
func (w *rewriter) filler(from, to model.Offset) record.Batch {
	if w.tp.Topic != txnstate.StateTopic {
		return w.empty(from, to)
	}
	gap := txnstate.GapRecord()
	builder := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: w.epoch})
	builder.Append(w.timestamp, gap.Key, gap.Value)
	builder.SetLastOffset(to - 1)
	return builder.Build()
}

// empty returns a batch without records for the offsets [from, to).
func (w *rewriter) empty(from, to model.Offset) record.Batch {
	builder := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: w.epoch})
	builder.SetLastOffset(to - 1)
	b := builder.Build()
	b.SetCreateTime(w.timestamp)
	return b
}
