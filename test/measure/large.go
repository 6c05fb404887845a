package measure

import (
	"flag"
	"strings"

	"github.com/chronik/chronik/test/measure/large"
)

// largeFlags configures the scenario large.
func largeFlags(set *flag.FlagSet) measurement {
	o := &large.Options{}
	listFlag(set, &o.Phases, "phases", "the `phases` to run, by comma (empty: all): "+strings.Join(large.PhaseNames(), ", "))
	set.IntVar(&o.Nodes, "nodes", 30, "how many nodes the three racks have together")
	set.IntVar(&o.Partitions, "partitions", 3000, "how many partitions there are, with three replicas each")
	set.IntVar(&o.Rate, "rate", 600, "how many records are produced per second")
	set.IntVar(&o.Trials, "trials", 1, "how often each phase under load runs")
	set.StringVar(&o.Chronik, "chronik", "bin/chronik", "the `chronik` that balances the cluster")
	set.StringVar(&o.Profiles, "profiles", "", "a `directory` for the nodes' CPU profiles of the last loss of a rack")
	return o
}
