package api

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// deadNodes is a fake of Others that suspects some nodes.
type deadNodes struct {
	others
	dead []model.NodeID
}

func (d deadNodes) Suspected(node model.NodeID) bool { return slices.Contains(d.dead, node) }

func TestMetadataWaitsLongerOnlyForAnElectionThatCanSucceed(t *testing.T) {
	ledBy := func(leader model.NodeID) *meta.Image {
		all := []model.NodeID{1, 2, 3}
		image, err := threeBrokers(t).After([]meta.Record{
			&meta.PartitionRecord{Topic: model.TopicID{1}, Index: 3, Partition: meta.Partition{Replicas: all, ISR: all, Leader: leader}},
		}, 2)
		require.NoError(t, err)
		return image
	}
	replicated := func(image *meta.Image) iter.Seq[*meta.Partition] {
		return slices.Values([]*meta.Partition{&image.Topics.ByName("t").Partitions[3]})
	}
	for name, c := range map[string]struct {
		leader         model.NodeID
		dead           []model.NodeID
		election, wait time.Duration
	}{
		"the leader lives":        {2, []model.NodeID{3}, time.Hour, 0},
		"the leader is dead":      {3, []model.NodeID{3}, time.Second, time.Second},
		"the election has begun":  {model.NoNode, []model.NodeID{3}, time.Second, time.Second},
		"too few replicas live":   {3, []model.NodeID{2, 3}, time.Hour, electionWaitMax},
		"the election never ends": {model.NoNode, nil, time.Hour, failoverRoundsMax * electionWaitMax},
	} {
		before, after := ledBy(c.leader), ledBy(1)
		synctest.Test(t, func(t *testing.T) {
			began, elected := time.Now(), time.After(c.election)
			h := &Handler{Services: Services{Node: 1, Others: deadNodes{dead: c.dead}, Stopping: t.Context()}}
			h.AwaitImage = func(ctx context.Context, _ func(*meta.Image) bool) (*meta.Image, error) {
				select {
				case <-elected:
					return after, nil
				case <-ctx.Done():
					return before, ctx.Err()
				}
			}
			got := h.awaitFailover(t.Context(), began, before, replicated)
			if waited := time.Since(began); waited != c.wait || (got == after) != (c.wait == c.election) {
				t.Errorf("%s: waited %s, want %s; names the new leader: %v", name, waited, c.wait, got == after)
			}
		})
	}
}
