package sharestate

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
)

// Initialize gives the partitions without a state one that has NoStart. It answers with nil or
// an error.
func (s *States) Initialize(now time.Time, w *coordinator.Waiter, group string, keys []Key) coordinator.Outcome {
	var missing []State
	for _, key := range keys {
		if s.groups[group][key] == nil {
			missing = append(missing, State{Key: key, Start: NoStart})
		}
	}
	return s.Alter(now, w, group, missing)
}

// Alter replaces states by ones that have only a start, under a new state epoch. It answers with
// nil or an error.
func (s *States) Alter(now time.Time, w *coordinator.Waiter, group string, starts []State) coordinator.Outcome {
	if group == noGroup || len(group) > math.MaxInt16 {
		return answer(w, kerr.InvalidGroupID, nil)
	}
	records := make([]coordinator.Record, len(starts))
	for i, start := range starts {
		if start.isInvalid() {
			return answer(w, kerr.InvalidRequest, nil)
		}
		e := entry{created: model.TimestampOf(now)}
		e.State = State{Key: start.Key, StateEpoch: s.epoch + 1, LeaderEpoch: model.NoLeaderEpoch, Start: start.Start}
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
		results = append(results, Result{State: s.groups[group][key].summary()})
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

// appendDeletions begins the records with the newest state epoch, which compaction may else take
// away. A leader that still has the deleted state could then write into the next one.
//
// The snapshot's tombstone comes first. If only the update's was written, compaction would take
// acknowledgements from a state that still counts.
func (s *States) appendDeletions(records []coordinator.Record, now time.Time, group string, keys []Key) []coordinator.Record {
	for _, key := range keys {
		if s.groups[group][key] == nil {
			continue
		}
		if len(records) == 0 {
			records = append(records, snapshotRecord(now, noGroup, &entry{State: State{StateEpoch: s.epoch, Start: NoStart}}))
		}
		records = append(records, coordinator.Record{Key: recordKey(snapshotKind, group, key)}, coordinator.Record{Key: recordKey(updateKind, group, key)})
	}
	return records
}
