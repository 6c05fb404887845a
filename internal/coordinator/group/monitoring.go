package group

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Stats is what the metrics show of a group coordinator.
type Stats struct {
	// Changes counts the changes of groups since the node started. The time for which a rebalance stopped
	// consumption is counted once, under the cause that started the rebalance.
	Changes [TypesEnd][history.CausesEnd]struct {
		Count      int64
		Standstill time.Duration
	}
	Groups map[TypeState]int
	Lags   []LagSummary
}

// TypeState is the pair of labels that groups are counted by.
type TypeState struct {
	Type  Type
	State string
}

// LagSummary is a group's summary with its lag.
type LagSummary struct {
	Summary
	Lag insight.Lag
}

// Progress is how far a group has consumed.
type Progress struct {
	Summary
	// States has one entry for each partition. A committed offset is a share partition's state with nothing but a
	// start offset. For a share group it is empty, since the share coordinator has the states.
	States []sharestate.Result
	// Consumed are the topics of which the group should have an offset in every partition.
	Consumed []*meta.Topic
	// Subscribed are the topics that the members subscribe to, or else those of the last members. It is empty if they are unknown.
	Subscribed []*meta.Topic
	// Starts are the times at which consumption has begun: see history.Log.Starts.
	Starts []time.Time
	// Timeouts are the times at which members have died. A consumer that is restarted before its session ends never empties the group.
	Timeouts []time.Time
	// NeverCommitted is set if the group has no offset at all.
	NeverCommitted bool
}

// AppendProgress appends the progress of the named groups, or of all groups if ids is empty. It leaves out offsets of
// topics that are not in image.
func (s *Groups) AppendProgress(list []Progress, image *meta.Image, ids []string) []Progress {
	wanted := slices.Values(ids)
	if len(ids) == 0 {
		wanted = maps.Keys(s.groups)
	}
	for id := range wanted {
		if g := s.groups[id]; g != nil {
			list = append(list, s.progressOf(g, image))
		}
	}
	return list
}

func (s *Groups) progressOf(g *group, image *meta.Image) Progress {
	p := Progress{Summary: s.summaryOf(g), States: g.offsets.asStates(image), Subscribed: g.subscribed(image)}
	if l := s.histories[g.id]; l != nil {
		p.Starts, p.Timeouts = l.Starts(), l.Timeouts()
	}
	p.NeverCommitted = len(g.offsets) == 0 && p.Type != Share
	// A share group gets a start offset when it fetches. A group that has only ever stored offsets has consumers that choose their partitions.
	switch {
	case p.Type == Share, p.Type == Classic && g.classic.protocolType != consumerProtocol:
	case p.Members > 0:
		p.Consumed = p.Subscribed
	default: // a consumer that fails at its first record in a partition is down most of the time
		p.Consumed = g.offsets.topics(image)
	}
	if len(p.Subscribed) > 0 {
		return p
	}
	for _, id := range g.lastSubscribed {
		if t := image.Topics.ByID(id); t != nil {
			p.Subscribed = append(p.Subscribed, t)
		}
	}
	if p.NeverCommitted && max(len(p.Starts), len(p.Timeouts)) >= insight.StartsOfCrashLoop {
		p.Consumed = p.Subscribed
	}
	return p
}

// uncommittedTopicsMax bounds the topics without offsets in group.lastSubscribed, since no limit on memory counts those.
const uncommittedTopicsMax = 16

// noteSubscribed remembers the members' topics for the time when they have left.
func (g *group) noteSubscribed(image *meta.Image) {
	g.lastSubscribed = nil
	uncommitted := 0
	for _, t := range g.subscribed(image) {
		if g.offsets[t.Name] == nil {
			uncommitted++
		}
		if g.offsets[t.Name] != nil || uncommitted <= uncommittedTopicsMax {
			g.lastSubscribed = append(g.lastSubscribed, t.ID)
		}
	}
}

// subscribed returns the topics that the members subscribe to.
func (g *group) subscribed(image *meta.Image) []*meta.Topic {
	found := make(map[*meta.Topic]bool)
	named := func(names iter.Seq[string]) {
		for name := range names {
			found[image.Topics.ByName(name)] = true
		}
	}
	if g.membership().summary().Members == 0 {
		return nil
	}
	switch m := g.membership().(type) {
	case *classicGroup:
		named(maps.Keys(m.subscribed))
	case *streamsGroup:
		named(maps.Keys(m.subtopologiesOf))
	case *consumerGroup: // the assignment has the topics of regular expressions too
		for _, member := range m.members {
			for _, p := range member.target {
				found[image.Topics.ByID(p.Topic)] = true
			}
		}
	}
	delete(found, nil)
	return slices.Collect(maps.Keys(found))
}

// topics returns the topics of image that have offsets.
func (o offsets) topics(image *meta.Image) (topics []*meta.Topic) {
	for name, partitions := range o {
		t := image.Topics.ByName(name)
		for _, one := range partitions {
			if t != nil && one.isOf(t.ID) {
				topics = append(topics, t)
				break
			}
		}
	}
	return topics
}

func (o offsets) asStates(image *meta.Image) (states []sharestate.Result) {
	for name, partitions := range o {
		t := image.Topics.ByName(name)
		for p, one := range partitions {
			if t != nil && one.isOf(t.ID) {
				states = append(states, sharestate.Result{
					Topic: t.ID, Partition: p, Start: one.offset,
					Recent: one.moves.recent, HasRecent: !one.mirrored,
					CommitInterval: time.Duration(min(one.moves.gapsMs[0], one.moves.gapsMs[1])) * time.Millisecond,
				})
			}
		}
	}
	return states
}

// History returns a group's summary and its latest changes, oldest first.
func (s *Groups) History(id string) (Summary, []history.Change, error) {
	g := s.groups[id]
	if g == nil {
		return Summary{}, nil, kerr.GroupIDNotFound
	}
	return s.summaryOf(g), s.historyOf(id).Changes(), nil
}

func (s *Groups) summaryOf(g *group) Summary {
	summary := g.membership().summary()
	if l := s.histories[g.id]; l != nil {
		summary.Last = l.Last()
	}
	return summary
}
