package stress

import (
	"fmt"
	"strconv"

	"github.com/chronik/chronik/test/measure/harness"
)

const (
	overloadMemory   = 256 << 20
	overloadRequests = 32 << 20
	overloadClients  = 64
	// overloadBuffered records of overloadBytes are 8 MiB for each client, 512 for all.
	overloadBuffered = 800
	overloadBytes    = 10 << 10
	overloadGiB      = 4 // bounds the data written on a fast disk
	// overloadMiBGoal leaves room for memory that GOMEMLIMIT does not count.
	overloadMiBGoal = 1.5 * overloadMemory / harness.MiB
)

// overload keeps more records in flight than the nodes have memory for.
func overload() workload {
	return workload{
		name:     "overload",
		what:     "nodes of 256 MiB of which requests get 32, and producers with 512 MiB under way",
		settings: map[string]string{"queued.max.request.bytes": strconv.Itoa(overloadRequests)},
		env:      []string{fmt.Sprint("GOMEMLIMIT=", overloadMemory)},
		run: func(s *env) error {
			if err := s.create(harness.Topic{Name: "overload", Partitions: commonPartitions}); err != nil {
				return err
			}
			plan := s.plan()
			plan.Async = true
			plan.Clients = overloadClients
			plan.Buffered = overloadBuffered
			plan.Shape.Size = overloadBytes
			m, err := s.report(fmt.Sprintf("%d producers", overloadClients),
				traffic{topic: "overload", plan: plan}.until(min(s.GiB, overloadGiB)*harness.GiB))
			if err != nil {
				return err
			}
			s.goal("RSS of a node at most", m.usage.ResidentBytesMax/harness.MiB, overloadMiBGoal, " MiB")
			waits, known, err := s.meter.Sum("chronik_request_memory_waits_total")
			if known && err == nil {
				s.say("%.0f requests had to wait for memory", waits)
			}
			return err
		},
	}
}
