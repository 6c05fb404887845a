package cluster

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/survey"
	"github.com/chronik/chronik/internal/tools/cli"
)

const healthDescription = `Query every node, and report whether the cluster serves all its partitions.

  exit  status
  0     healthy      all nodes answer, and all replicas are in sync
  1     unknown      the cluster could not be queried
  3     degraded     a node is down or a partition is under-replicated, but all are served
  4     unavailable  the metadata quorum or a partition has no leader, or a
                     partition is below min.insync.replicas

Exit code 2 is a usage error. --watch prints every change until Ctrl+C, and then exits
with the code of the last status. chronik doctor looks for causes.

Problems with the object store are shown as warnings, and do not change the status: they
must not hold up the rolling restart that fixes them.`

var exitCodes = map[survey.Status]int{survey.Healthy: 0, survey.Unknown: 1, survey.Degraded: 3, survey.Unavailable: 4}

type healthFlags struct {
	watch          bool
	wait, interval time.Duration
}

func healthCommand(env *cli.Env) *cobra.Command {
	var h healthFlags
	c := &cobra.Command{
		Use:   "health",
		Short: "Report the cluster's health, also as the exit code",
		Long:  healthDescription,
		Example: `  chronik cluster health

  # between two nodes of a rolling restart
  chronik cluster health --wait 5m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return h.run(cmd.Context(), env) },
	}
	c.Flags().BoolVarP(&h.watch, "watch", "w", false, "keep running, and print every change")
	c.Flags().DurationVar(&h.wait, "wait", 0, "wait for up to this `time` for the cluster to be healthy")
	c.Flags().DurationVar(&h.interval, "interval", time.Second, "`time` between two checks of --watch and --wait")
	return c
}

func (h *healthFlags) run(ctx context.Context, env *cli.Env) error {
	if h.interval <= 0 || h.wait < 0 {
		return cli.Usagef("--interval and --wait must be more than 0")
	}
	if _, err := env.Options(); err != nil { // waiting would not fix this
		return err
	}
	progress := env.Progress("Waiting for the cluster", 0)
	defer progress.Done()
	var shown health
	for began := time.Now(); ; {
		now := checkHealth(ctx, env)
		if ctx.Err() != nil {
			break
		}
		last := (!h.watch || h.wait > 0) && (now.Status == survey.Healthy || time.Since(began) >= h.wait)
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
		select {
		case <-time.After(h.interval):
		case <-ctx.Done():
		}
	}
	if shown.Status == "" {
		return ctx.Err()
	}
	return cli.Exit(exitCodes[shown.Status])
}

// health is the output of "chronik cluster health".
type health struct {
	Time time.Time `json:"time"`
	survey.Health
	Store *survey.Store `json:"store,omitempty"`
}

// sameAs ignores the store's figures, which change all the time.
func (h health) sameAs(o health) bool {
	problems := func(s *survey.Store) (all []string) {
		if s != nil {
			for _, p := range s.Problems {
				all = append(all, fmt.Sprint(p.Node, p.Kind))
			}
		}
		return all
	}
	return reflect.DeepEqual(h.Health, o.Health) && slices.Equal(problems(h.Store), problems(o.Store))
}

// checkHealth surveys the cluster once. If that fails, the status is Unknown.
func checkHealth(ctx context.Context, env *cli.Env) health {
	c, s, err := Survey(ctx, env)
	if err != nil {
		return health{Health: survey.UnknownHealth(err)}
	}
	return health{Health: s.Health(), Store: s.AskStore(ctx, c, env.Timeout())}
}

func (h *healthFlags) print(env *cli.Env, health health) error {
	now := time.Now().Truncate(time.Second)
	health.Time = now.UTC()
	return env.Print(health, func(p *cli.Page) {
		var at, counts string
		if h.watch {
			at = now.Format(time.TimeOnly + " ")
		}
		if health.Nodes > 0 {
			counts = fmt.Sprintf(": %d of %d nodes up, %d of %d partitions in sync",
				health.Nodes-len(health.NodesDown), health.Nodes, health.Partitions-len(health.UnderReplicated), health.Partitions)
		} else if health.Status == survey.Unavailable { // see survey.UnknownHealth
			counts = ": the metadata quorum is lost"
		}
		p.Line("%s%s%s", at, statusCell(health.Status), counts)
		for _, reason := range health.Reasons {
			p.Line("  %s", reason)
		}
		if !h.watch {
			storeFields(p, health.Store)
		}
		storeProblems(p, health.Store)
	})
}

func statusCell(s survey.Status) cli.Cell {
	switch s {
	case survey.Healthy:
		return cli.Good(string(s))
	case survey.Degraded:
		return cli.Warn(string(s))
	default:
		return cli.Bad(string(s))
	}
}
