package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/groups"
	"github.com/chronik/chronik/internal/tools/bench/output"
)

const groupsDescription = `groups measures KIP-848 consumer groups and share groups, on any cluster that supports
them. Each load creates its own topics and groups, and deletes them afterwards. Each
member has its own connection, so ulimit -n must be high enough.

Exit code: 0 success; 1 the measurement failed; 2 invalid arguments; 3 a share group lost
or damaged records, or got one again after its acknowledgement.`

const groupsExamples = `  # the rebalance when a member joins a group of 100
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
		groups.Join:       "Time from a join until the assignment is computed, and until the group is stable",
		groups.Heartbeats: "Heartbeats of many groups of one member",
		groups.Queue:      "Throughput of a share group, in acknowledgements that the broker confirms",
		groups.Redelivery: "Time from the expiry of an acquisition lock until redelivery",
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

// groupsFlags are the flags of a subcommand of groups.
type groupsFlags struct {
	set     *pflag.FlagSet
	cluster client.Flags
	plan    groups.Plan
	format  string
}

// add adds the flags that apply to the load.
func (f *groupsFlags) add(set *pflag.FlagSet, load groups.Load) {
	p := &f.plan
	f.set, p.Load, set.SortFlags = set, load, false
	f.cluster.Add(set)
	switch load {
	case groups.Join:
		set.IntVar(&p.Members, "members", 1000, "`number` of members before the first join")
		set.IntVar(&p.Partitions, "partitions", 10_000, "`number` of partitions, in topics of 1,000")
		set.IntVar(&p.Joins, "joins", 5, "`number` of members that join, each when the group is stable")
	case groups.Heartbeats:
		set.IntVar(&p.Groups, "groups", 10_000, "`number` of groups")
		set.Var(bench.NewSeconds(&p.Duration, 30*time.Second), "duration", "`time` to measure")
		set.Var(bench.NewSeconds(&p.WarmUp, 15*time.Second), "warm-up", "`time` to run before measuring")
	case groups.Queue:
		set.IntVar(&p.Members, "members", 12, "`number` of members")
		set.IntVar(&p.Partitions, "partitions", 6, "`number` of partitions")
		set.IntVar(&p.Records, "records", 2_000_000, "`number` of records of 100 bytes to consume, after as many for warm-up")
	case groups.Redelivery:
		set.IntVar(&p.Records, "records", 1000, "maximum `number` of records that the stalled member acquires")
		set.Var(bench.NewSeconds(&p.Lock, 15*time.Second), "lock", "`time` for the group's share.record.lock.duration.ms")
	}
	set.IntVar(&p.Replication, "replication-factor", 0, "`number` of the topics' replicas (0: the cluster's default)")
	set.StringVar(&f.format, "format", string(output.Table), "`format` of the result: table or json")
}

// parse validates the flags and converts them to options.
func (f *groupsFlags) parse() (o groups.Options, err error) {
	if o.Options, err = f.cluster.Options(); err != nil {
		return o, err
	}
	o.ID, o.Plan, o.Settings = "chronik-bench", f.plan, bench.SettingsOf(f.set, o.Servers)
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
	o.Note = func(text string) {
		fmt.Fprintln(cmd.ErrOrStderr(), printable.Lines(text)) //nolint:errcheck // progress output is best effort
	}
	ctx, release := cancelOnSignal(cmd.Context(), o.Note)
	defer release()
	found, err := groups.Run(ctx, o)
	if err != nil {
		return err
	}
	if err := format.Write(cmd.OutOrStdout(), &found); err != nil {
		return fmt.Errorf("write the result: %w", err)
	}
	if v := found.Verified; v != nil && v.Missing+v.Duplicated+v.Damaged > 0 {
		return &checkFailedError{fmt.Errorf("of the share group's records %d are missing, %d duplicated, %d damaged",
			v.Missing, v.Duplicated, v.Damaged)}
	}
	return nil
}
