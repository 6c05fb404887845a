package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/model"
)

func undeleteCommand(env *cli.Env) *cobra.Command {
	var id string
	cmd := &cobra.Command{
		Use: "undelete [TOPIC]", Short: "Bring a deleted topic back, or list those that are kept",
		Long: `Brings a deleted topic back with its records, settings and id. Without a name it lists the
deleted topics that are kept. It needs a chronik cluster, and CREATE and DELETE on the topic.

A topic is kept for delete.topic.grace.ms (one hour), unless a disk needs the room. Transactions
that were open when it was deleted are aborted in it.`,
		Example: "  chronik topic undelete\n  chronik topic undelete orders",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: env.Complete(keptNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if id != "" && len(args) == 0 {
				return cli.Usagef("--id needs the topic's name too")
			}
			c, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			kept, err := keptTopics(cmd.Context(), c)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return printKept(env, kept)
			}
			topic, err := chooseKept(kept, args[0], id)
			if err != nil {
				return err
			}
			return undelete(cmd.Context(), env, c, topic)
		},
	}
	cmd.Flags().StringVar(&id, "id", "", "which one, if several deleted topics have the name")
	return cmd
}

// keptTopics asks nodes directly, since kgo may answer Metadata from its cache.
func keptTopics(ctx context.Context, c *client.Cluster) (kept []model.KeptTopic, err error) {
	brokers, err := c.ListBrokers(ctx)
	if err == nil && len(brokers) == 0 {
		err = errors.New("no node serves clients")
	}
	for _, b := range brokers {
		if kept, err = client.KeptTopics(ctx, c.Broker(b.NodeID)); err == nil {
			break
		}
	}
	return kept, err
}

func keptNames(ctx context.Context, c *client.Cluster) ([]string, error) {
	kept, err := keptTopics(ctx, c)
	names := make([]string, len(kept))
	for i := range kept {
		names[i] = kept[i].Name
	}
	return distinct(names), err
}

func printKept(env *cli.Env, kept []model.KeptTopic) error {
	return env.Print(kept, func(p *cli.Page) {
		rows := p.Table("topic", "id", "partitions", "deleted", "until", "obstacle")
		for _, t := range kept {
			rows.Row(t.Name, t.ID, t.Partitions, t.Deleted.Format(time.RFC3339), t.Until.Format(time.RFC3339), t.Obstacle)
		}
	})
}

// chooseKept does not guess between namesakes: the newest is often one that a client has created
// by asking for the deleted one.
func chooseKept(kept []model.KeptTopic, name, id string) (none model.KeptTopic, _ error) {
	kept = slices.DeleteFunc(kept, func(t model.KeptTopic) bool { return t.Name != name || id != "" && t.ID != id })
	switch {
	case len(kept) == 1:
		return kept[0], nil
	case len(kept) > 1:
		return none, fmt.Errorf("%d deleted topics were called %q: `chronik topic undelete` lists them; the oldest is --id=%s", len(kept), name, kept[0].ID)
	case id != "":
		return none, fmt.Errorf("no deleted topic %q has the id %s: `chronik topic undelete` lists those that are kept", name, id)
	}
	return none, fmt.Errorf("no deleted topic %q is kept: topics are kept for delete.topic.grace.ms, from metadata.version 31 on, unless a disk needs the room", name)
}

func undelete(ctx context.Context, env *cli.Env, c *client.Cluster, topic model.KeptTopic) error {
	err := client.Undelete(ctx, c, topic.Name, topic.ID)
	if err := printOutcomes(env, []outcome{outcomeOf(topic.Name, "undeleted", err)}); err != nil {
		return err
	}
	env.Notef("Any transaction that was open at the deletion is aborted in this topic, even if it commits elsewhere; the leaders log each one.")
	defer env.Progress("waiting for leaders", 0).Done()
	c.AwaitPartitions(ctx, map[string]int32{topic.Name: int32(topic.Partitions)})
	ctx, cancel := context.WithTimeout(ctx, env.Timeout())
	defer cancel()
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		if ends, err := c.ListEndOffsets(ctx, topic.Name); err == nil && ends.Error() == nil && len(ends[topic.Name]) >= topic.Partitions {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("%s is back, but not all partitions can be read yet: their nodes are down, still check them, or have lost them; "+
				"see `chronik topic describe %[1]s` and the nodes' logs", topic.Name)
		}
	}
}
