package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
)

const healthDescription = `Query every node, and report whether the cluster serves all its partitions, and has no fault.

  exit  status
  0     healthy      all nodes answer, all replicas are in sync, and no fault was found
  1     unknown      the cluster, its quorum or its mirrors could not be queried
  3     degraded     all partitions are served, but a node is down, a voter is missing, a
                     replica is out of sync, lost or damaged, a disk is slow, the object
                     store fails, or a mirror has halted, fails or has left a stray fence
  4     unavailable  the metadata quorum or a partition has no leader, a partition is below
                     min.insync.replicas, or its leader's disk is full

Each fault comes with its effects and its remedy. What could not be checked, for lack of rights,
is listed as "not checked". chronik doctor shows these faults too, and adds risks.
A user without DESCRIBE on the cluster cannot see the quorum. The best result for such a user is
"no fault found", with the status unknown and exit code 1.

A check ends within five seconds, whatever hangs, since --timeout is 2s for this command. On a
slow network, raise --timeout. A check then takes up to twice that long.

Exit code 2 is a usage error. --watch prints every change until Ctrl+C, and then exits
with the code of the last status.

--skip is for a rolling restart that a failing object store or mirror must not hold up.`

var exitCodes = map[health.Status]int{health.Healthy: 0, health.Unknown: 1, health.Degraded: 3, health.Unavailable: 4}

type healthFlags struct {
	watch          bool
	wait, interval time.Duration
	skip           []string
}

func healthCommand(env *cli.Env) *cobra.Command {
	var h healthFlags
	c := &cobra.Command{
		Use:   "health",
		Short: "Report the cluster's health, also as the exit code",
		Long:  healthDescription,
		Example: `  chronik cluster health

  # between two nodes of a rolling restart
  chronik cluster health --wait 5m

  # the same, while the object store is down
  chronik cluster health --wait 5m --skip store`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("timeout") {
				return h.run(cmd.Context(), env, healthTimeout)
			}
			return h.run(cmd.Context(), env, env.Timeout())
		},
	}
	c.Flags().BoolVarP(&h.watch, "watch", "w", false, "keep running, and print every change")
	c.Flags().DurationVar(&h.wait, "wait", 0, "wait for up to this `time` for the cluster to be healthy")
	c.Flags().DurationVar(&h.interval, "interval", time.Second, "`time` between two checks of --watch and --wait")
	c.Flags().StringSliceVar(&h.skip, "skip", nil, "leave out these `areas`: store, mirrors")
	cli.CompleteFlag(c, "skip", cli.Words(string(health.Store), string(health.Mirrors)))
	return c
}

func (h *healthFlags) run(ctx context.Context, env *cli.Env, timeout time.Duration) error {
	if h.interval <= 0 || h.wait < 0 {
		return cli.Usagef("--interval and --wait must be more than 0")
	}
	c := &checker{env: env, timeout: timeout}
	for _, name := range h.skip {
		if area := health.Area(name); area != health.Store && area != health.Mirrors {
			return cli.Usagef("--skip: %q is neither store nor mirrors", name)
		}
		c.skip = append(c.skip, health.Area(name))
	}
	progress := env.Progress("Waiting for the cluster", 0)
	defer progress.Done()
	var shown healthReport
	for began := time.Now(); ; {
		now, err := c.check(ctx)
		if err != nil { // waiting would not fix this
			return err
		}
		if ctx.Err() != nil {
			break
		}
		last := (!h.watch || h.wait > 0) && (now.Status == health.Healthy || time.Since(began) >= h.wait)
		if (last || h.watch) && !now.sameAs(shown) {
			progress.Done()
			if err := h.print(env, now); err != nil {
				return err
			}
			shown = now
		}
		if last {
			break
		}
		_ = retry.Sleep(ctx, h.interval)
	}
	if shown.Status == "" {
		return ctx.Err()
	}
	return cli.Exit(exitCodes[shown.Status])
}

func (h *healthFlags) print(env *cli.Env, r healthReport) error {
	now := time.Now().Truncate(time.Second)
	r.Time = now.UTC()
	return env.Print(r, func(p *cli.Page) {
		var at string
		if h.watch {
			at = now.Format(time.TimeOnly + " ")
		}
		p.Line("%s%s%s", at, statusCell(r.verdict), r.counts())
		r.describe(p, !h.watch)
		if !h.watch {
			storeFields(p, r.Store)
		}
	})
}

func statusCell(v health.Verdict) any {
	switch s := v.Status; {
	case v.LacksOnlyRights():
		return "no fault found"
	case s == health.Healthy:
		return cli.Good(string(s))
	case s == health.Degraded:
		return cli.Warn(string(s))
	default:
		return cli.Bad(string(s))
	}
}
