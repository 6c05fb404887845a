package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/cli"
)

func deleteCommand(env *cli.Env) *cobra.Command {
	var topics []string
	var chosen selection
	cmd := &cobra.Command{
		Use:   "delete GROUP...",
		Short: "Delete groups, or their offsets of some topics",
		Long: `Delete groups that have no members. With --topic only those offsets go, and the group may
have members that read other topics. "chronik group undo" takes both back.`,
		Example:           "  chronik group delete billing --topic orders:0 --yes\n  chronik group delete billing --yes",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		PreRunE: func(*cobra.Command, []string) (err error) {
			chosen, err = parseSelection(topics)
			return err
		},
		RunE: connected(env, func(s session, ctx context.Context, ids []string) error { return s.deleteAll(ctx, ids, chosen) }),
	}
	cmd.Flags().StringArrayVarP(&topics, "topic", "t", nil, "only the offsets of a `topic`, or of partitions as in orders:0,3; may be repeated")
	cli.CompleteFlag(cmd, "topic", env.CompleteTopics)
	return cmd
}

// deletion is what goes of one group.
type deletion struct {
	Group   string `json:"group"`
	Whole   bool   `json:"whole_group"`
	Offsets int    `json:"offsets"`
	Error   string `json:"error"`

	share      bool
	partitions kadm.TopicsSet
}

// deleteAll looks at all groups first, so that a mistyped name deletes nothing.
func (s session) deleteAll(ctx context.Context, ids []string, chosen selection) error {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	list := make([]deletion, len(ids))
	for i, id := range ids {
		g, err := s.find(ctx, id)
		if err != nil {
			return err
		}
		if list[i], err = deletionOf(g, chosen); err != nil {
			return err
		}
	}
	what := "group " + strings.Join(ids, ", ")
	if len(chosen) > 0 {
		what = "offsets of " + strings.Join(chosen.topics(), ", ") + " in " + what
	}
	undoing, err := s.confirm(ctx, ids[0], "Delete "+what+"?")
	if err != nil {
		return err
	}
	var failed error
	for i := range list {
		if err := s.retry(ctx, func(ctx context.Context) error { return s.deleteOne(ctx, &list[i]) }); err != nil {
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

func deletionOf(g *summary, chosen selection) (deletion, error) {
	d := deletion{Group: g.Group, Whole: len(chosen) == 0, share: g.Type == share}
	for _, p := range g.lag {
		if d.Whole || chosen.has(p.Topic, p.Partition) {
			d.partitions.Add(p.Topic, int32(p.Partition))
			d.Offsets++
		}
	}
	for _, topic := range chosen.topics() {
		if d.share && chosen[topic] != nil {
			return d, fmt.Errorf("share group %q can forget only whole topics; leave the partitions out", g.Group)
		}
		if d.partitions[topic] == nil {
			return d, fmt.Errorf("group %q has no such offsets of topic %q", g.Group, topic)
		}
	}
	if d.Whole || d.share {
		return d, g.checkEmpty()
	}
	return d, nil
}

func (s session) deleteOne(ctx context.Context, d *deletion) error {
	switch {
	case d.Whole:
		deleted, err := s.cluster.DeleteGroup(ctx, d.Group)
		return cmp.Or(err, deleted.Err)
	case d.share:
		return s.deleteStarts(ctx, d.Group, d.partitions.Topics())
	}
	return s.deleteCommitted(ctx, d.Group, d.partitions)
}
