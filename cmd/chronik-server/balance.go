package main

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/balance/remote"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/config"
)

const balanceExamples = `  # what would be done
  chronik-server balance --bootstrap-servers localhost:9092 --dry-run

  # do it, with 20 MiB/s at most on each broker
  chronik-server balance --bootstrap-servers localhost:9092 --throttle 20971520

  # leave the number of copies as it is
  chronik-server balance --bootstrap-servers localhost:9092 --replication-factor 1

  # of four nodes or more, have node 4 hold nothing, so that it can go
  chronik-server balance --bootstrap-servers localhost:9092 --empty 4`

// balanceFlags are what may be chosen.
type balanceFlags struct {
	cluster client.Flags
	balance remote.Flags
}

func newBalanceCommand() *cobra.Command {
	var b balanceFlags
	c := &cobra.Command{
		Use:     "balance",
		Short:   "Even out a running cluster",
		Long:    remote.Description,
		Example: balanceExamples,
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return b.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := c.Flags()
	f.SortFlags = false
	b.cluster.Add(f)
	b.balance.Add(f)
	return c
}

// run balances until that is done, or a signal comes.
func (b *balanceFlags) run(ctx context.Context, out, stderr io.Writer) error {
	o, err := b.balance.Options()
	if err != nil {
		return &usageError{err}
	}
	o.Out = out
	if o.Options, err = b.cluster.Options(); err != nil {
		return err
	}
	ctx, release := stopOnSignal(ctx, newLogger(stderr, config.Logging{Format: config.LogText, NoColor: os.Getenv("NO_COLOR") != ""}))
	defer release()
	return b.balance.Run(ctx, o)
}
