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
		if name.Topic == offsetsTopic {
			commits = append(commits, RangeOf(name, from[name], to[name]))
		} else {
			covered = append(covered, RangeOf(name, from[name], to[name]))
		}
	}
	visitor := scan.Visitor{Batch: func(in scan.Range, b record.Batch) error {
		name := model.TopicPartition{Topic: in.Topic, Partition: model.Partition(in.Partition)}
		seen[name].Add(b)
		if seen[name].Gap {
			if err := s.checkGap(name); err != nil || b.BaseOffset() >= to[name] {
				return err
			}
		}
		// Commits for topics that are not covered must not delay the cut, so addCommit adds only the batches that matter.
		a := b.Attributes()
		leftToAddCommit := name.Topic == offsetsTopic && !a.Control()
		affectsCut := a.Transactional() || s.Physical
		if leftToAddCommit || !affectsCut {
			return nil
		}
		if a.Transactional() && name.Topic != offsetsTopic {
			s.Transactional = true
		}
		return addBatch(finder, name, b)
	}, Step: func(step scan.Step) error {
		if step.Deleted {
			return Removed(model.TopicPartition{Topic: step.Topic, Partition: model.Partition(step.Partition)})
		}
		return nil
	}}
	err := s.Reader.Read(ctx, covered, visitor)
	if err == nil {
		visitor.Record = func(_ *kgo.FetchPartition, r *kgo.Record) error { return s.addCommit(finder, r, commitEnds) }
		err = s.Reader.Read(ctx, commits, visitor)
		if s.recordOffsetsDenied(offsetsTopic, err) {
			return TransientError{ErrOffsetsMove}
		}
	}
	if err != nil {
		return err
	}
	for name, c := range seen {
		if !c.Reaches(to[name]) {
			err = cmp.Or(err, s.checkGap(name))
		}
	}
	return err
}

// checkGap returns nil if the search can go on after offsets that have no record.
func (s *Searcher) checkGap(name model.TopicPartition) error {
	if s.AllowsGap == nil || !s.AllowsGap(name.Topic) {
		return Removed(name)
	}
	if name.Topic == offsetsTopic {
		s.offsetsDeniedUntil = time.Now().Add(deniedRetryInterval)
		return Removed(name)
	}
	return nil
}

func addBatch(finder *cut.Finder, name model.TopicPartition, b record.Batch) error {
	batch := cut.Batch{Producer: b.ProducerID(), Epoch: b.ProducerEpoch(), First: b.BaseOffset(), Last: b.LastOffset()}
	if !b.Attributes().Transactional() {
		batch.Kind = cut.NonTransactional
	} else if b.Attributes().Control() {
		m, ok, err := b.Marker()
		if err == nil && b.Count() == 0 {
			err = fmt.Errorf("the marker is empty: %w", record.ErrCorrupt)
		}
		switch {
		case err != nil:
			return fmt.Errorf("read %s, offset %d: %w", name, b.BaseOffset(), err)
		case !ok:
			return nil
		case m.Type == record.ControlCommit:
			batch.Kind = cut.CommitMarker
		default:
			batch.Kind = cut.AbortMarker
		}
	}
	return finder.AddBatch(name, batch)
}
