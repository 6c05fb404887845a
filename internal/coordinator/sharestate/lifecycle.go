package sharestate

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Initialize creates the state of those partitions that have none. keys lists all partitions of its topics. Those of
// a topic that is new to the group get NoStart, so share.auto.offset.reset decides. Any other partition was added to
// its topic later, and starts at 0. It answers with nil or an error.
func (s *States) Initialize(now time.Time, w *coordinator.Waiter, group string, keys []Key) coordinator.Outcome {
	known := make(map[model.TopicID]bool)
	for _, key := range keys {
		known[key.Topic] = known[key.Topic] || s.groups[group][key] != nil
	}
	var missing []State
	for _, key := range keys {
		switch {
		case s.groups[group][key] != nil:
		case known[key.Topic]:
			missing = append(missing, State{Key: key, Start: 0})
		default:
			missing = append(missing, State{Key: key, Start: NoStart})
		}
	}
	return s.Alter(now, w, group, missing)
}

// Alter replaces states by ones that have only a start offset, under a new state epoch. It answers with nil or an
// error.
func (s *States) Alter(now time.Time, w *coordinator.Waiter, group string, starts []State) coordinator.Outcome {
	if group == noGroup || len(group) > math.MaxInt16 {
		return answer(w, kerr.InvalidGroupID, nil)
	}
	records := make([]coordinator.Record, len(starts))
	for i, start := range starts {
		if start.isInvalid() {
			return answer(w, kerr.InvalidRequest, nil)
		}
		e := entry{created: model.TimestampOf(now),
			State: State{Key: start.Key, StateEpoch: s.epoch + 1, LeaderEpoch: model.NoLeaderEpoch, Start: start.Start}}
		if old := s.groups[group][e.Key]; old != nil {
			e.snapshotEpoch = old.snapshotEpoch + 1
		}
		records[i] = snapshotRecord(now, group, &e)
	}
	return answer(w, nil, records)
}

// Describe answers with a []Result: the group's states without batches, in the order of their keys.
func (s *States) Describe(w *coordinator.Waiter, group string) coordinator.Outcome {
	var results []Result
	for _, key := range s.keys(group) {
		e := s.groups[group][key]
		results = append(results, Result{State: e.summary(), Waiting: countWaiting(e.Batches), Recent: e.recent, HasRecent: true})
	}
	return answer(w, results, nil)
}

// Delete drops the states of those partitions that have one. It answers with nil.
func (s *States) Delete(now time.Time, w *coordinator.Waiter, group string, keys []Key) coordinator.Outcome {
	return answer(w, nil, s.appendDeletions(nil, now, group, keys))
}

// DeleteGroup drops all states of a group. It answers with nil.
func (s *States) DeleteGroup(now time.Time, w *coordinator.Waiter, group string) coordinator.Outcome {
	return s.Delete(now, w, group, s.keys(group))
}

// deleteTopics drops the states that any group has of these topics.
func (s *States) deleteTopics(now time.Time, gone map[model.TopicID]bool) outcome {
	o := outcome{Divisible: true}
	for _, group := range slices.Sorted(maps.Keys(s.groups)) {
		keys := slices.DeleteFunc(s.keys(group), func(k Key) bool { return !gone[k.Topic] })
		o.Records = s.appendDeletions(o.Records, now, group, keys)
	}
	return o
}

// appendDeletions appends the tombstones for the states of keys. The first record preserves the newest state epoch,
// which compaction could otherwise remove. A leader that still has the deleted state could then write into its
// successor.
//
// The snapshot's tombstone comes before the update's. If only the update's were written, compaction would remove
// acknowledgements from a state that still exists.
func (s *States) appendDeletions(records []coordinator.Record, now time.Time, group string, keys []Key) []coordinator.Record {
	for _, key := range keys {
		if s.groups[group][key] == nil {
			continue
		}
		if len(records) == 0 {
			records = append(records, snapshotRecord(now, noGroup, &entry{StateEpoch: s.epoch, Start: NoStart}))
		}
		records = append(records, coordinator.Record{Key: recordKey(snapshotKind, group, key)},
			coordinator.Record{Key: recordKey(updateKind, group, key)})
	}
	return records
}
