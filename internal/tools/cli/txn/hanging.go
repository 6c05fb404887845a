package txn

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

func findHangingCommand(env *cli.Env) *cobra.Command {
	var idle time.Duration
	c := &cobra.Command{
		Use:   "find-hanging [TOPIC...]",
		Short: "Find hanging transactions, which no coordinator will end",
		Long: `Search all partitions, or those of some topics, for hanging transactions. They hold back the last
stable offset, which blocks read_committed consumers until "chronik txn abort" ends them.

You need the DESCRIBE ACL on all transactional ids. Otherwise a healthy transaction whose id you may
not see is reported as hanging.`,
		Example:           "  chronik txn find-hanging",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: env.CompleteTopics,
		RunE: func(cmd *cobra.Command, topics []string) error {
			if idle < 0 {
				return cli.Usagef("--older-than cannot be negative")
			}
			if now := time.Now(); cmd.Flags().Changed("older-than") {
				env.Notef("Looking for transactions without a record since %s.", position.DescribeTime(now.Add(-idle), now))
			}
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			progress := env.Progress("asking partitions and coordinators", 0)
			all, err := transactions.FindHanging(cmd.Context(), cluster, topics, idle)
			progress.Done()
			if err != nil {
				return err
			}
			return env.Print(append([]transactions.Open{}, all...), func(p *cli.Page) {
				if len(all) == 0 {
					p.Line("No transaction has been hanging for %s or more.", idle)
					return
				}
				rows := p.Table("partition", "producer", "last-record", "command")
				for _, o := range all {
					rows.Row(o.Place, o.ProducerID, formatMillis(o.LastMillis),
						env.Suggest(printable.Command("chronik txn abort --topic %s --partition %d --start-offset %d",
							o.Topic, o.Partition, o.StartOffset)))
				}
			})
		},
	}
	c.Flags().DurationVar(&idle, "older-than", 15*time.Minute, "only those whose last record is this old")
	return c
}
