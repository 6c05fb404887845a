package failover

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
)

// This file decides what a checkpoint has for its late partitions, so that the others can go on:
//
//   - One that is offline at the source, and complete as far as is known, ends where its copy does.
//   - One that transactions touch stays at an earlier cut for up to dropAfter, with all that they touch.
//   - Any other is left out, so that a failover keeps all its records, and needs consent.

// lagging is the oldest cut that the held-back partitions have not reached. A copy that always lags would never reach the newest.
type lagging struct {
	*target
	// held has the partitions that were held back ever since. The others are beyond this cut.
	held map[model.TopicPartition]bool
}

// holdBack changes a candidate for its late partitions.
func (c *checkpointer) holdBack(ctx context.Context, next *candidate, stored *target) {
	if len(next.late) == 0 {
		c.lagging = lagging{}
		return
	}
	links, unseen := c.links(ctx, next)
	var holding, leftOut []model.TopicPartition
	for name, reason := range next.late {
		t := next.topics[name.Topic]
		if t == nil || !next.copies(name) {
			continue
		}
		was := stored.of(t.Name)
		covered := was.end(t, name.Partition) != model.NoOffset &&
			time.Since(cmp.Or(was.Topics[t.Name].HeldBack[name.Partition], next.time).Time()) < dropAfter
		if covered && reason == offlineAtSource && next.endAtCopy(t, name.Partition, was) {
			delete(links.Readers, name)
		} else {
			leftOut = append(leftOut, name)
		}
		if covered {
			holding = append(holding, name)
		}
	}
	held := links.HeldBack(holding)
	reached := c.advanceLagging(ctx, next, held)
	for _, name := range leftOut {
		bounds := next.checkpoint.Topics[next.topics[name.Topic].ID]
		bounds.Starts[name.Partition], bounds.Ends[name.Partition] = model.NoOffset, model.NoOffset
	}
	if len(held) > 0 {
		for _, t := range next.topics {
			next.revert(t, cmp.Or(reached, stored.of(t.Name)), held, func(group string) bool { return held[c.commitsOf(group)] })
		}
	}
	for name, producers := range links.Producers {
		if len(producers) > 0 && !held[name] {
			next.Unseen = unseen
		}
	}
}

// links asks which partitions the same transactions touch. For the late partitions in unseen, the source does not tell, and
// their copies may lack the latest producers.
func (c *checkpointer) links(ctx context.Context, next *candidate) (links cut.Links, unseen []string) {
	links = cut.Links{Producers: c.search.Producers(ctx), Readers: map[model.TopicPartition][]model.TopicPartition{}}
	untold := map[fetch.ID]model.TopicPartition{}
	for name := range c.search.Layout.All() {
		if _, told := links.Producers[name]; told {
			continue
		}
		if t := next.topics[name.Topic]; t != nil {
			untold[idOf(t, name.Partition)] = name
		}
		if next.late[name] != "" {
			unseen = append(unseen, name.String())
		}
	}
	for id, producers := range c.Leaders.TransactionalProducers(ctx, slices.Collect(maps.Keys(untold))) {
		links.Producers[untold[id]] = producers
	}
	transactional := len(slices.Concat(slices.Collect(maps.Values(links.Producers))...)) > 0
	for topic, d := range next.Topics {
		for id, group := range d.Groups {
			commits := c.commitsOf(id)
			if _, told := links.Producers[commits]; !told && transactional {
				links.Producers[commits] = []model.ProducerID{cut.AnyProducer}
			}
			for p := range group.Offsets {
				name := model.TopicPartition{Topic: topic, Partition: p}
				links.Readers[name] = append(links.Readers[name], commits)
			}
		}
	}
	slices.Sort(unseen)
	return links, unseen
}

// commitsOf returns the source's partition that stores a group's offsets. If the login may not read them, one stands for all.
func (c *checkpointer) commitsOf(group string) model.TopicPartition {
	partitions := max(len(c.search.Layout.Topics[search.OffsetsTopic].Partitions), 1)
	return model.TopicPartition{Topic: search.OffsetsTopic, Partition: coordinator.PartitionFor(group, partitions)}
}

// advanceLagging returns the cut of c.lagging if all held partitions have reached it, and else nil. It replaces that cut by the
// candidate's unless they may still do so.
func (c *checkpointer) advanceLagging(ctx context.Context, next *candidate, held map[model.TopicPartition]bool) (reached *target) {
	waits := len(held) > 0
	for name := range held {
		t := next.topics[name.Topic]
		waits = waits && c.lagging.held[name] && (t == nil || c.lagging.end(t, name.Partition) != model.NoOffset)
	}
	if waits {
		goals := c.lagging.goals(next.topics, func(name model.TopicPartition) bool { return held[name] })
		failures := slices.Collect(maps.Values(c.checkCopy(ctx, goals, c.Leaders.Report(ctx, c.Name))))
		waits = slices.Contains(failures, behind)
		if len(failures) == 0 {
			reached = c.lagging.target
		}
	}
	c.lagging.held = held
	if !waits && len(held) > 0 {
		c.lagging.target = next.clone()
	}
	return reached
}

// endAtCopy gives a partition that is offline at the source the end of its copy, unless that is known to lack records.
func (c *candidate) endAtCopy(t *meta.Topic, p model.Partition, stored *target) bool {
	state := c.before[idOf(t, p)]
	start, end, _ := stored.checkpoint.Bounds(t.ID, p)
	known := max(state.SourceEnd, end)
	for _, group := range c.Topics[t.Name].Groups {
		known = max(known, group.Offsets[p])
	}
	if state.HighWatermark < known || t.MirroredOf(p).Unchecked() {
		return false
	}
	bounds := c.checkpoint.Topics[t.ID]
	bounds.Starts[p], bounds.Ends[p] = start, state.HighWatermark
	c.Topics[t.Name].Epochs[p] = t.MirroredOf(p).SourceEpochAt(state.HighWatermark - 1)
	return true
}

// revert gives a topic's held partitions, and the held groups' offsets in all its partitions, the state of an earlier cut.
func (c *candidate) revert(topic *meta.Topic, earlier *target, held map[model.TopicPartition]bool, heldGroup func(id string) bool) {
	now, then, bounds := c.Topics[topic.Name], earlier.Topics[topic.Name], c.checkpoint.Topics[topic.ID]
	if _, same := earlier.checkpoint.Topics[topic.ID]; !same {
		then = topicDetail{}
	}
	if then.Queues != nil { // any job may have produced records in a held partition
		now.Queues = then.Queues
	}
	now.HeldBack = map[model.Partition]model.Timestamp{}
	names := site.Partitions([]*meta.Topic{topic})
	for _, name := range names {
		if !held[name] {
			continue
		}
		p, end := name.Partition, bounds.Ends[name.Partition]
		bounds.Starts[p], bounds.Ends[p], _ = earlier.checkpoint.Bounds(topic.ID, p)
		if int(p) < len(then.Epochs) {
			now.Epochs[p], now.Gaps = then.Epochs[p], now.Gaps || then.Gaps
		}
		if bounds.Ends[p] != end || c.late[name] != "" {
			now.HeldBack[p] = cmp.Or(then.HeldBack[p], c.time)
		}
		copyEntry(now.Commit, then.Commit, p)
	}
	for id, group := range now.Groups {
		all := heldGroup(id)
		for _, name := range names {
			if all || held[name] {
				copyEntry(group.Offsets, then.Groups[id].Offsets, name.Partition)
				copyEntry(group.Metadata, then.Groups[id].Metadata, name.Partition)
			}
		}
		if len(group.Offsets) == 0 {
			delete(now.Groups, id)
		}
	}
	c.Topics[topic.Name] = now
}

// copyEntry makes a key's entry, or its absence, the same in two maps.
func copyEntry[V any](to, from map[model.Partition]V, key model.Partition) {
	if value, ok := from[key]; ok {
		to[key] = value
	} else {
		delete(to, key)
	}
}

// clone returns a deep copy of the bounds and the detail.
func (t *target) clone() *target {
	c := &target{detail: new(detail), checkpoint: &model.MirrorCheckpoint{Topics: model.MirrorCheckpointTopics{}}, time: t.time}
	for id, bounds := range t.checkpoint.Topics {
		c.checkpoint.Topics[id] = model.MirrorCheckpointTopic{Starts: slices.Clone(bounds.Starts), Ends: slices.Clone(bounds.Ends)}
	}
	text, _ := json.Marshal(t.detail) // it has only strings and numbers
	_ = json.Unmarshal(text, c.detail)
	return c
}

// progressPoll is how often awaitCopy looks at the copies that it waits for.
const progressPoll = time.Second

// goal is where a copy has to get for a checkpoint.
type goal struct {
	fetch.Goal
	log site.Log
}

// goals returns the goals of the covered partitions that keep selects.
func (t *target) goals(topics map[string]*meta.Topic, keep func(model.TopicPartition) bool) map[fetch.ID]goal {
	goals := map[fetch.ID]goal{}
	for l := range site.Logs(slices.Collect(maps.Values(topics))...) {
		if end := t.end(l.Topic, l.Partition); end != model.NoOffset && keep(l.Name) {
			goals[l.ID] = goal{fetch.Goal{End: end, SourceEpoch: t.Topics[l.Topic.Name].Epochs[l.Partition]}, l}
		}
	}
	return goals
}

// reached reports whether a copy has committed the goal's records, and is known to be a prefix of the source's log.
func (g goal) reached(s fetch.State) bool {
	return s.Verified && s.HighWatermark >= g.End && (s.SourceEpoch >= g.SourceEpoch || s.SourceEpoch == model.NoLeaderEpoch)
}

// awaitCopy waits until the local logs have committed the records of a candidate, and checks that they could be truncated to
// it. It adds those partitions to next.late that fail the check, or lag by more than patience. stored may be nil.
func (c *checkpointer) awaitCopy(ctx context.Context, next *candidate, stored *target) error {
	goals := next.goals(next.topics, func(name model.TopicPartition) bool { return next.late[name] == "" })
	for began, states := time.Now(), next.before; ; {
		awaited := map[fetch.ID]fetch.Goal{}
		for id, g := range goals {
			switch s := states[id]; {
			case !s.Led && g.End == stored.end(g.log.Topic, id.Partition):
				delete(goals, id)
			case !s.Led:
				next.late[g.log.Name] = offlineHere
			case time.Since(began) >= progressPoll && !g.reached(s) && max(s.Lag, time.Since(began)) >= patience:
				next.late[g.log.Name] = behind
			default:
				awaited[id] = g.Goal
			}
		}
		maps.DeleteFunc(goals, func(_ fetch.ID, g goal) bool { return next.late[g.log.Name] != "" })
		waiting, cancel := context.WithTimeout(ctx, progressPoll)
		err := c.Leaders.Await(waiting, awaited)
		cancel()
		before := states
		states = c.Leaders.Report(ctx, c.Name)
		if err == nil {
			maps.Copy(next.late, c.checkCopy(ctx, goals, states))
			return ctx.Err()
		}
		err = fmt.Errorf("the mirror has not yet copied the next checkpoint's records: %w", err)
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) || c.findFinalGaps(ctx, goals, before, states) {
			return err
		}
	}
}

// checkCopy returns the logs whose truncation to their goals would not restore the state that the source had there. An
// election at the source, or compaction, retention or tiering, may have made that impossible while the records were copied.
func (c *checkpointer) checkCopy(ctx context.Context, goals map[fetch.ID]goal, states map[fetch.ID]fetch.State) map[model.TopicPartition]string {
	image := c.Image()
	failed := map[model.TopicPartition]string{}
	ends := map[fetch.ID]model.Offset{}
	for id, g := range goals {
		switch topic := image.Topics.ByID(id.Topic); {
		case topic == nil || !g.reached(states[id]):
			failed[g.log.Name] = behind
		case divergedBelow(topic.MirroredOf(id.Partition), g.End, g.SourceEpoch):
			failed[g.log.Name] = sourceHasLost
		case g.End < states[id].TruncationFloor && !c.gaps.allows(topic.Name): // CheckTruncations finds the other causes
			failed[g.log.Name] = notTruncatable
		default:
			ends[id] = g.End
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for id := range c.Leaders.CheckTruncations(ctx, ends) {
		failed[goals[id].log.Name] = notTruncatable
	}
	return failed
}
