package cluster

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/balance"
	"github.com/chronik/chronik/internal/balance/remote"
	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/printable"
)

type balanced struct {
	DryRun bool     `json:"dry_run"`
	Before []share  `json:"before"`
	After  []share  `json:"after"`
	Moves  []move   `json:"moves"`
	Notes  []string `json:"notes"`
}

type share struct {
	Node     model.NodeID `json:"node"`
	Replicas int64        `json:"replicas"`
	Leaders  int64        `json:"preferred_leaders"`
	Bytes    int64        `json:"bytes"`
	Written  int64        `json:"written_bytes_per_second"`
}

type move struct {
	Topic     string          `json:"topic"`
	Partition model.Partition `json:"partition"`
	From      []model.NodeID  `json:"from"`
	To        []model.NodeID  `json:"to"`
	Bytes     int64           `json:"bytes"`
	Reason    string          `json:"reason"`
}

func balanceCommand(env *cli.Env) *cobra.Command {
	var flags remote.Flags
	c := &cobra.Command{
		Use:   "balance",
		Short: "Even out replicas, leaders, disks and traffic",
		Long:  remote.Description,
		Example: `  # what would be done, without measuring the traffic for five seconds
  chronik cluster balance --sample 0 --dry-run

  # do it, with 20 MiB/s at most on each node
  chronik cluster balance --sample 0 --throttle 20971520`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return runBalance(cmd.Context(), env, &flags) },
	}
	flags.Add(c.Flags())
	c.MarkFlagsMutuallyExclusive("dry-run", "end-throttle")
	cli.CompleteFlag(c, "topics", env.CompleteTopics)
	cli.CompleteFlag(c, "empty", CompleteNodes(env))
	return c
}

func runBalance(ctx context.Context, env *cli.Env, flags *remote.Flags) error {
	o, err := flags.Options()
	if err != nil {
		return cli.Usagef("%w", err)
	}
	if o.Cluster, err = env.Connect(ctx); err != nil {
		return err
	}
	measuring := env.Progress("Measuring", 0)
	defer measuring.Done()
	o.Out, o.EndThrottleBy = screen{env.Out, measuring}, "chronik cluster balance --end-throttle"
	if env.Format() != cli.Table {
		o.Out = screen{env.Err, measuring}
	}
	plan := new(balance.Plan)
	o.Planned = func(p *balance.Plan) error { plan = p; return nil }
	if err := flags.Run(ctx, o); err != nil {
		return err
	}
	result := balanced{o.DryRun, shares(plan.Before), shares(plan.After), []move{}, append([]string{}, plan.Remarks...)}
	for _, m := range plan.Moves {
		result.Moves = append(result.Moves, move{m.Partition.Topic, m.Partition.Partition, m.From, m.To, m.Bytes, m.Reason})
	}
	return env.Print(result, func(*cli.Page) {}) // people have seen all of it
}

func shares(of []balance.Share) []share {
	all := []share{}
	for _, s := range of {
		all = append(all, share{s.Broker, s.Replicas, s.Leaders, s.Bytes, s.In})
	}
	return all
}

// screen escapes what the balancer says. The first word ends the progress line before it.
type screen struct {
	to     io.Writer
	before *cli.Progress
}

func (s screen) Write(p []byte) (int, error) {
	s.before.Done()
	_, err := io.WriteString(s.to, printable.Lines(string(p)))
	return len(p), err
}
