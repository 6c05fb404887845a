package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// searchWait is how long the search for a consistent cut waits for open transactions to end. It is longer than
	// Kafka's default transaction.timeout.ms.
	searchWait = 90 * time.Second
	// creationWait is how long checkpoints are postponed until a new topic or partition of the source exists here. A
	// checkpoint without that partition could split transactions. The wait is limited because the topic may never be
	// created, for example if its name is in use here.
	creationWait = 15 * time.Second
)

// scope is the set of partitions that the search for a consistent cut covers.
type scope struct {
	source *site.Description
	filter *site.Filter
	topics map[string]*meta.Topic // the following topics that still exist at the source, by name
}

// copies reports whether a partition exists here, follows the source, and is not halted.
func (s *scope) copies(name model.TopicPartition) bool {
	t := s.topics[name.Topic]
	return t != nil && int(name.Partition) < len(t.Partitions) && t.MirroredOf(name.Partition).Halt == ""
}

// covers reports whether the search includes a partition. Besides the copied partitions, it accepts those that the
// source has created since s.source was read, so that checkComplete notices them.
func (s *scope) covers(name model.TopicPartition) bool {
	switch t, known := s.source.Topics[name.Topic]; {
	case !known:
		return s.filter.Topic(site.Topic{Name: name.Topic})
	case name.Partition == search.WholeTopic || int(name.Partition) >= t.Partitions:
		return s.topics[name.Topic] != nil
	}
	return s.copies(name)
}

// find searches the source for a consistent cut, and returns it as a candidate checkpoint whose detail is not yet
// packed. If the source refuses the requests for group offsets, the checkpoint has none.
func (c *checkpointer) find(ctx context.Context) (*model.MirrorCheckpoint, *detail, error) {
	s, err := c.prepareSearch(ctx)
	if err != nil {
		c.reachableSince = time.Time{}
		return nil, nil, err
	}
	if err := c.checkComplete(s, time.Now()); err != nil {
		return nil, nil, err
	}
	c.search.Deadline = time.Now().Add(searchWait)
	found, err := c.search.Find(ctx)
	if errors.Is(err, search.ErrGroups) && site.Refused(err) {
		c.search.Groups = nil
		found, err = c.search.Find(ctx)
	}
	c.recordReachable(found.Stable != nil)
	if err != nil {
		return nil, nil, err
	}
	checkpoint, d := s.checkpoint(&found, c.search.Layout)
	spec := c.Meta().Spec
	d.Patterns = model.MirrorSpec{
		Topics: spec.Topics, ExcludedTopics: spec.ExcludedTopics, Groups: spec.Groups, ExcludedGroups: spec.ExcludedGroups,
	}
	d.NoGroups = c.search.Groups == nil
	return checkpoint, d, nil
}

// recordReachable updates reachableSince after a search.
func (c *checkpointer) recordReachable(answered bool) {
	if !answered {
		c.reachableSince = time.Time{}
	} else if c.reachableSince.IsZero() {
		c.reachableSince = time.Now()
	}
}

// prepareSearch requests the source's topics and leaders, and configures c.search for the mirrored partitions and
// groups.
func (c *checkpointer) prepareSearch(ctx context.Context) (*scope, error) {
	source, err := c.Describe(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.CheckIdentity(source); err != nil {
		return nil, err
	}
	s := &scope{source: source, filter: c.Filter, topics: map[string]*meta.Topic{}}
	for _, topic := range c.Topics(model.MirrorFollowing) {
		theirs, exists := source.Topics[topic.Name]
		sameTopic := topic.Mirror.SourceID.IsZero() || theirs.ID == topic.Mirror.SourceID
		if exists && sameTopic {
			s.topics[topic.Name] = topic
		}
	}
	mirror := c.Meta()
	c.search.Covers = s.covers
	c.search.Groups = func(id string) bool { return c.Filter.Group(id) && !site.HasMoved(mirror, id) }
	if c.search.Layout, err = c.search.FetchLayout(ctx, c.Source); err != nil {
		return nil, err
	}
	c.search.Reader.Known = c.search.Layout.Topics
	return s, c.search.Layout.CheckLeaders()
}

// checkComplete fails if a checkpoint would omit a topic or partition that the source has created within about the last
// creationWait, or if the source's topics have changed while the search was prepared.
func (c *checkpointer) checkComplete(s *scope, now time.Time) (err error) {
	before := c.missingSince
	image := c.Image()
	c.missingSince = map[model.TopicPartition]time.Time{}
	for name, theirs := range s.source.Topics {
		last := model.TopicPartition{Topic: name, Partition: model.Partition(theirs.Partitions - 1)}
		ours := s.topics[name]
		lacksPartitions := ours != nil && len(ours.Partitions) < theirs.Partitions
		lacksTopic := !lacksPartitions && s.filter.Topic(theirs) && image.Topics.ByName(name) == nil
		if lacksPartitions || lacksTopic {
			c.missingSince[last] = now
			if since, ok := before[last]; ok {
				c.missingSince[last] = since
			}
			if now.Sub(c.missingSince[last]) < creationWait {
				err = fmt.Errorf("%s does not exist here yet", last)
			}
		}
	}
	for name, sampled := range c.search.Layout.Topics {
		for p := range sampled.Partitions {
			if one := (model.TopicPartition{Topic: name, Partition: model.Partition(p)}); !sampled.IsInternal && !s.copies(one) {
				return fmt.Errorf("%s does not exist here yet", one)
			}
		}
	}
	for name, ours := range s.topics {
		if !c.search.Layout.Topics.Has(name) || c.search.Layout.Topics[name].ID != [16]byte(s.source.Topics[name].ID) {
			return fmt.Errorf("topic %s has just been deleted at the source", ours.Name)
		}
	}
	return err
}

// checkpoint converts a search result into a checkpoint. It also records the selected topics and partitions that were
// not being copied, so that a failover can distinguish them from those that were created later.
func (s *scope) checkpoint(found *search.Result, layout search.Layout) (*model.MirrorCheckpoint, *detail) {
	c := &model.MirrorCheckpoint{Time: model.TimestampOf(found.Time), Topics: model.CheckpointTopics{}}
	d := &detail{Topics: map[string]topicDetail{}, Behind: slices.Sorted(maps.Keys(found.Groups.Behind))}
	for name, theirs := range s.source.Topics {
		if s.topics[name] == nil {
			if s.filter.Topic(theirs) {
				d.Absent = append(d.Absent, name)
			}
			continue
		}
		none := slices.Repeat([]model.Offset{model.NoOffset}, theirs.Partitions)
		bounds := model.CheckpointTopic{Starts: none, Ends: slices.Clone(none)}
		topic := topicDetail{
			Epochs: make([]model.LeaderEpoch, theirs.Partitions), Commit: map[model.Partition][]model.ProducerID{},
			Groups: map[string]groupDetail{},
		}
		for index, sampled := range layout.Topics[name].Partitions {
			p := model.TopicPartition{Topic: name, Partition: model.Partition(index)}
			bound := found.Cut.Partitions[p]
			bounds.Starts[index] = found.Starts[p]
			bounds.Ends[index] = bound.End
			topic.Epochs[index] = model.LeaderEpoch(sampled.LeaderEpoch)
			if len(bound.Commit) > 0 {
				topic.Commit[p.Partition] = bound.Commit
			}
		}
		c.Topics[s.topics[name].ID] = bounds
		d.Topics[name] = topic
	}
	slices.Sort(d.Absent)
	for key, offset := range found.Groups.Offsets {
		groups := d.Topics[key.Topic].Groups
		if groups[key.Group].Offsets == nil {
			groups[key.Group] = groupDetail{Offsets: map[model.Partition]model.Offset{}, Metadata: map[model.Partition][]byte{}}
		}
		groups[key.Group].Offsets[key.Partition] = offset.Offset
		if offset.Metadata != "" {
			groups[key.Group].Metadata[key.Partition] = []byte(offset.Metadata)
		}
	}
	return c, d
}
