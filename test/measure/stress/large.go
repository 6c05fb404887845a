package stress

import (
	"fmt"
	"strconv"

	"github.com/chronik/chronik/test/measure/harness"
)

const (
	largeBytes   = 10 << 20
	largeCallers = 4
	// largeGiB bounds the data written on a fast disk.
	largeGiB = 2
)

// large produces records of ten times the default size limit.
func large() workload {
	limit := strconv.Itoa(largeBytes + 64<<10) // a batch is a little larger than its record
	return workload{
		name:     "large",
		what:     "records of 10 MiB, written and read back",
		settings: map[string]string{"message.max.bytes": limit, "replica.fetch.max.bytes": limit},
		run: func(s *env) error {
			t := harness.Topic{Name: "large", Partitions: 3, Configs: map[string]string{"max.message.bytes": limit}}
			if err := s.create(t); err != nil {
				return err
			}
			plan := s.plan()
			plan.Shape.Size = largeBytes
			plan.Concurrency = largeCallers
			plan.Clients = largeCallers
			_, err := s.report(fmt.Sprintf("%d synchronous senders", largeCallers),
				traffic{topic: "large", plan: plan}.until(min(s.GiB, largeGiB)*harness.GiB))
			return err
		},
	}
}
