package reverse

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// missedTombstones returns the partitions in which the promoted cluster may have removed tombstones or markers that the
// old side has never got. That is so if compaction has passed the common point, and the promotion was longer ago than
// delete.retention.ms. Following from the common point would then keep deleted keys, so the old side copies these
// partitions anew.
//
// This only foresees what the old side's fetchers check anyway, also in the cases that it misses: they would halt the
// partition.
func (r *Reversal) missedTombstones(ctx context.Context, searches map[string][]*commonPointSearch) (map[model.TopicPartition]bool, error) {
	var names []string
	for name := range searches {
		names = append(names, name)
	}
	points := map[string][]model.Offset{}
	described, _ := r.promoted.DescribeTopicConfigs(ctx, names...) // without the right to it, nothing is foreseen
	for _, t := range described {
		values := map[string]string{}
		for _, c := range t.Configs {
			values[c.Key] = c.MaybeValue()
		}
		keptMs, err := strconv.ParseInt(values["delete.retention.ms"], 10, 64)
		if err != nil || !strings.Contains(values["cleanup.policy"], "compact") ||
			time.Since(topicStatus(r.status, t.Name).Since).Milliseconds() <= keptMs {
			continue
		}
		for _, s := range searches[t.Name] {
			points[t.Name] = append(points[t.Name], model.Offset(s.common))
		}
	}
	if len(points) == 0 {
		return nil, nil
	}
	// The question whether the promoted cluster could go back to the points tells how far it has compacted.
	checked, err := r.ask(ctx, r.promoted, mirrorjob.Reverse{Step: mirrorjob.StepCheck, Points: points})
	if err != nil {
		return nil, err
	}
	missed := map[model.TopicPartition]bool{}
	for _, p := range slices.DeleteFunc(checked.Uncuttable, func(p mirrorjob.Uncuttable) bool { return p.Cause == mirrorjob.CauseTrimmed }) {
		missed[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = true
	}
	return missed, nil
}
