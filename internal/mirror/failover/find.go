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
	// searchWait is how long a search waits for a transaction. It is longer than Kafka's default transaction.timeout.ms.
	searchWait = 90 * time.Second
	// absentWait is how long checkpoints wait for a new topic or partition of the source to be created here. Without it they
	// would split its transactions; but it may never come, as when its name is taken.
	absentWait = 15 * time.Second
)

// scope is what a search covers: the partitions that are copied.
type scope struct {
	source *site.Description
	filter *site.Filter
	topics map[string]*meta.Topic // those that follow a topic that the source still has
}

// copies reports whether a partition is copied.
func (s *scope) copies(name model.TopicPartition) bool {
	t := s.topics[name.Topic]
	return t != nil && int(name.Partition) < len(t.Partitions) && t.MirroredOf(name.Partition).Halt == ""
}

// covers also accepts what the source has created since it was described, so that the search notices that.
func (s *scope) covers(name model.TopicPartition) bool {
	switch t, known := s.source.Topics[name.Topic]; {
	case !known:
		return s.filter.Topic(site.Topic{Name: name.Topic})
	case name.Partition == search.WholeTopic || int(name.Partition) >= t.Partitions:
		return s.topics[name.Topic] != nil
	}
	return s.copies(name)
}

// find returns a cut of the source as a checkpoint, and the detail that belongs into it.
func (t *taker) find(ctx context.Context) (*model.MirrorCheckpoint, *detail, error) {
	s, err := t.survey(ctx)
	if err != nil {
		t.answering = time.Time{}
		return nil, nil, err
	}
	if err := t.checkComplete(s, time.Now()); err != nil {
		return nil, nil, err
	}
	t.search.Deadline = time.Now().Add(searchWait)
	found, err := t.search.Find(ctx)
	if errors.Is(err, search.ErrGroups) && site.Refused(err) {
		t.search.Groups = nil
		found, err = t.search.Find(ctx)
	}
	t.noteAnswer(found.Stable != nil)
	if err != nil {
		return nil, nil, err
	}
	checkpoint, d := s.checkpoint(&found, t.search.Layout)
	spec := t.Meta().Spec
	d.Patterns = model.MirrorSpec{
		Topics: spec.Topics, ExcludedTopics: spec.ExcludedTopics, Groups: spec.Groups, ExcludedGroups: spec.ExcludedGroups,
	}
	d.NoGroups = t.search.Groups == nil
	return checkpoint, d, nil
}

func (t *taker) noteAnswer(answered bool) {
	if !answered {
		t.answering = time.Time{}
	} else if t.answering.IsZero() {
		t.answering = time.Now()
	}
}

// survey asks the source for its topics and their leaders, and prepares the search.
func (t *taker) survey(ctx context.Context) (*scope, error) {
	source, err := t.Describe(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.CheckIdentity(source); err != nil {
		return nil, err
	}
	s := &scope{source: source, filter: t.Filter, topics: map[string]*meta.Topic{}}
	for _, topic := range t.Topics(model.MirrorFollowing) {
		if theirs, ok := source.Topics[topic.Name]; ok && (topic.Mirror.SourceID.IsZero() || theirs.ID == topic.Mirror.SourceID) {
			s.topics[topic.Name] = topic
		}
	}
	mirror := t.Meta()
	t.search.Covers = s.covers
	t.search.Groups = func(id string) bool { return t.Filter.Group(id) && !site.HasMoved(mirror, id) }
	if t.search.Layout, err = t.search.FetchLayout(ctx, t.Source); err != nil {
		return nil, err
	}
	t.search.Reader.Known = t.search.Layout.Topics
	return s, t.search.Layout.CheckLeaders()
}

// checkComplete fails while the source has a new topic or partition that is about to be created here.
func (t *taker) checkComplete(s *scope, now time.Time) (err error) {
	before, image := t.absent, t.Image()
	t.absent = map[model.TopicPartition]time.Time{}
	for name, theirs := range s.source.Topics {
		last := model.TopicPartition{Topic: name, Partition: model.Partition(theirs.Partitions - 1)}
		ours := s.topics[name]
		if ours != nil && len(ours.Partitions) < theirs.Partitions || s.filter.Topic(theirs) && image.Topics.ByName(name) == nil {
			t.absent[last] = now
			if since, ok := before[last]; ok {
				t.absent[last] = since
			}
			if now.Sub(t.absent[last]) < absentWait {
				err = fmt.Errorf("%s does not exist here yet", last)
			}
		}
	}
	for name, sampled := range t.search.Layout.Topics {
		for p := range sampled.Partitions {
			if one := (model.TopicPartition{Topic: name, Partition: model.Partition(p)}); !sampled.IsInternal && !s.copies(one) {
				return fmt.Errorf("%s does not exist here yet", one)
			}
		}
	}
	for name, ours := range s.topics {
		if !t.search.Layout.Topics.Has(name) || t.search.Layout.Topics[name].ID != [16]byte(s.source.Topics[name].ID) {
			return fmt.Errorf("topic %s has just been deleted at the source", ours.Name)
		}
	}
	return err
}

// checkpoint converts the result of a search. It names everything that the source had, so that the rest is known to be newer.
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
			bounds.Starts[index], bounds.Ends[index], topic.Epochs[index] = found.Starts[p], bound.End, model.LeaderEpoch(sampled.LeaderEpoch)
			if len(bound.Commit) > 0 {
				topic.Commit[p.Partition] = bound.Commit
			}
		}
		c.Topics[s.topics[name].ID], d.Topics[name] = bounds, topic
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
