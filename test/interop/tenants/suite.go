package tenants

import (
	"slices"

	"github.com/chronik/chronik/test/interop/harness"
)

// load is what a careless user does to a node.
type load struct {
	name      string
	memoryMiB int      // the node's memory limit; 0 means defaultMemoryMiB
	files     int      // its ulimit -n; 0 means ours
	settings  []string // name=value
	long      bool     // runs only with -long
	// run causes the load. What it has opened through the trial stays open until the neighbour has been served once more.
	run func(*trial)
	// afterRestart checks the restarted node. It may be nil.
	afterRestart func(*trial)
}

func loads() []load {
	return slices.Concat(
		kafkaLoads(),
		replicaLoads(),
		producerLoads(),
		httpLoads(),
	)
}

// Run runs each load on a node of its own.
func Run(s *harness.Suite) {
	for _, l := range loads() {
		if (l.long && !s.Options.Long) || !isChosen(l) {
			continue
		}
		s.Check(l.name, func(c *harness.Check) { runTrial(c, l) })
	}
}
