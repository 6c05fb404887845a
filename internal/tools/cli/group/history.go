package group

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/tools/cli"
)

func historyCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "history GROUP",
		Short: "Show a group's offset resets, and its rebalances with their causes",
		Long: `Show the offset changes that "chronik group undo" can revert, and the group's last hundred
rebalances, newest first. The JSON output includes the offsets. This needs a chronik cluster.`,
		Example:           "  chronik group history billing",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		RunE:              connected(env, session.history),
	}
}

func (s session) history(ctx context.Context, args []string) error {
	past, err := s.groups.Past(ctx, args[0])
	nothing := len(past.OffsetChanges)+len(past.Changes) == 0
	if err == nil && nothing {
		_, err = s.groups.Find(ctx, args[0])
	}
	if err != nil {
		return err
	}
	return s.env.Print(past, func(p *cli.Page) {
		if nothing {
			p.Line("No change of the group is remembered.")
		}
		offsetChangesTable(p, past.OffsetChanges)
		rebalancesTable(p, past.Changes)
	})
}

// offsetChangesTable adds the table of the offset changes that can be undone.
func offsetChangesTable(p *cli.Page, list []insight.OffsetChange) {
	if len(list) == 0 {
		return
	}
	rows := p.Table("change", "time", "what", "client", "partitions", "topics")
	for _, k := range list {
		topics := make(groups.Selection)
		for _, o := range k.Before {
			topics[o.Topic] = nil
		}
		rows.Row(k.Number, k.Time.Local().Format(time.DateTime), k.Reason, k.ClientID, len(k.Before), topics.Topics())
	}
}

// rebalancesTable adds the table of the group's rebalances.
func rebalancesTable(p *cli.Page, list []insight.Change) {
	if len(list) == 0 {
		return
	}
	lasted := func(ms *int64) string {
		if ms == nil {
			return ""
		}
		return (time.Duration(*ms) * time.Millisecond).String()
	}
	rows := p.Table("time", "cause", "epoch", "members", "took", "standstill", "client", "host", "detail")
	for _, c := range list {
		rows.Row(c.Time.Local().Format(time.DateTime), c.Cause, c.Epoch, c.Members, lasted(c.TookMs), lasted(c.StandstillMs), c.ClientID,
			c.Host, c.Detail)
	}
}
