package copyback

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
)

// groupsAtOnce is how many groups are copied at the same time.
const groupsAtOnce = 16

// Group is the outcome of copying one group's offsets.
type Group struct {
	Group   string `json:"group"`
	Offsets int    `json:"offsets"` // how many were committed at Kafka
	// Problem, if not empty, says why the group might not resume at Kafka from its position in chronik.
	Problem string `json:"problem,omitempty"`
}

// CommitGroups translates the selected groups' offsets and commits them at Kafka. Call it after Finish. Groups without
// offsets in the copied topics are omitted. If an earlier run had finished a partition, a higher offset at Kafka is
// kept, since a consumer may have advanced there.
func (c *Copier) CommitGroups(ctx context.Context, selected func(group string) bool) ([]Group, error) {
	var listed kadm.ListedGroups
	err := withRetries(ctx, func() (err error) {
		listed, err = c.chronik.ListGroups(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	all := listed.Sorted()
	results := make([]*Group, len(all))
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(groupsAtOnce)
	for i, g := range all {
		if !selected(g.Group) {
			continue
		}
		running.Go(func() error {
			err := withRetries(ctx, func() (err error) {
				results[i], err = c.commitGroup(ctx, g)
				return err
			})
			if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable {
				results[i] = &Group{Group: g.Group, Problem: err.Error()}
				err = nil
			}
			return err
		})
	}
	if err := running.Wait(); err != nil {
		return nil, fmt.Errorf("copy the groups' offsets: %w", err)
	}
	groups := []Group{}
	for _, g := range results {
		if g != nil {
			groups = append(groups, *g)
		}
	}
	return groups, nil
}

// commitGroup copies one group's offsets. It returns nil if the group has no offset in the copied partitions.
func (c *Copier) commitGroup(ctx context.Context, g kadm.ListedGroup) (*Group, error) {
	if g.ProtocolType == "share" {
		return &Group{Group: g.Group, Problem: "a share group's state is not copied"}, nil
	}
	atChronik, err := fetchOffsets(kadm.RequireStable(ctx), c.chronik, g.Group)
	if err != nil {
		return nil, err
	}
	atChronik.KeepFunc(func(o kadm.OffsetResponse) bool {
		return o.At >= 0 && c.partitions[partitionKey{o.Topic, o.Partition}] != nil
	})
	if len(atChronik) == 0 {
		return nil, nil
	}
	atKafka, err := fetchOffsets(ctx, c.kafka, g.Group)
	if err != nil {
		return nil, err
	}
	result := &Group{Group: g.Group}
	offsets := kadm.Offsets{}
	atChronik.Each(func(o kadm.OffsetResponse) {
		p := c.partitions[partitionKey{o.Topic, o.Partition}]
		translated := p.offsets.translate(o.At, p.finalEnds.Kafka)
		if existing, ok := atKafka.Lookup(o.Topic, o.Partition); !ok || !p.finishedEarlier || existing.At < translated {
			// Kafka knows none of chronik's leader epochs.
			offsets.Add(kadm.Offset{
				Topic: o.Topic, Partition: o.Partition, At: translated, LeaderEpoch: -1, Metadata: o.Metadata,
			})
			result.Offsets++
		}
	})
	if g.State != "Empty" && g.State != "Dead" {
		result.Problem = "it still has members at chronik; stop them, and run the command again before they start at Kafka"
	}
	if len(offsets) == 0 {
		return result, nil
	}
	committed, err := c.kafka.CommitOffsets(ctx, g.Group, offsets)
	if err == nil {
		err = committed.Error()
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.RebalanceInProgress) {
		return &Group{Group: g.Group, Problem: "it has members at Kafka, and keeps its offsets there"}, nil
	}
	return result, err
}

// fetchOffsets returns a group's committed offsets. An unknown group has none.
func fetchOffsets(ctx context.Context, c *client.Cluster, group string) (kadm.OffsetResponses, error) {
	offsets, err := c.FetchOffsets(ctx, group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	if err == nil {
		err = offsets.Error()
	}
	return offsets, err
}
