package holdings

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Offsets returns the committed offsets of the consumer groups that the user may list, and the start offsets of such share groups.
// failed has the groups whose offsets cannot be read.
func Offsets(ctx context.Context, c *client.Cluster) (all []mirrorjob.GroupOffset, failed map[string]error, _ error) {
	groups, err := c.ListGroups(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("list the groups: %w", err)
	}
	failed = map[string]error{}
	add := func(id, topic string, partition int32, offset int64, err error) {
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			failed[id] = err
		} else if err == nil && offset >= 0 {
			at := mirrorjob.GroupPartition{Group: id, Topic: topic, Partition: model.Partition(partition)}
			inUse := groups[id].State != "Empty" && groups[id].State != "Dead"
			all = append(all, mirrorjob.GroupOffset{GroupPartition: at, Offset: model.Offset(offset), InUse: inUse})
		}
	}
	var consumerGroups []string
	for _, id := range groups.Groups() {
		if groups[id].ProtocolType != "share" {
			consumerGroups = append(consumerGroups, id)
			continue
		}
		starts, err := client.ShareStarts(ctx, c, id)
		add(id, "", 0, -1, err)
		for _, o := range starts.Sorted() {
			add(id, o.Topic, o.Partition, o.At, nil)
		}
	}
	for id, fetched := range c.FetchManyOffsets(ctx, consumerGroups...) {
		add(id, "", 0, -1, fetched.Err)
		for _, o := range fetched.Fetched.Sorted() {
			add(id, o.Topic, o.Partition, o.At, o.Err)
		}
	}
	return all, failed, nil
}
