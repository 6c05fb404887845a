package sites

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
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// Site is a Kafka or chronik cluster, with clients that are connected to it.
type Site struct {
	*cluster.Cluster
	Client *kgo.Client
	Admin  *kadm.Client
}

// CreateTopic makes a topic with a replica on each node, and waits for its leaders. Each setting is name=value.
func (s *Site) CreateTopic(c *harness.Check, topic string, partitions int32, settings ...string) {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	_, err := s.Admin.CreateTopic(c.Ctx, partitions, int16(len(s.Nodes)), configs, topic)
	c.NoError(err)
	c.Await(func() error { _, err := s.EndOffsets(c.Ctx, topic); return err })
}

// EndOffsets returns the high watermark of each partition.
func (s *Site) EndOffsets(ctx context.Context, topic string) ([]int64, error) {
	return offsetsByPartition(s.Admin.ListEndOffsets(ctx, topic))
}

// offsetsByPartition returns the offsets of one topic, by partition.
func offsetsByPartition(listed kadm.ListedOffsets, err error) ([]int64, error) {
	if err := errors.Join(err, listed.Error()); err != nil {
		return nil, err
	}
	var offsets []int64
	for _, partitions := range listed {
		for p := range int32(len(partitions)) {
			offsets = append(offsets, partitions[p].Offset)
		}
	}
	return offsets, harness.ErrorUnless(len(offsets) > 0, "the topic has no partitions")
}

// WriteNumbers writes the numbers in batches of five, with ten keys in rotation. A zero time means now.
func WriteNumbers(c *harness.Check, client *kgo.Client, to workload.Write, at time.Time) {
	ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
	defer cancel()
	for batch := range slices.Chunk(checks.Numbers(to.First, to.Last), 5) {
		var records []*kgo.Record
		for _, n := range batch {
			records = append(records, &kgo.Record{Topic: to.Topic, Partition: int32(to.Partition), Timestamp: at,
				Key: fmt.Append(nil, "key-", c.Number(n)%10), Value: []byte(n + strings.Repeat(" ", 50))})
		}
		c.NoError(client.ProduceSync(ctx, records...).FirstErr())
	}
}
