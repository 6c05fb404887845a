package smallmachines

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/test/interop/harness"
)

// load is what one user ordinarily does to a node that has default settings and little memory.
type load struct {
	name string
	// usesHTTP: it needs http.addr.
	usesHTTP bool
	// slow: CI leaves it out.
	slow bool
	// run causes the load, and reads its records back. It returns what the node has refused or lost.
	run func(*cappedNode) error
}

// loads returns the loads for a node with so much memory.
func loads(memoryMiB int) []load {
	all := []load{
		{name: "a new producer for each request, into a compacted topic", run: compactsShortLivedProducers},
		{name: "5,000 new producers write to 30 partitions", run: takesShortLivedProducers(5000, 30)},
		{name: "1,400 hosts post to 100 partitions", usesHTTP: true, slow: true, run: takesHTTPSenders(1400, 100)},
		{name: "records of 10 MB in every codec", run: takesLargeRecords(10_000_000)},
		{name: "records of 30 MB in every codec", slow: true, run: takesLargeRecords(30_000_000)},
		{name: "3,000 idle connections", run: holdsIdleConnections(3000)},
	}
	if memoryMiB < 1024 {
		return all
	}
	return append(all,
		load{name: "6,000 new producers write to 100 partitions", run: takesShortLivedProducers(6000, 100)},
		load{name: "records of 80 MB in every codec", run: takesLargeRecords(80_000_000)},
		load{name: "10,000 idle connections", run: holdsIdleConnections(10_000)},
	)
}

// Run checks that a node takes each load. In CI it uses only the smallest limit, and leaves out the slow loads.
func Run(s *harness.Suite) {
	caps := []int{256, 1024}
	if s.Options.CI {
		caps = caps[:1]
	}
	for _, memoryMiB := range caps {
		chosen := slices.DeleteFunc(loads(memoryMiB), func(l load) bool { return l.slow && s.Options.CI })
		// Two at a time, because the first mostly waits for the cleaner.
		harness.ForEachLimited(2, chosen, func(_ int, l load) {
			s.Check(fmt.Sprintf("%d MiB: %s", memoryMiB, l.name), func(c *harness.Check) { l.runOn(c, memoryMiB) })
		})
	}
}
