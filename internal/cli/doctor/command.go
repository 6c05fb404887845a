// Package doctor is "chronik doctor": its flags, and its report for people and for Nagios.
package doctor

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/doctor"
	"github.com/chronik/chronik/internal/doctor/gather"
	"github.com/chronik/chronik/internal/vfs"
)

const description = `Probe each node, and look at the cluster, its settings and its machines. Each finding
says what it means and how to mend it. Nothing is changed or written in the cluster.

Machines, elections and clients are seen through chronik's admin listeners. Where those
are out of reach, as with Apache Kafka, their checks are reported as unchecked.

With --dir no cluster is asked: a directory of this machine is tested with a small file.

It exits with 0 if all is well, 1 for a warning, 2 for something critical, and 3 if
nothing is wrong but something could not be checked.`

type flags struct {
	dir    string
	skip   []string
	nagios bool
}

// Command is "chronik doctor".
func Command(env *cli.Env) *cobra.Command {
	var f flags
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Find what is wrong or risky, and say how to mend it",
		Long:  description,
		Example: `  chronik doctor
  chronik doctor --nagios --skip host,cluster.clients
  chronik doctor --dir .`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, _ []string) error {
			report, err := f.examine(c.Context(), env, c.Flags().Changed("dir"))
			switch {
			case f.nagios:
				return printNagios(env.Out, &report, err)
			case err != nil:
				return err
			}
			if err := env.Print(report, func(p *cli.Page) { describe(p, &report) }); err != nil {
				return err
			}
			return cli.Exit(report.Status.ExitCode())
		},
	}
	c.Flags().StringVar(&f.dir, "dir", "", "test this `directory` and this machine, before a node runs there")
	c.Flags().StringSliceVar(&f.skip, "skip", nil, "leave out these `checks`, such as host.fsync, or all of probe, cluster, settings or host")
	c.Flags().BoolVar(&f.nagios, "nagios", false, "print as a plugin of Nagios or Icinga")
	cli.CompleteFlag(c, "skip", cli.Words(doctor.Names()...))
	cli.CompleteFlag(c, "dir", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
	return c
}

func (f *flags) examine(ctx context.Context, env *cli.Env, local bool) (none doctor.Report, _ error) {
	for _, name := range f.skip {
		if !slices.Contains(doctor.Names(), name) {
			return none, cli.Usagef("--skip: no check is called %q; there are %s", name, strings.Join(doctor.Names(), ", "))
		}
	}
	switch {
	case f.nagios && env.Format() != cli.Table:
		return none, cli.Usagef("--nagios is a format of its own: leave --format out")
	case local && f.dir == "":
		return none, cli.Usagef("--dir needs a directory")
	}
	progress := env.Progress("Examining", 0)
	defer progress.Done()
	if local {
		page, err := gather.Directory(ctx, vfs.OS(), f.dir)
		if err != nil {
			return none, cli.Usagef("--dir: %w", err)
		}
		return doctor.ExamineMachine(page, f.skip), nil
	}
	options, err := env.Options()
	if err != nil {
		return none, err
	}
	facts := gather.Cluster(ctx, options, func(ctx context.Context, n *doctor.Node, path string, into any) error {
		host, _, _ := net.SplitHostPort(n.Address) // the node was reached there
		return env.AdminOf(ctx, cli.KnownNode{ID: n.ID, Host: host, Settings: n.Settings}, path, into)
	})
	return doctor.Examine(facts, f.skip), context.Cause(ctx)
}
