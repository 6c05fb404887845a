package group

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/tools/cli"
)

// seekFlags holds the flags of "chronik group seek".
type seekFlags struct {
	to      *position.Position // if nil, the target is the offsets of toGroup (or the group's own) plus by
	toGroup string
	by      int64
	chosen  groups.Selection
	dryRun  bool
}

func seekCommand(env *cli.Env) *cobra.Command {
	var o seekFlags
	var to string
	var topics []string
	cmd := &cobra.Command{
		Use:   "seek GROUP (--to POSITION | --by N | --to-group OTHER)",
		Short: "Reset a consumer group's offsets, after a preview",
		Long: `Reset a group's offsets. The command shows what the group would consume again or skip, and asks
first. The offsets stay within the log; a time in the future, and an offset that no partition has
reached, are refused. The group must have no members. If it does not exist, --topic or
--to-group creates it.`,
		Example: `  chronik group seek billing --to start --dry-run
  chronik group seek billing --to @-1h --topic orders --yes
  chronik group seek billing --by 1 --topic orders:0 --yes`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		PreRunE:           func(*cobra.Command, []string) error { return o.parse(to, topics) },
		RunE:              connected(env, func(s session, ctx context.Context, args []string) error { return s.seek(ctx, args[0], o) }),
	}
	flags := cmd.Flags()
	flags.StringVar(&to, "to", "", "a `position`: start, end, an offset, +N after the start, -N before the end, @2026-12-18T10:00 or @-1h")
	flags.Int64Var(&o.by, "by", 0, "skip `N` offsets, or go back if it is negative")
	flags.StringVar(&o.toGroup, "to-group", "", "take the offsets of another `group`")
	flags.StringArrayVarP(&topics, "topic", "t", nil,
		"a `topic`, or partitions as in orders:0,3; may be repeated (default: all that have offsets)")
	flags.BoolVar(&o.dryRun, "dry-run", false, "only show the preview")
	cli.CompleteFlag(cmd, "to", cli.Words("start", "end"))
	cli.CompleteFlag(cmd, "to-group", env.CompleteGroups)
	cli.CompleteFlag(cmd, "topic", env.CompleteTopics)
	return cmd
}

func (o *seekFlags) parse(to string, topics []string) (err error) {
	if len(slices.DeleteFunc([]bool{to != "", o.by != 0, o.toGroup != ""}, func(given bool) bool { return !given })) != 1 {
		return cli.Usagef("give one of --to, --by and --to-group")
	}
	if to != "" {
		at, err := position.ParsePast(to, time.Now())
		if err != nil {
			return cli.Usagef("--to: %w", err)
		}
		o.to = &at
	}
	o.chosen, err = parseSelection(topics)
	return err
}

func (s session) seek(ctx context.Context, id string, o seekFlags) error {
	g, err := s.groups.Find(ctx, id)
	if errors.Is(err, groups.ErrNoGroup) && (o.toGroup != "" || o.to != nil && len(o.chosen) > 0) {
		s.env.Notef("Group %q does not exist yet.", id)
		g, err = &groups.Summary{Group: id}, nil
	}
	source := g
	if err == nil && o.toGroup != "" {
		source, err = s.groups.Find(ctx, o.toGroup)
	}
	if err != nil {
		return err
	}
	g.Type = cmp.Or(g.Type, source.Type)
	planned, err := s.groups.PlanSeek(ctx, g, source, groups.Seek{To: o.to, By: o.by, Chosen: o.chosen})
	if err != nil {
		return err
	}
	if err := s.checkEmpty(g, o.dryRun); err != nil {
		return err
	}
	if o.to != nil {
		s.env.Notef("Seeking to %s.", o.to.Describe(time.Now()))
	}
	return s.applyPlan(ctx, planned, o.dryRun)
}
