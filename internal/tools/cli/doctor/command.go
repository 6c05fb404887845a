// Package doctor implements "chronik doctor": its flags, and its report as text and as a Nagios plugin.
package doctor

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/doctor/gather"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/tools/cli"
)

const description = `Probe each node, and check the cluster, its settings and its hosts. Each finding says
what it means and how to fix it, and lists the effects that it has. Nothing is changed
or written in the cluster.

Hosts, elections and clients are checked through chronik's admin listeners. If those are
unreachable, as with Apache Kafka, these checks are reported as unchecked. If appends have just
waited for a disk, doctor takes 5 s longer, to measure its load.

--dir tests a local directory with a small file (fsync latency, space), without a cluster.

The exit code is 0 if all is well, 1 for a warning, 2 for a critical finding, and 3 if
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
		Short: "Find problems and risks, and say how to fix them",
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
	c.Flags().StringSliceVar(&f.skip, "skip", nil,
		"leave out these `checks`, such as host.fsync, or all of probe, cluster, settings or host")
	c.Flags().BoolVar(&f.nagios, "nagios", false, "print as a plugin of Nagios or Icinga")
	cli.CompleteFlag(c, "skip", cli.Words(doctor.Names()...))
	cli.CompleteFlag(c, "dir", cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs))
	return c
}

// examine validates the flags, and runs the checks on the cluster or, if local is set, on --dir.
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
		page, err := describeDirectory(ctx, vfs.OS(), f.dir)
		if err != nil {
			return none, cli.Usagef("--dir: %w", err)
		}
		return doctor.ExamineMachine(page, f.skip), nil
	}
	options, err := env.Options()
	if err != nil {
		return none, err
	}
	hosts := func(ctx context.Context, n *doctor.Node, into *host.Page) error {
		name, _, _ := net.SplitHostPort(n.Address) // valid, since the node was reached at this address
		err := env.AdminOf(ctx, cli.KnownNode{ID: n.ID, Host: name, Settings: n.Settings, SettingsErr: n.SettingsErr}, host.Path, into)
		if status, ok := errors.AsType[*cli.StatusError](err); ok && status.Code == http.StatusForbidden {
			return doctor.ErrHostWithheld
		}
		return err
	}
	report, err := gather.Examine(ctx, gather.Options{Client: options, Skip: f.skip, Hosts: hosts})
	if err != nil {
		return none, err
	}
	for _, c := range report.Checks {
		for i := range c.Findings {
			finding := &c.Findings[i]
			finding.IfGone = env.Suggest(finding.IfGone)
			for i, command := range finding.Commands {
				if !strings.HasPrefix(command, "chronik doctor --dir") && !strings.HasPrefix(command, "chronik profile") {
					finding.Commands[i] = env.Suggest(command)
				}
			}
		}
	}
	return report, context.Cause(ctx)
}
