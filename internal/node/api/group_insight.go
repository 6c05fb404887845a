package api

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/security/acl"
)

// GroupInsight gives chronik's own tools the lag and the history of groups, and saves the offsets that an undo
// restores.
type GroupInsight interface {
	MeasureLag(ctx context.Context, ids ...string) []group.LagSummary
	WatchLag()
	Trend(id string, shown func(topic string) bool) insight.Trend
	Past(ctx context.Context, id string) (insight.Past, error)
	SaveShareStarts(ctx context.Context, by undo.Author, id string, why undo.Reason, states []sharestate.Result) error
}

func (c call) author() undo.Author {
	return undo.Author{ClientID: c.ClientID, Connection: c.Conn.Number}
}

// addInsight answers the tagged fields of package insight, for the groups whose offsets were returned without an error.
// Each group is answered once; otherwise a small request could ask for a large group many times.
func (c call) addInsight(ctx context.Context, asked []kmsg.OffsetFetchRequestGroup, answers []kmsg.OffsetFetchResponseGroup) {
	var lagging map[string]int
	for i := range answers {
		switch question := insight.ParseRequest(&asked[i]); {
		case answers[i].ErrorCode != 0:
		case question == insight.OfPast && i == 0:
			c.addHistory(ctx, &answers[i])
		case question == insight.OfTrend && i == 0:
			insight.PutResponse(&answers[i], c.h.Groups.Trend(asked[i].Group, func(topic string) bool { return c.mayList(acl.Topic, topic) }))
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
	for _, g := range c.h.Groups.MeasureLag(ctx, slices.Collect(maps.Keys(lagging))...) {
		i := lagging[g.ID]
		if insight.Watched(&asked[i]) {
			c.h.Groups.WatchLag()
			insight.PutMembers(&answers[i], g.Members)
		}
		hidden := func(p insight.PartitionLag) bool { return !c.mayList(acl.Topic, p.Topic) }
		insight.PutLag(&answers[i], slices.DeleteFunc(g.Lag, hidden))
	}
}

// addHistory adds a group's rebalance history and earlier offsets, without the topics that the client may not describe.
func (c call) addHistory(ctx context.Context, answer *kmsg.OffsetFetchResponseGroup) {
	past, err := c.h.Groups.Past(ctx, answer.Group)
	if err != nil {
		answer.ErrorCode = coordinator.CodeOf(err).Code
		return
	}
	for i, saved := range past.OffsetChanges {
		past.OffsetChanges[i].Before = slices.DeleteFunc(saved.Before, func(o insight.Offset) bool { return !c.mayList(acl.Topic, o.Topic) })
	}
	past.OffsetChanges = slices.DeleteFunc(past.OffsetChanges, func(k insight.OffsetChange) bool { return len(k.Before) == 0 })
	if !c.hasRight(acl.Describe, acl.Cluster, acl.ClusterName) {
		for i := range past.Changes {
			past.Changes[i].Detail = "" // it may name any topic
		}
	}
	insight.PutResponse(answer, past)
}
