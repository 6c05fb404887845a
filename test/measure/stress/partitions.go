package stress

import (
	"fmt"

	"github.com/chronik/chronik/test/measure/harness"
)

const (
	partitionsMany = 1000
	// partitionsRate is a total for all partitions.
	partitionsRate = 2000
	// partitionsClients is the number of clients that the senders share. One client each would test connections instead.
	partitionsClients = 10
)

// partitions produces round-robin to many partitions, first with as many synchronous senders and then at a fixed rate.
func partitions() workload {
	return workload{
		name: "partitions",
		what: "1,000 partitions written to at once, each record synced before it is acknowledged",
		run: func(s *env) error {
			n := s.scaled(partitionsMany)
			// chronik always fsyncs. Kafka needs this setting.
			synced := map[string]string{"flush.messages": "1"}
			for _, t := range []harness.Topic{
				{Name: "replicated", Partitions: n, Configs: synced},
				{Name: "single", Partitions: n, Replicas: []int{1}, Configs: synced},
			} {
				if err := s.writeAll(t); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

func (s *env) writeAll(t harness.Topic) error {
	if err := s.create(t); err != nil {
		return err
	}
	copies := "RF 3"
	if t.Replicas != nil {
		copies = "RF 1 on one node"
	}
	plan := s.plan()
	plan.Concurrency = t.Partitions
	plan.Clients = partitionsClients
	plan.Partitioner = "round-robin"
	what := fmt.Sprintf("%s, %d synchronous senders", copies, t.Partitions)
	if _, err := s.report(what, traffic{topic: t.Name, plan: plan}); err != nil {
		return err
	}
	plan.Rate = partitionsRate
	what = fmt.Sprintf("%s, %d msg/s", copies, partitionsRate)
	_, err := s.report(what, traffic{topic: t.Name, plan: plan})
	return err
}
