package sharestate

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// BatchesMax bounds a state, so that its snapshot fits into a batch of the topic. Leaders stay
// below it: see inflight.Window.
const BatchesMax = 1 << 15

// Read answers with a []Result, one for each requested state. It fences leaders with an older epoch, and drops the
// state of records that the new leader does not have. A partition that is not initialized gets
// UNKNOWN_TOPIC_OR_PARTITION.
func (s *States) Read(now time.Time, w *coordinator.Waiter, group string, asked []State) coordinator.Outcome {
	d := draft{stored: s.groups[group]}
	results := make([]Result, len(asked))
	for i, a := range asked {
		results[i] = d.read(a)
	}
	var records []coordinator.Record
	for _, key := range d.order { // snapshots, since an update cannot express a truncation
		records = append(records, nextSnapshot(now, group, d.changed[key]))
	}
	return answer(w, results, records)
}

// Write merges changes into states. It answers with a []Result, a state without batches for each.
// A change with NoStart leaves the start where it is.
//
// A write that changes nothing still appends a record. Its commit proves to the leader that no successor has read the
// state; without a commit, a coordinator that has itself been replaced could not know that.
func (s *States) Write(now time.Time, w *coordinator.Waiter, group string, updates []State) coordinator.Outcome {
	d := draft{stored: s.groups[group]}
	results := make([]Result, len(updates))
	for i, u := range updates {
		results[i] = d.write(u)
	}
	for key, next := range d.changed {
		if e := d.stored[key]; next.finished() != e.finished() {
			e.recent.Move(model.TimestampOf(now), e.finished())
		}
	}
	return answer(w, results, d.records(now, group))
}

// finished is the offset that the start would have if the finished records had no gaps between them.
func (e *entry) finished() model.Offset { return e.Start + model.Offset(e.Complete) }

func errorResult(key Key, why *kerr.Error) Result {
	return Result{Key: key, Start: NoStart, Err: why}
}

// draft collects one event's changes to a group's entries. A key that is changed twice gets one record.
type draft struct {
	stored  map[Key]*entry
	changed map[Key]*entry
	order   []Key // of changed
}

func (d *draft) read(asked State) Result {
	e := cmp.Or(d.changed[asked.Key], d.stored[asked.Key])
	switch {
	case asked.isInvalid():
		return errorResult(asked.Key, kerr.InvalidRequest)
	case e == nil:
		return errorResult(asked.Key, kerr.UnknownTopicOrPartition)
	case asked.LeaderEpoch < e.LeaderEpoch:
		return errorResult(asked.Key, kerr.FencedLeaderEpoch)
	}
	next := *e
	if asked.LeaderEpoch > e.LeaderEpoch {
		next.truncate(asked.Ends)
		next.LeaderEpoch = asked.LeaderEpoch
		d.put(&next)
	}
	found := next.State
	found.Batches = slices.Clone(found.Batches)
	return Result{State: found}
}

func (d *draft) write(change State) Result {
	e := cmp.Or(d.changed[change.Key], d.stored[change.Key])
	switch {
	case change.isInvalid():
		return errorResult(change.Key, kerr.InvalidRequest)
	case e != nil && change.LeaderEpoch < e.LeaderEpoch:
		return errorResult(change.Key, kerr.FencedLeaderEpoch)
	case e == nil || change.StateEpoch != e.StateEpoch:
		return errorResult(change.Key, kerr.FencedStateEpoch)
	}
	next := *e
	change.Batches = ordered(change.Batches)
	next.apply(change)
	if len(next.Batches) > BatchesMax {
		return errorResult(change.Key, kerr.InvalidRequest)
	}
	next.changed = merge(next.Start, e.changed, change.Batches)
	d.put(&next)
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

// records returns an update for each changed entry, or a snapshot once its updates have cost as much as one. A write
// to a state of n batches then writes about √n of them on average.
func (d *draft) records(now time.Time, group string) []coordinator.Record {
	records := make([]coordinator.Record, len(d.order))
	for i, key := range d.order {
		if e := d.changed[key]; e.updated+len(e.changed) < len(e.Batches) {
			records[i] = updateRecord(group, e)
		} else {
			records[i] = nextSnapshot(now, group, e)
		}
	}
	return records
}

// nextSnapshot returns a snapshot of a draft's entry, under the next snapshot epoch.
func nextSnapshot(now time.Time, group string, e *entry) coordinator.Record {
	e.snapshotEpoch++ // it may wrap: it is only compared for equality
	return snapshotRecord(now, group, e)
}
