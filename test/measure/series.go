package measure

import (
	"context"
	"flag"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// series repeats measurements on new processes, and collects their figures in one table.
type series struct {
	runs    int
	env     *harness.Env
	results *table.Table
}

func (s *series) addFlags(set *flag.FlagSet) {
	set.IntVar(&s.runs, "runs", 5, "how often each figure is taken")
}

// repeat runs each step as often as -runs says, and prints the table.
func (s *series) repeat(ctx context.Context, env *harness.Env, title string, steps ...func(context.Context) error) error {
	s.env = env
	s.results = table.New(title)
	s.results.Notef("Runs of each figure: %d", s.runs)
	defer s.results.Print(env.Out)
	for i, step := range steps {
		env.Logf("measurement %d of %d", i+1, len(steps))
		for range s.runs {
			if err := step(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// add adds one run's value of a figure. what ends with the unit.
func (s *series) add(what string, value float64, conditions string) {
	s.results.Row(what).Add("median (range)", value).Set("conditions", conditions)
}

func (s *series) addTime(what string, took time.Duration, conditions string) {
	s.add(what+", ms", stats.Milliseconds(took), conditions)
}

// addResident adds the resident memory of each node.
func (s *series) addResident(what string, c *harness.Cluster, conditions string) error {
	for _, n := range c.Nodes {
		resident, err := process.ResidentBytes(n.PID())
		if err != nil {
			return err
		}
		s.add(what+", MiB", resident/harness.MiB, conditions)
	}
	return nil
}
