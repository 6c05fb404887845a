package measure

import (
	"flag"

	"github.com/chronik/chronik/test/measure/profile"
)

const profileExamples = `
Examples:
  go run ./test measure profile -shape callers                      128 synchronous senders, for 10 s
  go run ./test measure profile -shape large -seconds 30 -out large what 1 KiB records cost, kept in ./large
  go run ./test measure profile -shape partitions -rate 0 -counts   throughput, latency and costs, without profiles
  go run ./test measure profile -recovery                           how long a node takes to serve after kill -9, four loads
  go tool pprof -http=: large/node*.cpu.pprof               looked at in a browser afterwards
`

// profileFlags configures the scenario profile, which counts the nodes' costs under one shape of load, and takes their Go
// profiles.
func profileFlags(set *flag.FlagSet) measurement {
	o := &profile.Options{Flags: set}
	set.StringVar(&o.ShapeName, "shape", "callers", "what the load is like, a `name`:\n"+profile.ShapeLines())
	set.IntVar(&o.Seconds, "seconds", 10, "how long costs are counted, and profiles taken afterwards; waits and system calls take a "+
		"third of it each")
	set.StringVar(&o.Dir, "out", "", "the `directory` where profiles are kept (default: .cache/profile/SHAPE)")
	set.BoolVar(&o.CountsOnly, "counts", false, "count costs only: take no profiles, and count no system calls")
	set.BoolVar(&o.Recovery, "recovery", false, "take no profiles, but kill a node after the load, and time its start; "+
		"without -shape for four loads")
	o.Changes.AddFlags(set)
	return o
}
