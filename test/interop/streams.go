package interop

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// runStreams has an application of Kafka Streams count records by key, with exactly_once_v2,
// in two instances that take over from each other.
func runStreams(s *suiteRun) {
	s.onTarget(func(own *ownCluster) {
		kills := 1
		if own.options.long {
			kills = 10
		}
		own.withPrograms(func(programs *cluster.Cluster) {
			own.check("Kafka Streams counts each record once, instances killed", func(c *check) { counts(own, c, programs, kills) })
		})
	})
}

func counts(o *ownCluster, c *check, programs *cluster.Cluster, kills int) {
	from, to := c.topic("from"), c.topic("to")
	o.createTopics(c, partitionsOfEach, from, to)
	var instances []*cluster.Node
	for _, name := range []string{"a", "b"} {
		args := append(o.tools.streams.Java("256m", o.tools.built.streams), "Counts", o.broker.addr, c.topic("counts"), from, to,
			filepath.Join(programs.Dir, name))
		instances = append(instances, programs.AddProgram("", nil, args...))
		c.NoError(instances[len(instances)-1].Start())
	}
	records := startFeed(func(first, last int) error { return o.kcatSend(from, byKey(first, last), "-K:") })
	defer records.stop()
	c.awaitCommittedRecords(to, records.later())
	for kill := range kills {
		victim := instances[kill%2]
		c.NoError(victim.Kill())
		c.awaitCommittedRecords(to, records.later())
		if kill < kills-1 {
			c.NoError(victim.Start())
			c.awaitCommittedRecords(to, records.later())
		}
	}
	total, err := records.end()
	c.NoError(err)
	c.awaitCommittedRecords(to, total)
	c.NoError(countedOnce(c.readCommitted(to, "%k:%s"), total))
}

// byKey returns lines of key:number, with ten keys in rotation.
func byKey(first, last int) string {
	var lines strings.Builder
	for n := first; n <= last; n++ {
		fmt.Fprintf(&lines, "key-%d:%d\n", n%10, n)
	}
	return lines.String()
}
