package group

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client/consumers"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

func historyCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "history GROUP",
		Short: "Show who has reset a group's offsets, and why it has rebalanced",
		Long: `Show the changes of offsets that "chronik group undo" can take back, and the group's last
hundred rebalances. The newest comes first. JSON has the offsets themselves. It needs chronik.`,
		Example:           "  chronik group history billing",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		RunE:              connected(env, session.history),
	}
}

func (s session) history(ctx context.Context, args []string) error {
	past, err := s.groups.Past(ctx, args[0])
	nothing := len(past.Kept)+len(past.Changes) == 0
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
		keptTable(p, past.Kept)
		changesTable(p, past.Changes)
	})
}

func keptTable(p *cli.Page, list []insight.Kept) {
	if len(list) == 0 {
		return
	}
	rows := p.Table("change", "time", "what", "client", "partitions", "topics")
	for _, k := range list {
		topics := make(consumers.Selection)
		for _, o := range k.Before {
			topics[o.Topic] = nil
		}
		rows.Row(k.Number, k.Time.Local().Format(time.DateTime), k.Reason, k.ClientID, len(k.Before), topics.Topics())
	}
}

func changesTable(p *cli.Page, list []insight.Change) {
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
		rows.Row(c.Time.Local().Format(time.DateTime), c.Cause, c.Epoch, c.Members, lasted(c.TookMs), lasted(c.StandstillMs), c.ClientID, c.Host, c.Detail)
	}
}
