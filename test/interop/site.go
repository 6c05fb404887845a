package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// site is a cluster of either kind, with clients.
type site struct {
	*cluster.Cluster
	client *kgo.Client
	admin  *kadm.Client
}

// createTopic makes a topic with a replica on each node, and waits for its leaders. Each setting is name=value.
func (s *site) createTopic(c *check, topic string, partitions int32, settings ...string) {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	_, err := s.admin.CreateTopic(c.Ctx, partitions, int16(len(s.Nodes)), configs, topic)
	c.NoError(err)
	c.await(func() error { _, err := s.ends(c.Ctx, topic); return err })
}

// ends returns the high watermark of each partition.
func (s *site) ends(ctx context.Context, topic string) ([]int64, error) {
	return inOrder(s.admin.ListEndOffsets(ctx, topic))
}

// inOrder returns the offsets of one topic, by partition.
func inOrder(listed kadm.ListedOffsets, err error) ([]int64, error) {
	if err := errors.Join(err, listed.Error()); err != nil {
		return nil, err
	}
	var offsets []int64
	for _, partitions := range listed {
		for p := range int32(len(partitions)) {
			offsets = append(offsets, partitions[p].Offset)
		}
	}
	return offsets, errorUnless(len(offsets) > 0, "the topic has no partitions")
}

// writeNumbers writes the numbers in batches of five, with ten keys in rotation. A zero time means now.
func writeNumbers(c *check, client *kgo.Client, to write, at time.Time) {
	ctx, cancel := context.WithTimeout(c.Ctx, settleMax)
	defer cancel()
	for batch := range slices.Chunk(numbers(to.first, to.last), 5) {
		var records []*kgo.Record
		for _, n := range batch {
			records = append(records, &kgo.Record{Topic: to.topic, Partition: int32(to.partition), Timestamp: at,
				Key: fmt.Append(nil, "key-", c.Number(n)%10), Value: []byte(n + strings.Repeat(" ", 50))})
		}
		c.NoError(client.ProduceSync(ctx, records...).FirstErr())
	}
}
