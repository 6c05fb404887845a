package stress

import (
	"fmt"

	"github.com/chronik/chronik/test/measure/harness"
)

const (
	producersMany = 2000
	// filesPerProducer covers a connection to each node, the bootstrap connection, and the poller's files.
	filesPerProducer = 8
	// commonPartitions is the partition count of topics for which it does not matter.
	commonPartitions = 12
)

// producers runs many clients with their own connections, each sending one record a second.
func producers() workload {
	return workload{
		name:  "producers",
		what:  "2,000 producers with their own connections, one record a second each",
		files: func(o *Options) int { return o.scaled(producersMany) * filesPerProducer },
		run: func(s *env) error {
			if err := s.create(harness.Topic{Name: "producers", Partitions: commonPartitions}); err != nil {
				return err
			}
			n := s.scaled(producersMany)
			plan := s.plan()
			plan.Concurrency = n
			plan.Clients = n
			plan.Rate = float64(n)
			_, err := s.report(fmt.Sprintf("%d producers", n), traffic{topic: "producers", plan: plan})
			return err
		},
	}
}
