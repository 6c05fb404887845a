package sharestate

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Lower fits the states of a restored partition of Topic to logs that have lost their ends, since other records will get those
// offsets. last has the last value of each key. For each state that reaches beyond its log's end, Lower calls replace with the
// record to append.
func Lower(
	last map[string][]byte, now time.Time, endOf func(model.TopicID, model.Partition) model.Offset,
	replace func(group string, topic model.TopicID, n model.Partition, key, value []byte),
) error {
	s := NewStates()
	for _, key := range slices.Sorted(maps.Keys(last)) { // snapshots come first
		if err := s.Replay(coordinator.Record{Key: []byte(key), Value: last[key]}); err != nil {
			return err
		}
	}
	for _, group := range slices.Sorted(maps.Keys(s.groups)) {
		for _, key := range s.keys(group) {
			e, end := s.groups[group][key], endOf(key.Topic, key.Partition)
			if e.Start > end || slices.ContainsFunc(e.Batches, func(b Batch) bool { return b.Last >= end }) {
				e.endAt(end)
				r := nextSnapshot(now, group, e)
				replace(group, key.Topic, key.Partition, r.Key, r.Value)
			}
		}
	}
	return nil
}
