package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/tools/cli"
)

func deleteCommand(env *cli.Env) *cobra.Command {
	var topics []string
	var chosen groups.Selection
	cmd := &cobra.Command{
		Use:   "delete GROUP...",
		Short: "Delete groups, or their offsets of some topics",
		Long: `Delete groups that have no members. With --topic only the offsets of that topic are deleted, and
the group may have members that consume other topics. "chronik group undo" reverts both.`,
		Example:           "  chronik group delete billing --topic orders:0 --yes\n  chronik group delete billing --yes",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		PreRunE: func(*cobra.Command, []string) (err error) {
			chosen, err = parseSelection(topics)
			return err
		},
		RunE: connected(env, func(s session, ctx context.Context, ids []string) error { return s.deleteAll(ctx, ids, chosen) }),
	}
	cmd.Flags().StringArrayVarP(&topics, "topic", "t", nil,
		"only the offsets of a `topic`, or of partitions as in orders:0,3; may be repeated")
	cli.CompleteFlag(cmd, "topic", env.CompleteTopics)
	return cmd
}

// deleteAll looks up all groups before it deletes any, so that a mistyped name deletes nothing.
func (s session) deleteAll(ctx context.Context, ids []string, chosen groups.Selection) error {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	list := make([]groups.Deletion, len(ids))
	for i, id := range ids {
		g, err := s.groups.Find(ctx, id)
		if err != nil {
			return err
		}
		if list[i], err = groups.DeletionOf(g, chosen); err != nil {
			return err
		}
	}
	what := "group " + strings.Join(ids, ", ")
	if len(chosen) > 0 {
		what = "offsets of " + strings.Join(chosen.Topics(), ", ") + " in " + what
	}
	undoing, err := s.confirm(ctx, ids[0], "Delete "+what+"?")
	if err != nil {
		return err
	}
	var failed error
	for i := range list {
		if err := s.groups.Delete(ctx, &list[i]); err != nil {
			list[i].Error, failed = err.Error(), cli.Exit(1)
		}
	}
	return cmp.Or(s.env.Print(list, func(p *cli.Page) {
		for _, d := range list {
			switch {
			case d.Error != "":
				p.Line("Group %s: %s", d.Group, cli.Bad(d.Error))
			case d.Offsets == 0:
				p.Line("Group %s is deleted. It had no offsets.", d.Group)
			case d.Whole:
				p.Line("Group %s is deleted.%s", d.Group, undoing)
			default:
				p.Line("Group %s has lost %d of its offsets.%s", d.Group, d.Offsets, undoing)
			}
		}
	}), failed)
}
