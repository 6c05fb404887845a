package sharestate

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
)

// batchesMax bounds a state, so that its snapshot fits into a batch of the topic. Leaders stay
// far below: group.share.partition.max.record.locks bounds what they have in flight.
const batchesMax = 1 << 15

// Read answers with a []Result, a state for each that is asked for. It fences leaders with an
// older epoch. A partition that is not initialized is UNKNOWN_TOPIC_OR_PARTITION.
func (s *States) Read(now time.Time, w *coordinator.Waiter, group string, asked []State) coordinator.Outcome {
	d := draft{stored: s.groups[group]}
	results := make([]Result, len(asked))
	for i, a := range asked {
		e := d.stored[a.Key]
		if e == nil {
			results[i] = refused(a.Key, kerr.UnknownTopicOrPartition)
			continue
		}
		results[i] = d.write(State{Key: a.Key, StateEpoch: e.StateEpoch, LeaderEpoch: a.LeaderEpoch, Start: NoStart})
		if results[i].Err == nil {
			results[i].Batches = slices.Clone(e.Batches)
		}
	}
	return answer(w, results, d.records(now, group))
}

// Write merges changes into states. It answers with a []Result, a state without batches for each.
// A change with NoStart leaves the start where it is.
func (s *States) Write(now time.Time, w *coordinator.Waiter, group string, updates []State) coordinator.Outcome {
	d := draft{stored: s.groups[group]}
	results := make([]Result, len(updates))
	for i, u := range updates {
		results[i] = d.write(u)
	}
	return answer(w, results, d.records(now, group))
}

func refused(key Key, why *kerr.Error) Result {
	return Result{State: State{Key: key, Start: NoStart}, Err: why}
}

// draft is what one event makes of a group's entries. A key that it changes twice gets one record.
type draft struct {
	stored  map[Key]*entry
	changed map[Key]*entry
	order   []Key // of changed
}

func (d *draft) write(change State) Result {
	e := cmp.Or(d.changed[change.Key], d.stored[change.Key])
	switch {
	case change.isInvalid():
		return refused(change.Key, kerr.InvalidRequest)
	case e != nil && change.LeaderEpoch < e.LeaderEpoch:
		return refused(change.Key, kerr.FencedLeaderEpoch)
	case e == nil || change.StateEpoch != e.StateEpoch:
		return refused(change.Key, kerr.FencedStateEpoch)
	}
	next := *e
	change.Batches = ordered(change.Batches)
	next.apply(change)
	if len(next.Batches) > batchesMax {
		return refused(change.Key, kerr.InvalidRequest)
	}
	if next.LeaderEpoch != e.LeaderEpoch || next.Start != e.Start || !slices.Equal(next.Batches, e.Batches) {
		next.changed = merge(next.Start, e.changed, change.Batches)
		d.put(&next)
	}
	return Result{State: next.summary()}
}

func (d *draft) put(e *entry) {
	if d.changed == nil {
		d.changed = make(map[Key]*entry)
	}
	if d.changed[e.Key] == nil {
		d.order = append(d.order, e.Key)
	}
	d.changed[e.Key] = e
}

// records has an update for each changed entry, or a snapshot once its updates have cost as much
// as one. A write to a state of n batches then costs about √n of them.
func (d *draft) records(now time.Time, group string) []coordinator.Record {
	records := make([]coordinator.Record, len(d.order))
	for i, key := range d.order {
		if e := d.changed[key]; e.updated+len(e.changed) < len(e.Batches) {
			records[i] = updateRecord(group, e)
		} else {
			e.snapshotEpoch++ // it may wrap: it is only compared for equality
			records[i] = snapshotRecord(now, group, e)
		}
	}
	return records
}
