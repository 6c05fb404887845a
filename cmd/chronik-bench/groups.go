package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/bench/groups"
	"github.com/chronik/chronik/internal/bench/output"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/printable"
)

const groupsDescription = `groups measures consumer groups of KIP-848 and share groups, of any cluster that serves
them. Each load makes topics and groups with new names, and deletes them afterwards.
Each member has a connection of its own: ulimit -n has to allow for that.

Exit code: 0 measured; 1 not measured; 2 what was asked for cannot be done; 3 a share
group has lost or damaged records, or got one again after its acknowledgement.`

const groupsExamples = `  # how a group of 100 members takes one more
  chronik-bench groups join --members 100 --partitions 1000

  # acknowledged records a second
  chronik-bench groups queue --records 500000 --format json`

func newGroupsCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "groups", Short: "Measure consumer groups and share groups", Long: groupsDescription, Example: groupsExamples,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	for load, short := range map[groups.Load]string{
		groups.Join:       "Time from a join until the assignment is computed, and until all have settled",
		groups.Heartbeats: "Heartbeats of many groups of one member",
		groups.Queue:      "Records a second that a share group acknowledges, and the broker confirms",
		groups.Redelivery: "Time from the end of a silent member's lock until another has the record",
	} {
		var f groupsFlags
		sub := &cobra.Command{Use: string(load), Short: short, Args: noArguments,
			RunE: func(cmd *cobra.Command, _ []string) error { return measureGroups(cmd, &f) }}
		f.add(sub.Flags(), load)
		must(completeWords(sub, "format", "table", "json"))
		c.AddCommand(sub)
	}
	return c
}

// groupsFlags are the command line of a load of groups as it was given.
type groupsFlags struct {
	set     *pflag.FlagSet
	cluster client.Flags
	plan    groups.Plan
	format  string
}

// add adds the flags that a load has.
func (f *groupsFlags) add(set *pflag.FlagSet, load groups.Load) {
	p := &f.plan
	f.set, p.Load, set.SortFlags = set, load, false
	f.cluster.Add(set)
	switch load {
	case groups.Join:
		set.IntVar(&p.Members, "members", 1000, "`number` of members before the first join")
		set.IntVar(&p.Partitions, "partitions", 10_000, "`number` of partitions, in topics of 1,000")
		set.IntVar(&p.Joins, "joins", 5, "`number` of members that join, each when the group has settled")
	case groups.Heartbeats:
		set.IntVar(&p.Groups, "groups", 10_000, "`number` of groups")
		set.Var(newSeconds(&p.Duration, 30*time.Second), "duration", "`time` to measure")
		set.Var(newSeconds(&p.WarmUp, 15*time.Second), "warm-up", "`time` before, which does not count")
	case groups.Queue:
		set.IntVar(&p.Members, "members", 12, "`number` of members")
		set.IntVar(&p.Partitions, "partitions", 6, "`number` of partitions")
		set.IntVar(&p.Records, "records", 2_000_000, "`number` of records of 100 bytes to work off, after as many to warm up")
	case groups.Redelivery:
		set.IntVar(&p.Records, "records", 1000, "`number` of records that the silent member takes at most")
		set.Var(newSeconds(&p.Lock, 15*time.Second), "lock", "`time` for the group's share.record.lock.duration.ms")
	}
	set.IntVar(&p.Replication, "replication-factor", 0, "`number` of the topics' replicas (0: the cluster's default)")
	set.StringVar(&f.format, "format", string(output.Table), "`format` of the result: table or json")
}

// parse makes checked options of the flags.
func (f *groupsFlags) parse() (o groups.Options, err error) {
	if o.Options, err = f.cluster.Options(); err != nil {
		return o, err
	}
	o.ID, o.Plan, o.Settings = "chronik-bench", f.plan, settingsOf(f.set, o.Servers)
	return o, o.Plan.Check()
}

func measureGroups(cmd *cobra.Command, f *groupsFlags) error {
	format, err := tableOrJSON(f.format)
	if err != nil {
		return &usageError{err}
	}
	o, err := f.parse()
	if err != nil {
		return &usageError{err}
	}
	o.Note = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), printable.Lines(text)) } //nolint:errcheck // it goes on, whoever reads
	ctx, release := endable(cmd.Context(), o.Note)
	defer release()
	found, err := groups.Run(ctx, o)
	if err != nil {
		return err
	}
	if err := format.Write(cmd.OutOrStdout(), &found); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	if v := found.Verified; v != nil && v.Missing+v.Duplicated+v.Damaged > 0 {
		return &notHeldError{fmt.Errorf("of the share group's records %d are missing, %d duplicated, %d damaged", v.Missing, v.Duplicated, v.Damaged)}
	}
	return nil
}
