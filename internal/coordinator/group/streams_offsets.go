package group

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/model"
)

func (a *application) committer(id string) *committer {
	m := a.members[id]
	if m == nil {
		return nil
	}
	return &committer{epoch: m.epoch, hadAt: func(p model.TopicPartition, epoch int32) bool {
		return slices.ContainsFunc(a.readers[p.Topic], func(subtopology string) bool {
			since, runs := m.since[tasks.Task{Subtopology: subtopology, Partition: int32(p.Partition)}]
			return runs && since <= epoch
		})
	}}
}

func (a *application) subscribesTo(topic string) bool {
	return len(a.members) > 0 && a.readers[topic] != nil
}

// unusedSince counts from when the group became empty, as in a consumer group.
func (a *application) unusedSince(topic string, committed time.Time) (time.Time, bool) {
	if a.emptySince.After(committed) {
		return a.emptySince, true
	}
	return committed, !a.subscribesTo(topic)
}

func (a *application) abandoned() bool { return len(a.members) == 0 }
