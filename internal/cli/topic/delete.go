package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
)

func deleteCommand(env *cli.Env) *cobra.Command {
	var ifExists bool
	cmd := &cobra.Command{
		Use: "delete TOPIC...", Short: "Delete topics with their records",
		Long: `Deletes topics, after a question. If one of them does not exist, none is deleted.

A chronik cluster keeps a deleted topic for delete.topic.grace.ms: see chronik topic undelete.`,
		Example: "  chronik topic delete orders --yes",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: env.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			return deleteTopics(cmd.Context(), env, distinct(args), ifExists)
		},
	}
	cmd.Flags().BoolVar(&ifExists, "if-exists", false, "pass over a topic that does not exist")
	return cmd
}

func deleteTopics(ctx context.Context, env *cli.Env, names []string, ifExists bool) error {
	c, err := env.Connect(ctx)
	if err == nil && !ifExists {
		_, err = c.ExistingTopics(ctx, names...)
	}
	if err != nil {
		return err
	}
	if err := env.Confirm(fmt.Sprintf("Delete %s with all records?", strings.Join(names, ", "))); err != nil {
		return err
	}
	answers, err := c.DeleteTopics(ctx, names...)
	if err != nil {
		return fmt.Errorf("delete topics: %w", err)
	}
	outcomes, gone := []outcome{}, map[string]int32{}
	for _, a := range answers {
		if ifExists && errors.Is(a.Err, kerr.UnknownTopicOrPartition) {
			outcomes = append(outcomes, outcomeOf(a.Topic, "absent", nil))
			continue
		}
		outcomes = append(outcomes, outcomeOf(a.Topic, "deleted", client.Explain(a.Err, a.ErrMessage)))
		if a.Err == nil {
			gone[a.Topic] = 0
		}
	}
	c.AwaitPartitions(ctx, gone)
	return printOutcomes(env, outcomes)
}
