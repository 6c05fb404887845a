package harness

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// PromptDeletion returns the settings with which Kafka frees the disk within seconds, instead of minutes.
func PromptDeletion() []string { return nodes.KafkaSettings("log.retention.check.interval.ms=1000") }

// Purge removes all records of idle topics from the disks of Kafka nodes that have PromptDeletion. It uses retention,
// because DeleteRecords keeps the active segments.
func (c *Cluster) Purge(ctx context.Context, topics ...string) error {
	retain := func(ms string) error {
		for _, topic := range topics {
			// Kafka's controller can stall for seconds after a load, while the disk writes the load's records.
			set := func(ctx context.Context) error { return c.View.SetTopic(ctx, 1, topic, "retention.ms", ms) }
			if err := cluster.Await(ctx, createTimeout, 100*time.Millisecond, set); err != nil {
				return fmt.Errorf("purge %s: %w", topic, err)
			}
		}
		return nil
	}
	if err := retain("2000"); err != nil { // new records outlast the time that a node needs to learn of the second change
		return err
	}
	err := cluster.Await(ctx, createTimeout, 100*time.Millisecond, func(ctx context.Context) error {
		for i := range c.Connection().Servers {
			for _, topic := range topics {
				bytes, err := c.View.Bytes(ctx, i+1, topic)
				if err != nil {
					return err
				}
				if bytes > 0 {
					return fmt.Errorf("purge %s: node %d still has %d bytes", topic, i+1, bytes)
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return retain("-1")
}
