package mirror

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

const failoverDescription = `Make all of a mirror's topics writable when the source cluster is unavailable. If the source is
still running, use promote, which loses no records.

The topics and the groups' offsets are rolled back to the mirror's checkpoint: a consistent state
of the source, with only whole transactions. Records that were copied after the checkpoint are
saved in the nodes' data directories, and truncated. If the command is interrupted, run it again.`

func failoverCommand(env *cli.Env) *cobra.Command {
	var f mirrorjob.Failover
	c := &cobra.Command{
		Use: "failover NAME", Short: "Fail over from an unavailable source, at a consistent state", Long: failoverDescription,
		Example: "  chronik mirror failover old --dry-run", Args: oneMirrorName, ValidArgsFunction: completeMirrors(env),
	}
	c.Flags().BoolVar(&f.DryRun, "dry-run", false, "show what would be truncated, and change nothing")
	c.Flags().BoolVar(&f.KeepAll, "keep-all", false,
		"keep every copied record; transactions may be split, and offsets may not match")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		runFailover := func(f mirrorjob.Failover) (*mirrorjob.FailoverResult, error) {
			return runWithProgress(cmd, env, func(c mirrors.Client) (*mirrorjob.FailoverResult, error) {
				q := mirrorjob.Request{Mirror: args[0], Failover: &f}
				return mirrors.Result(cmd.Context(), c, q, func(a mirrorjob.Response) *mirrorjob.FailoverResult {
					return a.Failover
				})
			})
		}
		r, err := runFailover(mirrorjob.Failover{DryRun: true, KeepAll: f.KeepAll})
		if err != nil {
			return err
		}
		if r.SourceAnswers {
			env.Notef("The source still answers. Stop its clients first, or both clusters accept writes; %s loses nothing.",
				env.Suggest("chronik mirror promote "+args[0]))
		}
		if !f.DryRun && !r.Finished {
			if err := env.Confirm(failoverPrompt(args[0], r)); err != nil {
				return err
			}
			if r, err = runFailover(f); err != nil {
				return err
			}
		}
		return env.Print(r, func(p *cli.Page) { failoverPage(p, args[0], r, f.DryRun && !r.Finished) })
	}
	return c
}

func truncatedOffsets(r *mirrorjob.FailoverResult) (offsets int64) {
	for _, p := range r.Partitions {
		offsets += p.Truncated
	}
	return offsets
}

func failoverPrompt(name string, r *mirrorjob.FailoverResult) string {
	if r.Checkpoint.IsZero() {
		return fmt.Sprintf("Fail mirror %s over with all copied records? Transactions may be split.", name)
	}
	return fmt.Sprintf("Fail mirror %s over to the source's state of %s? That truncates %d offsets.",
		name, r.Checkpoint.Local().Format(time.DateTime), truncatedOffsets(r))
}

// failoverPage prints the result of a failover or, if planned is set, of a dry run.
func failoverPage(p *cli.Page, name string, r *mirrorjob.FailoverResult, planned bool) {
	if r.Checkpoint.IsZero() {
		p.Field("Checkpoint", cli.Warn("not used: transactions may be split"))
	} else {
		p.Field("Checkpoint", r.Checkpoint.Local().Format(time.RFC3339))
		p.Field("Groups", r.Groups)
	}
	p.Field("Topics", r.Topics)
	p.Field("Partitions", len(r.Partitions))
	p.Field("Truncated", fmt.Sprint(truncatedOffsets(r), " offsets"))
	if truncatedOffsets(r) > 0 {
		rows := p.Table("topic", "partition", "end", "truncated")
		for _, one := range r.Partitions {
			if one.Truncated > 0 {
				rows.Row(one.Topic, one.Partition, one.End, one.Truncated)
			}
		}
	}
	var inconsistent []mirrorjob.LeftOut
	for _, one := range r.Partitions {
		partition := fmt.Sprintf("%s-%d", one.Topic, one.Partition)
		if one.Saved != "" {
			p.Line("%s: %s", partition, one.Saved)
		}
		if one.Inconsistent != "" {
			inconsistent = append(inconsistent, mirrorjob.LeftOut{
				Kind: "partition", Name: partition, Reason: "it keeps all records: " + one.Inconsistent,
			})
		}
	}
	leftOutLines(p, append(inconsistent, r.LeftOutGroups...))
	if len(r.BehindGroups) > 0 {
		p.Line("%s %s may process a few records again, since the mirror's login may not read __consumer_offsets.",
			cli.Warn("Groups:"), joinNames(r.BehindGroups))
	}
	switch {
	case planned:
		p.Line("Nothing was changed.")
	case r.Finished:
		p.Line("Mirror %s has failed over before.", name)
	default:
		p.Line("Mirror %s has failed over. Its topics accept writes: restart the clients with this cluster's address.", name)
	}
}
