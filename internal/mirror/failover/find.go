package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

// searchWait is how long the search for a consistent cut waits for open transactions to end. It is longer than Kafka's
// default transaction.timeout.ms.
const searchWait = 90 * time.Second

// candidate is a checkpoint that is being taken. Its detail is not yet packed.
type candidate struct {
	*target
	source *site.Description
	local  []*meta.Topic          // all of the mirror's topics
	topics map[string]*meta.Topic // the following topics that the source describes, by name
	// before has the copies' states from before the search.
	before map[fetch.ID]fetch.State
	// late has the partitions that do not have the cut's state in this cluster, each with the reason.
	late map[model.TopicPartition]string
}

// copies reports whether a partition exists here, follows the source, and is not halted.
func (c *candidate) copies(name model.TopicPartition) bool {
	t := c.topics[name.Topic]
	return t != nil && int(name.Partition) < len(t.Partitions) && t.MirroredOf(name.Partition).Halt == ""
}

// covers reports whether the search includes a partition. Besides the copied partitions, it accepts those that the
// source has created since c.source was read, so that checkLayout notices them.
func (c *candidate) covers(name model.TopicPartition) bool {
	switch t, known := c.source.Topics[name.Topic]; {
	case !known:
		return c.filter.Topic(site.Topic{Name: name.Topic})
	case name.Partition == search.WholeTopic || int(name.Partition) >= t.Partitions:
		return c.topics[name.Topic] != nil
	}
	return c.copies(name)
}

// Reasons in candidate.late.
const (
	offlineAtSource = "is offline at the source"
	offlineHere     = "is offline in this cluster"
	notCreated      = "does not exist here yet"
	notDescribed    = "is not described by the source"
	sourceHasLost   = "has lost records at the source"
	behind          = "is behind the source"
	notTruncatable  = "was compacted, deleted or tiered beyond the cut before it was copied"
)

// find searches the source for a consistent cut. If the source refuses the requests for group offsets, or keeps failing
// them, the candidate has none.
func (c *checkpointer) find(ctx context.Context, before map[fetch.ID]fetch.State) (*candidate, error) {
	next, err := c.prepareSearch(ctx, before)
	if err != nil {
		return nil, err
	}
	c.search.Deadline = time.Now().Add(searchWait)
	c.search.Waiting = func(p *cut.Pending) { c.recordWait(ctx, errors.New(p.String())) }
	found, err := c.search.Find(ctx)
	if errors.Is(err, search.ErrGroups) && (site.Refused(err) || !c.patient()) {
		c.search.Groups = nil
		found, err = c.search.Find(ctx)
	}
	if err != nil {
		return nil, err
	}
	next.convert(&found, c.search.Layout)
	next.NoGroups = c.search.Groups == nil
	next.findLate(c.Image(), c.Meta(), c.search.Layout)
	return next, nil
}

// findLate sets c.late to the partitions for which there is no point in waiting.
func (c *candidate) findLate(image *meta.Image, mirror *meta.Mirror, layout search.Layout) {
	c.late = map[model.TopicPartition]string{}
	for name, theirs := range c.source.Topics {
		ours := c.topics[name]
		due := c.filter.Topic(theirs) && image.Topics.ByName(name) == nil && !mirror.WasPromoted(name) // that one is not copied again
		if due || ours != nil && len(ours.Partitions) < theirs.Partitions {
			c.late[model.TopicPartition{Topic: name, Partition: model.Partition(max(theirs.Partitions-1, 0))}] = notCreated
		}
	}
	for _, t := range c.local {
		if c.topics[t.Name] == nil && t.Mirror.Phase == model.MirrorFollowing && t.MirroredOf(0).Halt == "" {
			c.late[model.TopicPartition{Topic: t.Name}] = notDescribed
		}
	}
	for name, p := range layout.All() {
		if p.Leader < 0 {
			c.late[name] = offlineAtSource
		} else if t := c.topics[name.Topic]; t != nil && c.end(t, name.Partition) < c.before[idOf(t, name.Partition)].End {
			c.late[name] = sourceHasLost // a failover to this cut would remove their only copy
		}
	}
}

func idOf(t *meta.Topic, p model.Partition) fetch.ID { return fetch.ID{Topic: t.ID, Partition: p} }

// prepareSearch requests the source's topics and leaders, and configures c.search for the mirrored partitions and
// groups. The candidate that it returns has no cut yet.
func (c *checkpointer) prepareSearch(ctx context.Context, before map[fetch.ID]fetch.State) (*candidate, error) {
	source, err := c.DescribeOwn(ctx)
	if err != nil {
		return nil, err
	}
	spec := c.Meta().Spec
	next := &candidate{source: source, local: c.Image().Topics.OfMirror(c.Name), topics: map[string]*meta.Topic{}, before: before}
	next.target = &target{filter: c.Filter, detail: &detail{Topics: map[string]topicDetail{}, Patterns: model.MirrorSpec{
		Topics: spec.Topics, ExcludedTopics: spec.ExcludedTopics, Groups: spec.Groups, ExcludedGroups: spec.ExcludedGroups,
	}}}
	copied := map[string]bool{}
	for _, t := range next.local {
		copied[t.Name] = true
		theirs, exists := source.Topics[t.Name]
		same := exists && theirs.Err == nil && (t.Mirror.SourceID.IsZero() || theirs.ID == t.Mirror.SourceID)
		if same && t.Mirror.Phase == model.MirrorFollowing && !t.MirroredOf(0).Cause().Absent() {
			next.topics[t.Name] = t
		}
	}
	for _, name := range slices.Sorted(maps.Keys(source.Topics)) {
		if c.Filter.Topic(source.Topics[name]) && !copied[name] {
			next.Absent = append(next.Absent, name)
		}
	}
	c.logFailure(c.Note(ctx, note.Uncopied.Set(next.Absent)))
	c.search.Covers = next.covers
	c.search.Groups = func(id string) bool { return c.Filter.Group(id) && !c.HasMovedEntirely(id) }
	if c.search.Layout, err = c.search.FetchLayout(ctx, c.Source); err != nil {
		return nil, err
	}
	if !c.patient() || len(c.late) > 0 { // a leader may be unreachable although the metadata names it
		c.search.SkipUnavailable(ctx)
	}
	c.search.Reader.Known = c.search.Layout.Topics
	return next, next.checkLayout(c.search.Layout)
}

// checkLayout fails if the source's topics have changed while the search was prepared.
func (c *candidate) checkLayout(layout search.Layout) error {
	for name := range layout.All() {
		if name.Topic != search.OffsetsTopic && !c.copies(name) {
			return fmt.Errorf("%s has just been created at the source", name)
		}
	}
	for name := range c.topics {
		if !layout.Topics.Has(name) || layout.Topics[name].ID != [16]byte(c.source.Topics[name].ID) {
			return fmt.Errorf("topic %s has just been deleted at the source", name)
		}
	}
	return nil
}

// convert gives the candidate the cut that a search has found. It also records the selected topics and partitions that were
// not being copied, so that a failover can distinguish them from those that were created later.
func (c *candidate) convert(found *search.Result, layout search.Layout) {
	c.time = model.TimestampOf(found.Time)
	c.checkpoint = &model.MirrorCheckpoint{Time: c.time, Topics: model.MirrorCheckpointTopics{}}
	for id, err := range found.Groups.Unread {
		if site.Refused(err) {
			found.Groups.Refused = append(found.Groups.Refused, id)
		}
	}
	c.Behind, c.Refused = slices.Sorted(maps.Keys(found.Groups.Behind)), slices.Sorted(slices.Values(found.Groups.Refused))
	for _, ours := range c.local {
		name := ours.Name
		if c.topics[name] == nil {
			c.Absent = append(c.Absent, name)
			if ours.DeletedAtSource() {
				c.Deleted = append(c.Deleted, name)
			}
			continue
		}
		// A partition that exists only here must not pass for one that was created later.
		partitions := max(c.source.Topics[name].Partitions, len(ours.Partitions))
		none := slices.Repeat([]model.Offset{model.NoOffset}, partitions)
		bounds := model.MirrorCheckpointTopic{Starts: none, Ends: slices.Clone(none)}
		topic := topicDetail{
			Epochs: make([]model.LeaderEpoch, partitions), Commit: map[model.Partition][]model.ProducerID{},
			Groups: map[string]groupDetail{}, Queues: map[string]groupDetail{},
		}
		for index, leader := range layout.Topics[name].Partitions {
			p := model.TopicPartition{Topic: name, Partition: model.Partition(index)}
			bound, sampled := found.Cut.Partitions[p]
			if !sampled {
				continue
			}
			bounds.Starts[index], bounds.Ends[index] = found.Starts[p], bound.End
			topic.Epochs[index] = model.LeaderEpoch(leader.LeaderEpoch)
			if len(bound.Commit) > 0 {
				topic.Commit[p.Partition] = bound.Commit
			}
		}
		c.checkpoint.Topics[ours.ID], c.Topics[name] = bounds, topic
	}
	slices.Sort(c.Absent)
	for key, start := range found.Groups.Starts {
		queues := c.Topics[key.Topic].Queues
		if queues[key.Group].Offsets == nil {
			queues[key.Group] = groupDetail{Offsets: map[model.Partition]model.Offset{}}
		}
		queues[key.Group].Offsets[key.Partition] = start
	}
	for key, offset := range found.Groups.Offsets {
		groups := c.Topics[key.Topic].Groups
		if groups[key.Group].Offsets == nil {
			groups[key.Group] = groupDetail{Offsets: map[model.Partition]model.Offset{}, Metadata: map[model.Partition][]byte{}}
		}
		groups[key.Group].Offsets[key.Partition] = offset.Offset
		if offset.Metadata != "" {
			groups[key.Group].Metadata[key.Partition] = []byte(offset.Metadata)
		}
	}
}

const (
	// A source that seems unchanged is still searched after idlePause for each partition, and after idlePauseMax at the latest,
	// in case a mark has missed a change. A search costs about 300 bytes for each partition, so that is 5 kB/s.
	idlePause    = 60 * time.Millisecond
	idlePauseMax = time.Minute
	// offsetsPartitions is the usual size of __consumer_offsets, which a search samples too.
	offsetsPartitions = 50
	// idleSearches is how many searches must follow a change. A broker may have it in its log before it shows it.
	idleSearches = 2
)

// idleness tells that a search would find nothing new, from what the fetchers know and from the source's marks.
type idleness struct {
	topics  []*meta.Topic
	logs    map[fetch.ID]fetch.State
	source  *site.Description
	commits string
	// searches counts the searches that have left nothing in doubt since the fields above changed. The last ended at searched.
	searches int
	searched time.Time
}

// skips takes in the copies' present states, and reports whether a search can be left out.
func (i *idleness) skips(ctx context.Context, m *site.Mirror, logs map[fetch.ID]fetch.State) bool {
	now := idleness{topics: m.Image().Topics.OfMirror(m.Name), logs: logs}
	sameLog := func(a, b fetch.State) bool {
		return a.Verified == b.Verified && a.HighWatermark == b.HighWatermark &&
			a.SourceStart == b.SourceStart && a.SourceEnd == b.SourceEnd && a.SourceStable == b.SourceStable
	}
	pause := min(time.Duration(len(logs)+offsetsPartitions)*idlePause, idlePauseMax)
	if pause > m.Interval() && slices.Equal(now.topics, i.topics) && maps.EqualFunc(logs, i.logs, sameLog) {
		now.source, _ = m.DescribeRecent(ctx)
		if now.source != nil {
			now.commits = m.CommitMark(ctx)
		}
	}
	if now.commits == "" || now.commits != i.commits || now.source != i.source {
		*i = now
	}
	return i.searches >= idleSearches && time.Since(i.searched) < pause
}
