package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/trim"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// trimFlags holds the flags of "chronik topic trim".
type trimFlags struct {
	before      string
	partitions  []int32
	all, dryRun bool
}

func trimCommand(env *cli.Env) *cobra.Command {
	var o trimFlags
	cmd := &cobra.Command{
		Use: "trim TOPIC", Short: "Empty a topic, or delete its records before an offset or a time",
		Long: `Delete the oldest records of a topic for good (DeleteRecords). The topic, its settings and the
offsets of its groups stay. The command first shows what it will delete, and the groups that have
not read all of that, and then asks.

--before says up to which position to delete in each partition:
  42                   offset 42
  +10, -10             10 offsets after the start, or 10 before the end
  @-7d                 seven days ago
  @2026-12-18T10:00    a local time, which must be in the past
With a time, deletion stops at the first record that is not older than that time. Deletion always
stops at an open transaction. A topic with cleanup.policy=compact cannot be trimmed.

No client can read the records afterwards. Those of a tiered topic stay in the object store for
a while, and the command says for how long.`,
		Example: `  chronik topic trim orders --before @-7d --dry-run
  chronik topic trim orders -p 0 --before 100 --yes
  chronik topic trim orders --all --yes`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: completeOneTopic(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.all {
				o.before = "end"
			}
			before, err := position.ParsePast(o.before, time.Now())
			if err != nil {
				return cli.Usagef("--before: %w", err)
			}
			return o.run(cmd.Context(), env, args[0], before)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.before, "before", "", "delete the records before this `position`")
	f.BoolVar(&o.all, "all", false, "delete all records")
	f.Int32SliceVarP(&o.partitions, "partitions", "p", nil, "trim only these partitions, as `0,1,...`")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would be deleted, and change nothing")
	cmd.MarkFlagsOneRequired("before", "all")
	cmd.MarkFlagsMutuallyExclusive("before", "all")
	return cmd
}

func (o trimFlags) run(ctx context.Context, env *cli.Env, name string, before position.Position) error {
	c, _, err := find(ctx, env, name)
	if err != nil {
		return err
	}
	plan, err := trim.NewPlan(ctx, c, name, o.partitions, before)
	if err != nil {
		return withTrimRemedy(env, name, err)
	}
	env.Notef("Trimming up to %s.", before.Describe(time.Now()))
	if plan.Offsets > 0 {
		looking := env.Progress("looking for groups", 0)
		err := plan.AddGroups(ctx, groups.Client{Cluster: c, Timeout: env.Timeout()})
		looking.Done()
		if err != nil {
			env.Notef("More groups may have unread records: %v", err)
		}
	}
	if err := env.Print(plan, func(page *cli.Page) { printTrim(page, plan) }); err != nil {
		return err
	}
	if plan.Withheld > 0 {
		env.Notef("Open transactions hold back %d offsets, which stay; see chronik txn list.", plan.Withheld)
	}
	if plan.Offsets == 0 {
		env.Notef("There is nothing to delete.")
	} else if noteKeptInStore(ctx, env, c, "of the trim", name) {
		noteSplitBatches(ctx, env, c, plan)
	}
	if plan.Offsets == 0 && len(plan.Starts()) > 0 {
		env.Notef("Topic %s was mirrored. After chronik mirror reverse, the old side may still have such records, and a trim deletes them.", name)
	}
	if len(plan.Starts()) == 0 || o.dryRun {
		return nil
	}
	switch err := env.Confirm(trimQuestion(plan)); {
	case err != nil && plan.Offsets == 0 && !cli.IsTerminal(env.In): // a script with nothing to delete needs no --yes
		env.Notef("%v.", err)
		return nil
	case err != nil:
		return err
	}
	if err := trim.Delete(ctx, c, name, plan.ID, plan.Starts()); err != nil {
		return withTrimRemedy(env, name, err)
	}
	if plan.Offsets > 0 {
		env.Notef("The records are deleted.")
	}
	return nil
}

// withTrimRemedy adds to a refusal what the user can do.
func withTrimRemedy(env *cli.Env, topic string, err error) error {
	switch {
	case errors.Is(err, trim.ErrWhichPartition):
		return cli.Usagef("%w: say which with -p", err)
	case errors.Is(err, trim.ErrBeyondEnd):
		return fmt.Errorf("%w; write a time as @TIME, or delete everything with --all", err)
	case errors.Is(err, trim.ErrCleanupPolicy): // retention must not delete more than the user wants
		return fmt.Errorf("%w; allow trimming with: %s", err,
			env.Suggest(printable.Command("chronik topic alter %s -c cleanup.policy=compact,delete -c retention.ms=-1 -c retention.bytes=-1", topic)))
	}
	return err
}

func trimQuestion(p *trim.Plan) string {
	if p.Offsets == 0 {
		return "Delete them at the old side? There is no undo."
	}
	question := fmt.Sprintf("Delete the records at %d offsets of %s? There is no undo.", p.Offsets, p.Topic)
	if p.Compacted {
		question += " The topic is compacted: keys without a later record lose their value."
	}
	if len(p.Groups) > 0 {
		question += " The groups above have not read them all."
	}
	return question
}

func printTrim(page *cli.Page, p *trim.Plan) {
	rows := page.Table("partition", "start", "new start", "end", "to delete")
	for _, t := range p.Partitions {
		rows.Row(t.Partition, t.From, t.To, t.End, t.To-t.From)
	}
	if len(p.Groups) > 0 {
		rows = page.Table("group", "loses unread")
		for _, g := range p.Groups {
			rows.Row(g.Group, g.Unread)
		}
	}
}
