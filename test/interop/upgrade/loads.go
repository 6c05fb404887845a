package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/interop/harness"
)

// load is what one user ordinarily does to a node that has default settings and little memory.
type load struct {
	name string
	// usesHTTP: it needs http.addr, which came with tiered storage.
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

// runLoads checks that this build takes the loads that a release has taken under the same memory limit.
//
// Each load must be taken by some release, or it would say nothing about the promise. So this build must take them all, and CI
// saves the time of asking the releases.
func runLoads(s *harness.Suite) {
	caps := []int{256, 1024}
	if s.Options.CI {
		caps = caps[:1]
	}
	for _, memoryMiB := range caps {
		chosen := slices.DeleteFunc(loads(memoryMiB), func(l load) bool { return l.slow && s.Options.CI })
		// Two at a time, because the first mostly waits for the cleaner.
		harness.ForEachLimited(2, chosen, func(_ int, l load) {
			name := fmt.Sprintf("%d MiB: %s", memoryMiB, l.name)
			if !s.Options.CI {
				s.Check(name+": a release takes it", func(c *harness.Check) { l.isTakenByARelease(c, name, memoryMiB) })
			}
			s.Check(name+": this build takes it", func(c *harness.Check) { c.NoError(l.runOn(c, c.ServerPath(), memoryMiB)) })
		})
	}
}

// isTakenByARelease runs the load on the releases, the newest first, until one takes it. It prints those that refuse it.
func (l load) isTakenByARelease(c *harness.Check, name string, memoryMiB int) {
	for i, from := range slices.Backward(releasesToTest(c.Tools)) {
		if l.usesHTTP && !from.hasBuckets() {
			continue
		}
		err := l.runOn(c, c.Tools.EarlierServers[i], memoryMiB)
		if err == nil {
			return
		}
		reason, _, _ := strings.Cut(err.Error(), "\n")
		fmt.Printf("     %s: release %s does not take it: %.300s\n", name, from.release, reason)
	}
	c.Failf("no release takes this load, so it tests no promise: make it smaller")
}
