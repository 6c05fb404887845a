package reverse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

// Truncation is a range [From, To) of offsets whose records only the old side has. The reversal saves and deletes them.
type Truncation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// File is the path of the saved records. It is empty in a plan.
	File string `json:"file,omitempty"`
}

// UncuttableError refuses a reversal, because some of the old side's logs cannot be truncated to their common points.
type UncuttableError struct{ Partitions []mirrorjob.Uncuttable }

func (e *UncuttableError) Error() string {
	topics := map[string]bool{}
	for _, p := range e.Partitions {
		topics[p.Topic] = true
	}
	return fmt.Sprintf("on the old side, %s; nothing was truncated. Save what you need from %.1000s there, delete the topics, "+
		"and run the command again: they are copied from their start, once delete.topic.grace.ms has passed there",
		e.Partitions[0].Reason, strings.Join(slices.Sorted(maps.Keys(topics)), ", "))
}

// comparison is what has to change at the old side before the adopted topics can follow.
type comparison struct {
	// points has each partition's common point, by topic.
	points      map[string][]model.Offset
	truncations []Truncation
	restarts    []mirrorjob.Restart
	// cut is set if the old side loses records of any topic in this reversal, or in another one of the mirror.
	cut     bool
	offsets []mirrorjob.OffsetChange
	// busy has the groups whose offsets cannot be reset, and doubtful those that keep an offset whose output may be cut.
	busy, doubtful []mirrorjob.LeftOut
}

// compare compares the two sides' logs and groups. It returns an *UncuttableError if a log cannot be truncated.
func (r *Reversal) compare(ctx context.Context, old []mirrorjob.GroupOffset) (*comparison, error) {
	adoptions := r.Plan.Follow.adoptions
	searches, err := r.commonPoints(ctx, adoptions)
	if err != nil {
		return nil, err
	}
	missed, err := r.missedTombstones(ctx, searches)
	if err != nil {
		return nil, err
	}
	c := &comparison{points: map[string][]model.Offset{}, truncations: []Truncation{}}
	for _, t := range adoptions {
		for _, s := range searches[t.Name] {
			c.add(s, missed[model.TopicPartition{Topic: t.Name, Partition: model.Partition(s.partition)}])
		}
	}
	checked, err := r.ask(ctx, r.old, mirrorjob.Reverse{Step: mirrorjob.StepCheck, Points: c.points, Restarts: c.restarts})
	if err != nil {
		return nil, fmt.Errorf("the old side: %w", err)
	}
	if len(checked.Uncuttable) > 0 {
		return nil, &UncuttableError{checked.Uncuttable}
	}
	if c.cut, err = r.cutsElsewhere(ctx); err != nil {
		return nil, err
	}
	c.cut = c.cut || checked.HasCut || len(c.truncations) > 0
	if err := r.planOffsets(ctx, c, old); err != nil {
		return nil, err
	}
	c.doubtful, err = r.doubtfulOffsets(ctx, c)
	return c, err
}

// add adds the result of a partition's search. Partitions are added in order.
func (c *comparison) add(s *commonPointSearch, missedTombstones bool) {
	point := s.common
	if from := max(s.common, s.oldStart); from < s.oldEnd {
		c.truncations = append(c.truncations, Truncation{Topic: s.topic, Partition: s.partition, From: from, To: s.oldEnd})
	}
	// A log start cannot go back, so a log that begins above both offsets is refused as trimmed.
	if (missedTombstones || s.promotedStart > s.common) && s.oldStart <= max(s.common, s.promotedStart) {
		c.restarts = append(c.restarts, mirrorjob.Restart{
			Topic: s.topic, Partition: model.Partition(s.partition), Start: model.Offset(s.promotedStart), Compacted: missedTombstones,
		})
		if s.oldStart == s.oldEnd { // an interrupted run may have emptied the log, which must not rewind its groups
			point = int64(s.atPromotion.End)
		}
	}
	c.points[s.topic] = append(c.points[s.topic], model.Offset(point))
}

// cutsElsewhere reports whether the old side loses records in a promoted topic that is not adopted now: because its copy
// was deleted, or because it has records beyond the promotion, which a later reversal cuts.
func (r *Reversal) cutsElsewhere(ctx context.Context) (bool, error) {
	isNew, kept := setOf(r.Plan.Follow.New), setOf(slices.Concat(r.Plan.Follow.Kept, r.Plan.Follow.home, r.facts.Reversed))
	joined := setOf(r.facts.Joined)
	var later []string
	for _, t := range r.status.Topics {
		switch {
		case isNew[t.Name] && !joined[t.Name]:
			return true, nil
		case t.Phase == model.MirrorPromoted.String() && !kept[t.Name] && r.oldMetadata.Topics.Has(t.Name):
			later = append(later, t.Name)
		}
	}
	if len(later) == 0 {
		return false, nil
	}
	ends, err := copyback.ListOffsets(ctx, r.old.ListEndOffsets, later...)
	return slices.ContainsFunc(later, func(name string) bool {
		return slices.ContainsFunc(topicStatus(r.status, name).Partitions, func(p mirrorjob.PartitionStatus) bool {
			return ends[name][int32(p.Partition)].Offset > int64(p.End)
		})
	}), err
}
