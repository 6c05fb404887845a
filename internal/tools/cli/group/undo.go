package group

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/cli"
)

func undoCommand(env *cli.Env) *cobra.Command {
	var number int64
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "undo GROUP",
		Short: "Restore offsets that were reset or deleted",
		Long: `Restore the offsets from before the last reset or deletion, whichever tool made it. This also
restores a deleted group. chronik keeps such offsets for seven days; Apache Kafka does not.

An undo is a change like any other, so a second undo reverts it. For an older change, give
its number from "chronik group history".`,
		Example:           "  chronik group undo billing --dry-run\n  chronik group undo billing --change 1 --dry-run",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		RunE: connected(env,
			func(s session, ctx context.Context, args []string) error { return s.undo(ctx, args[0], number, dryRun) }),
	}
	cmd.Flags().Int64Var(&number, "change", 0, "the `number` of the change (default: the last)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show the preview")
	return cmd
}

func (s session) undo(ctx context.Context, id string, number int64, dryRun bool) error {
	u, err := s.groups.PlanUndo(ctx, id, number)
	if err == nil {
		if err := s.checkEmpty(u.Plan.Group, dryRun); err != nil {
			return err
		}
	}
	if saved := u.Change; saved != nil {
		s.env.Notef("Change %d: %s at %s, by client %q.", saved.Number, saved.Reason, saved.Time.Local().Format(time.DateTime), saved.ClientID)
	}
	for _, note := range u.LeftOut {
		s.env.Notef("%s", note)
	}
	if err != nil {
		return err
	}
	return s.applyPlan(ctx, u.Plan, dryRun)
}
