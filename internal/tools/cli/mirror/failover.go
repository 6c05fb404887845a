package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const failoverDescription = `Make a mirror's topics writable when the source cluster is unavailable. If the source is
still running, use promote, which loses no records.

The topics and the groups' offsets are rolled back to the mirror's checkpoint. The checkpoint is the
newest consistent state of the source that was copied completely, and has only whole transactions.
Records that were copied after the checkpoint are saved in the nodes' data directories, and then
removed from the topics.

The command prints what will be lost, and asks for confirmation. Your answer covers only the records
after the checkpoint. Any other loss is called an exception, and the command changes nothing unless
you accept that loss with --accept. Examples are a partition that is far behind, and a group whose
offsets were not copied.

If the source has deleted a topic, the copy keeps all its records. To make only that topic writable
while the mirror goes on copying the others, name it in --topics.

If the command is interrupted, run it again.`

func failoverCommand(env *cli.Env) *cobra.Command {
	var f mirrorjob.Failover
	cmd := &cobra.Command{
		Use: "failover NAME", Short: "Fail over from an unavailable source, at a consistent state", Long: failoverDescription,
		Example: "  chronik mirror failover old --dry-run\n  chronik mirror failover old --topics orders --dry-run",
	}
	cmd.Flags().StringSliceVar(&f.Topics, "topics", nil, "fail over only the topics with these `names`")
	acceptFlag(cmd, &f.Accept)
	cmd.Flags().BoolVar(&f.DryRun, "dry-run", false, "show what would be truncated, and change nothing")
	cmd.Flags().BoolVar(&f.KeepAll, "keep-all", false,
		"keep every copied record; transactions may be split, and offsets may not match")
	return withAction(env, cmd, func(c call) error {
		plan := mirrorjob.Request{Failover: &mirrorjob.Failover{DryRun: true, KeepAll: f.KeepAll, Topics: f.Topics}}
		page := func(p *cli.Page, r *mirrorjob.FailoverResult) { failoverPage(p, c.name, r, f.DryRun && !r.Finished) }
		return runPlanned(c, plan, mirrorjob.Request{Failover: &f}, page, func(r *mirrorjob.FailoverResult) (bool, error) {
			if r.SourceAnswers {
				warnOfLiveSource(env, c.name, f.Topics, r)
			}
			if f.DryRun || r.Finished {
				return false, nil
			}
			if err := f.Accept.Require(r.Exceptions); err != nil {
				return false, err
			}
			return true, c.ConfirmLoss(r.Account, failoverPrompt(c.name, r))
		})
	})
}

// warnOfLiveSource says that both clusters may take writes. It suggests a promotion unless a partition is out of step
// with the source, which promote would refuse.
func warnOfLiveSource(env *cli.Env, name string, topics []string, r *mirrorjob.FailoverResult) {
	const warning = "The source still answers. Stop its clients first, or both clusters accept writes"
	promote := printable.Command("chronik mirror promote %s --topics %s --dry-run", name, printable.List(topics...))
	switch {
	case !slices.ContainsFunc(r.Partitions, func(p mirrorjob.FailoverPartition) bool { return !p.Deleted }):
	case slices.ContainsFunc(r.Partitions, func(p mirrorjob.FailoverPartition) bool { return p.Deleted || p.Inconsistent != "" }):
		env.Notef("%s.", warning)
	default:
		env.Notef("%s; %s shows whether a promotion would lose less.", warning, env.Suggest(promote))
	}
}

func truncatedOffsets(r *mirrorjob.FailoverResult) (offsets int64) {
	for _, p := range r.Partitions {
		offsets += p.Truncated
	}
	return offsets
}

func failoverPrompt(name string, r *mirrorjob.FailoverResult) string {
	what := "mirror " + name
	if r.Following > 0 {
		what = fmt.Sprintf("%d of the topics of mirror %s", r.Topics, name)
	}
	if r.Checkpoint.IsZero() {
		return fmt.Sprintf("Fail %s over with all copied records? Transactions may be split.", what)
	}
	return fmt.Sprintf("Fail %s over to the source's state of %s? That truncates %d offsets.",
		what, r.Checkpoint.Local().Format(time.DateTime), truncatedOffsets(r))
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
	var deleted, topics []string
	for _, one := range r.Partitions {
		if one.Saved != "" {
			p.Line("%s-%d: %s", one.Topic, one.Partition, one.Saved)
		}
		if one.Partition == 0 {
			topics = append(topics, one.Topic)
		}
		if one.Partition == 0 && one.Deleted {
			deleted = append(deleted, one.Topic)
		}
	}
	if slices.ContainsFunc(r.Partitions, func(one mirrorjob.FailoverPartition) bool { return one.Saved != "" }) {
		p.Line("Read a file on its node with: chronik log dump --records --committed FILE")
	}
	if len(deleted) > 0 {
		p.Line("Deleted at the source, and kept with all records: %s.", joinNames(deleted))
	}
	p.Account(r.Account)
	leftOutLines(p, r.Exceptions)
	if r.MissingRights != "" {
		p.Line("%s %s", cli.Warn("Warning:"), r.MissingRights)
	}
	switch {
	case planned && len(r.Exceptions) > 0:
		p.Line("Nothing was changed. The failover needs --accept for what is left out.")
	case planned:
		p.Line("Nothing was changed.")
	case r.Finished && r.Following > 0:
		p.Line("These topics were made writable before: %s.", joinNames(topics))
	case r.Finished:
		p.Line("Mirror %s has failed over before.", name)
	case r.Following > 0:
		p.Line("%s %s. Restart their clients with this cluster's address. The other topics go on following.",
			cli.Good("Failed over:"), joinNames(topics))
	default:
		p.Line("Mirror %s has failed over. Its topics accept writes: restart the clients with this cluster's address.", name)
	}
}

const drillStartDescription = `Start a drill: make a mirror's topics writable for a trial, so that you can try your applications on
this cluster. Nothing changes at the source, and its clients keep working.

The mirror does not copy the topics during the drill. "chronik mirror drill end" discards everything
that was written to them in this cluster.

If a real disaster happens during a drill, end the drill, and then fail over. Both commands work
without the source.`

const drillEndDescription = `End a drill, which is a trial failover. First stop the applications that took part in the drill.

The records, offsets and schemas that those applications wrote are discarded, and their open
transactions are aborted. The mirror then goes on copying where it had stopped. Topics that were
created during the drill stay. If the command is interrupted, run it again.`

func drillCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "drill", Short: "Try a failover, and follow the source again afterwards"}
	c.AddCommand(drillStartCommand(env), drillEndCommand(env))
	return c
}

func drillStartCommand(env *cli.Env) *cobra.Command {
	var d mirrorjob.Drill
	cmd := &cobra.Command{
		Use: "start NAME", Short: "Make a mirror's topics writable for a trial", Long: drillStartDescription,
		Example: "  chronik mirror drill start old --dry-run",
	}
	cmd.Flags().StringSliceVar(&d.Topics, "topics", nil, "drill only the topics with these `names`; the others go on following")
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "show the plan, and change nothing")
	acceptFlag(cmd, &d.Accept)
	return withAction(env, cmd, func(c call) error {
		plan := mirrorjob.Request{Drill: &mirrorjob.Drill{Topics: d.Topics, DryRun: true}}
		page := func(p *cli.Page, r *mirrorjob.DrillResult) { drillStartPage(p, c.name, r, d.DryRun) }
		return runPlanned(c, plan, mirrorjob.Request{Drill: &d}, page, func(r *mirrorjob.DrillResult) (bool, error) {
			if d.DryRun || r.Failover == nil {
				return false, nil
			}
			if err := d.Accept.Require(r.StartExceptions()); err != nil {
				return false, err
			}
			return true, c.ConfirmLoss(r.Account, fmt.Sprintf("Stop copying %d topics, and make them writable for a drill?", len(r.Topics)))
		})
	})
}

func drillStartPage(p *cli.Page, name string, r *mirrorjob.DrillResult, planned bool) {
	p.Field("Topics", joinNames(r.Topics))
	if f := r.Failover; f != nil {
		p.Field("Checkpoint", f.Checkpoint.Local().Format(time.RFC3339))
		p.Field("Groups", f.Groups)
		if len(f.Exceptions) > 0 {
			p.Line("A real failover of these topics would be incomplete:")
			leftOutLines(p, f.Exceptions)
		}
	}
	p.Account(r.Account)
	switch {
	case !planned || r.Failover == nil:
		p.Line("The drill runs, and its topics accept writes. End it with: %s", printable.Command("chronik mirror drill end %s", name))
	case len(r.BusyGroups) > 0:
		p.Line("Nothing was changed. The drill needs --accept for the groups that consume here: %s.", joinNames(r.BusyGroups))
	default:
		p.Line("Nothing was changed.")
	}
}

func drillEndCommand(env *cli.Env) *cobra.Command {
	dryRun := false
	cmd := &cobra.Command{
		Use: "end NAME", Short: "Discard what a drill has written, and follow the source again", Long: drillEndDescription,
		Example: "  chronik mirror drill end old --dry-run",
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be discarded, and change nothing")
	return withAction(env, cmd, func(c call) error {
		plan := mirrorjob.Request{Drill: &mirrorjob.Drill{End: true, DryRun: true}}
		page := func(p *cli.Page, r *mirrorjob.DrillResult) { drillEndPage(p, c.name, r, dryRun) }
		return runPlanned(c, plan, mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}}, page, func(r *mirrorjob.DrillResult) (bool, error) {
			if dryRun || len(r.Topics) == 0 {
				return false, nil
			}
			question := fmt.Sprintf("Discard everything that was written to %d topics here since the drill began? It is not saved.", len(r.Topics))
			if err := c.ConfirmLoss(r.Account, question); err != nil {
				return false, err
			}
			if err := abortTransactions(c.ctx, env, r.Topics); err != nil {
				c.Notef("The drill's transactions were not aborted, so it ends when they have: %v", err)
			}
			return true, nil
		})
	})
}

// abortTransactions aborts the open transactions that include one of the topics. An application that was killed would
// otherwise hold the drill's end up until its transaction times out.
func abortTransactions(ctx context.Context, env *cli.Env, topics []string) error {
	c, err := env.Connect(ctx)
	if err != nil {
		return err
	}
	listed, err := c.ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil || len(listed) == 0 {
		return err
	}
	described, err := c.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	drilled := func(name string) bool { return slices.Contains(topics, name) }
	for _, t := range described.Sorted() {
		if !slices.ContainsFunc(t.Topics.Topics(), drilled) {
			continue
		}
		failure := transactions.Fence(ctx, c, t.TxnID, t.StartTimestamp)
		if _, ended := errors.AsType[transactions.StateError](failure); !ended {
			err = errors.Join(err, failure)
		}
	}
	return err
}

func drillEndPage(p *cli.Page, name string, r *mirrorjob.DrillResult, planned bool) {
	if len(r.Topics) == 0 {
		p.Line("Mirror %s is in no drill.", name)
		return
	}
	p.Field("Topics", joinNames(r.Topics))
	if len(r.Discarded) > 0 {
		rows := p.Table("topic", "partition", "discarded from", "offsets")
		for _, d := range r.Discarded {
			rows.Row(d.Topic, d.Partition, d.From, d.To-d.From)
		}
	}
	p.Account(r.Account)
	var versions []string
	for _, s := range r.Schemas {
		versions = append(versions, s.Name)
	}
	if len(versions) > 0 {
		p.Line("%s %s", cli.Warn("Dropped schemas:"), joinNames(versions))
	}
	if len(r.Created) > 0 {
		p.Line("%s %s. Delete those that are the drill's.", cli.Warn("New topics, which stay:"), joinNames(r.Created))
	}
	if len(r.BusyGroups) > 0 {
		p.Line("%s %s. Stop their applications first.", cli.Warn("Groups in use:"), joinNames(r.BusyGroups))
	}
	if planned {
		p.Line("Nothing was changed.")
	} else {
		p.Line("The drill has ended, and mirror %s follows its source again.", name)
	}
}
