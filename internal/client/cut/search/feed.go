package search

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Continuity checks a log's batches for gaps, which mean that compaction or deletion has removed offsets.
type Continuity struct {
	Next model.Offset // the offset at which the next batch should begin
	Gap  bool         // an offset is missing, between batches or within one
}

// Add checks the next batch.
func (c *Continuity) Add(b record.Batch) {
	c.Gap = c.Gap || b.BaseOffset() > c.Next || b.Count() != b.LastOffsetDelta()+1
	c.Next = b.NextOffset()
}

// Reaches reports whether the batches so far cover every offset below end.
func (c *Continuity) Reaches(end model.Offset) bool { return !c.Gap && c.Next >= end }

// RangeOf returns the offsets [from, to) of a partition.
func RangeOf(name model.TopicPartition, from, to model.Offset) scan.Range {
	return scan.Range{Topic: name.Topic, Partition: int32(name.Partition), From: int64(from), To: int64(to)}
}

// feed reads the offsets [from, to) of each partition, and passes the batches and offset commits to the finder. It
// fails with ErrRemoved if an offset is missing, unless AllowsGap allows that.
func (s *Searcher) feed(ctx context.Context, finder *cut.Finder, from, to, commitEnds Offsets) error {
	var covered, commits []scan.Range
	seen := map[model.TopicPartition]*Continuity{}
	for name := range from {
		seen[name] = &Continuity{Next: from[name]}
		if name.Topic == OffsetsTopic {
			commits = append(commits, RangeOf(name, from[name], to[name]))
		} else {
			covered = append(covered, RangeOf(name, from[name], to[name]))
		}
	}
	add := func(in model.TopicPartition, e event) error {
		s.read[in].keep(e)
		return s.add(finder, in, e, commitEnds)
	}
	visitor := scan.Visitor{Batch: func(in scan.Range, b record.Batch) error {
		name := model.TopicPartition{Topic: in.Topic, Partition: model.Partition(in.Partition)}
		if s.Charge != nil {
			s.Charge(len(b))
		}
		check := Continuity{Next: seen[name].Next}
		check.Add(b)
		seen[name].Next = check.Next
		if check.Gap {
			if err := add(name, event{First: min(b.BaseOffset(), to[name]-1), gap: true}); err != nil || b.BaseOffset() >= to[name] {
				return err
			}
		}
		// Commits for topics that are not covered must not delay the cut, so addCommit adds only the batches that matter.
		a := b.Attributes()
		leftToAddCommit := name.Topic == OffsetsTopic && !a.Control()
		affectsCut := a.Transactional() || s.Physical
		if leftToAddCommit || !affectsCut {
			return nil
		}
		batch, ok, err := batchOf(b)
		if err != nil {
			return fmt.Errorf("read %s, offset %d: %w", name, b.BaseOffset(), err)
		} else if !ok {
			return nil
		}
		return add(name, event{Batch: batch})
	}, Step: func(step scan.Step) error {
		if step.Deleted {
			return Removed(model.TopicPartition{Topic: step.Topic, Partition: model.Partition(step.Partition)})
		}
		return nil
	}}
	err := s.Reader.Read(ctx, covered, visitor)
	if err == nil {
		visitor.Record = func(_ *kgo.FetchPartition, r *kgo.Record) error {
			e, err := commitOf(r)
			if err != nil || e.commit == nil {
				return err
			}
			return add(model.TopicPartition{Topic: r.Topic, Partition: model.Partition(r.Partition)}, e)
		}
		err = s.Reader.Read(ctx, commits, visitor)
		if s.recordOffsetsDenied(OffsetsTopic, err) {
			return TransientError{ErrOffsetsMove}
		}
	}
	if err != nil {
		return err
	}
	for name, c := range seen {
		if !c.Reaches(to[name]) {
			err = cmp.Or(err, add(name, event{First: to[name] - 1, gap: true}))
		}
		if r := s.read[name]; r != nil {
			r.end = to[name]
		}
	}
	return err
}

// add passes an event to the finder.
func (s *Searcher) add(finder *cut.Finder, in model.TopicPartition, e event, commitEnds Offsets) error {
	switch {
	case e.gap:
		return s.checkGap(in)
	case e.commit != nil:
		return s.addCommit(finder, in, e, commitEnds)
	case e.Kind != cut.NonTransactional && in.Topic != OffsetsTopic:
		s.Transactional = true
	}
	return finder.AddBatch(in, e.Batch)
}

// checkGap returns nil if the search can go on after offsets that have no record.
func (s *Searcher) checkGap(name model.TopicPartition) error {
	if s.AllowsGap == nil || !s.AllowsGap(name.Topic) {
		return Removed(name)
	}
	if name.Topic == OffsetsTopic {
		s.offsetsDeniedUntil = time.Now().Add(deniedRetryInterval)
		return Removed(name)
	}
	return nil
}

// batchOf summarizes a batch. ok is false for a control batch that is no transaction marker.
func batchOf(b record.Batch) (batch cut.Batch, ok bool, _ error) {
	batch = cut.Batch{Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), First: b.BaseOffset(), Last: b.LastOffset()}
	if !b.Attributes().Transactional() {
		batch.Kind = cut.NonTransactional
	}
	if batch.Kind == cut.NonTransactional || !b.Attributes().Control() {
		return batch, true, nil
	}
	m, ok, err := b.Marker()
	if err == nil && b.Count() == 0 {
		err = fmt.Errorf("the marker is empty: %w", record.ErrCorrupt)
	}
	batch.Kind = cut.AbortMarker
	if m.Type == record.ControlCommit {
		batch.Kind = cut.CommitMarker
	}
	return batch, ok, err
}
