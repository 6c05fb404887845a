package streams

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// Run has an application of Kafka Streams count records by key, with exactly_once_v2,
// in two instances that take over from each other.
func Run(s *harness.Suite) {
	s.OnTarget(func(own *harness.OwnCluster) {
		kills := 1
		if own.Options.Long {
			kills = 10
		}
		own.WithPrograms(func(programs *cluster.Cluster) {
			own.Check("Kafka Streams counts each record once, instances killed", func(c *harness.Check) {
				counts(own, c, programs, kills)
			})
		})
	})
}

func counts(o *harness.OwnCluster, c *harness.Check, programs *cluster.Cluster, kills int) {
	from, to := c.Topic("from"), c.Topic("to")
	o.CreateTopics(c, workload.Partitions, from, to)
	var instances []*cluster.Node
	for _, name := range []string{"a", "b"} {
		args := append(o.Tools.Streams.Java("256m", o.Tools.Built.Streams), "Counts", o.Broker.Addr, c.Topic("counts"), from, to,
			filepath.Join(programs.Dir, name))
		instances = append(instances, programs.AddProgram("", nil, args...))
		c.NoError(instances[len(instances)-1].Start())
	}
	records := workload.StartFeed(func(first, last int) error { return o.KcatSend(from, byKey(first, last), "-K:") })
	defer records.Stop()
	c.AwaitCommittedRecords(to, records.FutureCount())
	for kill := range kills {
		victim := instances[kill%2]
		c.NoError(victim.Kill())
		c.AwaitCommittedRecords(to, records.FutureCount())
		if kill < kills-1 {
			c.NoError(victim.Start())
			c.AwaitCommittedRecords(to, records.FutureCount())
		}
	}
	total, err := records.Finish()
	c.NoError(err)
	c.AwaitCommittedRecords(to, total)
	c.NoError(workload.CountedOnce(c.ReadCommitted(to, "%k:%s"), total))
}

// byKey returns lines of key:number, with ten keys in rotation.
func byKey(first, last int) string {
	var lines strings.Builder
	for n := first; n <= last; n++ {
		fmt.Fprintf(&lines, "key-%d:%d\n", n%10, n)
	}
	return lines.String()
}
