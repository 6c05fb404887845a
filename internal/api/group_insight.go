package api

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
)

// GroupInsight is what chronik's own tools ask of groups, and what lets them take a change back.
type GroupInsight interface {
	Standings(ctx context.Context, ids ...string) []group.Standing
	WatchLag()
	Trend(id string, shown func(topic string) bool) insight.Trend
	Past(ctx context.Context, id string) (insight.Past, error)
	KeepShareStarts(ctx context.Context, by undo.Author, id string, why undo.Reason, states []sharestate.Result) error
}

func (c call) author() undo.Author {
	return undo.Author{ClientID: c.ClientID, Connection: c.Conn.Number}
}

// addInsight answers the questions of package insight, for the groups whose offsets the client has
// got. A group is answered once, else a few bytes could ask for a large one again and again.
func (c call) addInsight(ctx context.Context, asked []kmsg.OffsetFetchRequestGroup, answers []kmsg.OffsetFetchResponseGroup) {
	var lagging map[string]int
	for i := range answers {
		switch question := insight.Asked(&asked[i]); {
		case answers[i].ErrorCode != 0:
		case question == insight.OfPast && i == 0:
			c.addPast(ctx, &answers[i])
		case question == insight.OfTrend && i == 0:
			insight.Answer(&answers[i], c.h.Groups.Trend(asked[i].Group, func(topic string) bool { return c.shows(acl.Topic, topic) }))
		case question == insight.OfLag:
			if lagging == nil {
				lagging = make(map[string]int)
			}
			lagging[asked[i].Group] = i
		}
	}
	if lagging == nil {
		return
	}
	for _, g := range c.h.Groups.Standings(ctx, slices.Collect(maps.Keys(lagging))...) {
		i := lagging[g.ID]
		if insight.Watched(&asked[i]) {
			c.h.Groups.WatchLag()
			insight.TellMembers(&answers[i], g.Members)
		}
		insight.Answer(&answers[i], slices.DeleteFunc(g.Lag, func(p insight.PartitionLag) bool { return !c.shows(acl.Topic, p.Topic) }))
	}
}

func (c call) addPast(ctx context.Context, answer *kmsg.OffsetFetchResponseGroup) {
	past, err := c.h.Groups.Past(ctx, answer.Group)
	if err != nil {
		answer.ErrorCode = coordinator.CodeOf(err).Code
		return
	}
	for i, kept := range past.Kept {
		past.Kept[i].Before = slices.DeleteFunc(kept.Before, func(o insight.Offset) bool { return !c.shows(acl.Topic, o.Topic) })
	}
	past.Kept = slices.DeleteFunc(past.Kept, func(k insight.Kept) bool { return len(k.Before) == 0 })
	if !c.sees(acl.Describe, acl.Cluster, acl.ClusterName) {
		for i := range past.Changes {
			past.Changes[i].Detail = "" // it may name any topic
		}
	}
	insight.Answer(answer, past)
}
