package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
)

func undeleteCommand(env *cli.Env) *cobra.Command {
	var id string
	cmd := &cobra.Command{
		Use: "undelete [TOPIC]", Short: "Restore a soft-deleted topic, or list the soft-deleted topics",
		Long: `Restore a soft-deleted topic with its records, settings and id. Without a name, list the
soft-deleted topics. This needs a chronik cluster, and the CREATE and DELETE ACLs on the topic.

A deleted topic is kept for delete.topic.grace.ms, by default one hour, unless a disk needs the
space. A tiered topic comes back with its records in the object store. If a transaction had written
to the topic and was still open at the deletion, that transaction is aborted in all its topics.

After an internal topic is deleted, the cluster may create a new one of the same name. Restoring the
old topic then soft-deletes the new one.`,
		Example: "  chronik topic undelete\n  chronik topic undelete orders",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: env.Complete(softDeletedNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if id != "" && len(args) == 0 {
				return cli.Usagef("--id needs the topic's name too")
			}
			c, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			deleted, err := softDeletedTopics(cmd.Context(), c)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return printSoftDeleted(env, deleted)
			}
			topic, err := chooseSoftDeleted(deleted, args[0], id)
			if err != nil {
				return err
			}
			return undelete(cmd.Context(), env, c, topic)
		},
	}
	cmd.Flags().StringVar(&id, "id", "", "the topic's `id`, if several deleted topics have the same name")
	return cmd
}

// softDeletedTopics asks the brokers directly until one answers, because kgo may answer Metadata from its cache.
func softDeletedTopics(ctx context.Context, c *client.Cluster) (deleted []model.SoftDeletedTopic, err error) {
	brokers, err := c.ListBrokers(ctx)
	if err == nil && len(brokers) == 0 {
		err = errors.New("no node serves clients")
	}
	for _, b := range brokers {
		if deleted, err = client.SoftDeletedTopics(ctx, c.Broker(b.NodeID)); err == nil {
			break
		}
	}
	return deleted, err
}

func softDeletedNames(ctx context.Context, c *client.Cluster) ([]string, error) {
	deleted, err := softDeletedTopics(ctx, c)
	names := make([]string, len(deleted))
	for i := range deleted {
		names[i] = deleted[i].Name
	}
	return distinct(names), err
}

func printSoftDeleted(env *cli.Env, deleted []model.SoftDeletedTopic) error {
	return env.Print(deleted, func(p *cli.Page) {
		rows := p.Table("topic", "id", "partitions", "deleted", "until", "obstacle")
		for _, t := range deleted {
			rows.Row(t.Name, t.ID, t.Partitions, t.Deleted.Format(time.RFC3339), t.Until.Format(time.RFC3339), t.Obstacle)
		}
	})
}

// chooseSoftDeleted picks the topic to restore. If several have the name it fails rather than guess: the newest was
// often auto-created by a client that asked for the deleted one.
func chooseSoftDeleted(deleted []model.SoftDeletedTopic, name, id string) (none model.SoftDeletedTopic, _ error) {
	deleted = slices.DeleteFunc(deleted, func(t model.SoftDeletedTopic) bool { return t.Name != name || id != "" && t.ID != id })
	switch {
	case len(deleted) == 1:
		return deleted[0], nil
	case len(deleted) > 1:
		return none, fmt.Errorf("%d deleted topics were called %q: `chronik topic undelete` lists them; the oldest is --id=%s",
			len(deleted), name, deleted[0].ID)
	case id != "":
		return none, fmt.Errorf("no deleted topic %q has the id %s: `chronik topic undelete` lists those that are kept", name, id)
	}
	return none, fmt.Errorf("no deleted topic %q is kept: "+
		"topics are kept for delete.topic.grace.ms, unless a disk needs the space", name)
}

// undelete restores a topic, and waits until all its partitions can be read.
func undelete(ctx context.Context, env *cli.Env, c *client.Cluster, topic model.SoftDeletedTopic) error {
	err := client.Undelete(ctx, c, topic.Name, topic.ID)
	if err := printOutcomes(env, []outcome{outcomeOf(topic.Name, "undeleted", err)}); err != nil {
		return err
	}
	defer env.Progress("waiting for leaders", 0).Done()
	c.AwaitPartitions(ctx, map[string]int32{topic.Name: int32(topic.Partitions)})
	ctx, cancel := context.WithTimeout(ctx, env.Timeout())
	defer cancel()
	// Until a node has seen the undelete, it may serve the other topic of that name. Listing soft-deleted topics makes it catch up.
	brokers, _ := c.ListBrokers(ctx) // the loop below reports a cluster that does not answer
	for _, b := range brokers {
		asking, cancel := context.WithTimeout(ctx, time.Second)
		_, _ = client.SoftDeletedTopics(asking, c.Broker(b.NodeID))
		cancel()
	}
	err = retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}.Until(ctx, func() bool {
		ends, err := c.ListEndOffsets(ctx, topic.Name)
		return err == nil && ends.Error() == nil && len(ends[topic.Name]) >= topic.Partitions
	})
	if err != nil {
		return fmt.Errorf("%s is back, but not all partitions can be read yet: "+
			"their nodes are down, still check them, or have lost them; "+
			"see `%s` and the nodes' logs", topic.Name, printable.Command("chronik topic describe %s", topic.Name))
	}
	return nil
}
