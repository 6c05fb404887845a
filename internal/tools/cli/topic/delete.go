package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// internalLosses describes the consequence of deleting each internal topic.
var internalLosses = map[string]string{
	"__consumer_offsets":  "every group loses its offsets",
	"__transaction_state": "every transactional producer fails, and open transactions hang",
	"__share_group_state": "every share group forgets what it has acknowledged",
	"__schemas":           "all schemas are lost, and their ids are given again",
}

func deleteCommand(env *cli.Env) *cobra.Command {
	var ifExists, internal bool
	cmd := &cobra.Command{
		Use: "delete TOPIC...", Short: "Delete topics with their records",
		Long: `Delete topics, after asking for confirmation. If one of them does not exist, none is deleted.

chronik keeps a deleted topic for delete.topic.grace.ms, by default one hour. During that time,
"chronik topic undelete" brings the topic back. The records of a tiered topic stay in the object
store for longer, and the command says for how long.

Internal topics hold the state of all groups, transactions and schemas. Deleting one needs
--internal.`,
		Example: "  chronik topic delete orders --yes",
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: env.CompleteTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			return deleteTopics(cmd.Context(), env, distinct(args), ifExists, internal)
		},
	}
	cmd.Flags().BoolVar(&ifExists, "if-exists", false, "skip topics that do not exist")
	cmd.Flags().BoolVar(&internal, "internal", false, "allow internal topics; groups or transactional producers lose their state")
	return cmd
}

func deleteTopics(ctx context.Context, env *cli.Env, names []string, ifExists, internal bool) error {
	c, err := env.Connect(ctx)
	if err != nil {
		return err
	}
	lookUp := c.ExistingTopics
	if ifExists {
		lookUp = c.ListTopics
	}
	topics, err := lookUp(ctx, names...)
	if err != nil {
		return err
	}
	question := fmt.Sprintf("Delete %s with all records?", strings.Join(names, ", "))
	for _, name := range names {
		if loss, ok := internalLosses[name]; ok && topics[name].IsInternal {
			if !internal {
				return fmt.Errorf("topic %s is internal: without it, %s. Nothing is deleted; if you mean it, add --internal", name, loss)
			}
			question = fmt.Sprintf("Without %s, %s. %s", name, loss, question)
		}
	}
	noteLostDeadLetters(ctx, env, c, names, nodeinfo.TopicChange{Deleted: true})
	noteKeptInStore(ctx, env, c, "after delete.topic.grace.ms", names...)
	if err := env.Confirm(question); err != nil {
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
	err = printOutcomes(env, outcomes)
	noteUndelete(ctx, env, c, topics)
	return err
}

// noteUndelete gives the command that restores each of the topics, if the cluster keeps it and can do so.
func noteUndelete(ctx context.Context, env *cli.Env, c *client.Cluster, topics kadm.TopicDetails) {
	kept, _ := softDeletedTopics(ctx, c) // Apache Kafka keeps none, and that is an error
	namesakes := make(map[string]int)
	for _, t := range kept {
		namesakes[t.Name]++
	}
	for _, t := range kept {
		if t.Obstacle != "" || t.ID != model.UUID(topics[t.Name].ID).String() {
			continue
		}
		var id []string
		if namesakes[t.Name] > 1 {
			id = []string{t.ID}
		}
		command := printable.Command("chronik topic undelete %s --id=%s", t.Name, id)
		env.Notef("To undo this until %s, unless a disk needs the space: %s", t.Until.Format(time.RFC3339), env.Suggest(command))
	}
}
