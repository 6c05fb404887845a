package operations

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// RunLogDirs has Kafka's tools look at nodes with two log directories each, and move
// partitions between them, and to other nodes at the same time.
func RunLogDirs(s *harness.Suite) {
	dir, err := os.MkdirTemp("", "chronik-logdirs-")
	defer os.RemoveAll(dir)
	logDir := func(node, disk int) string {
		return filepath.Join(dir, fmt.Sprint("node", node), fmt.Sprint("disk", disk))
	}
	flags := func(id int) []string {
		return []string{"-o", "log.dirs=" + logDir(id, 1) + "," + logDir(id, 2), "-o", "log.segment.bytes=1048576"}
	}
	s.OnOwnNodes(flags, func(own *harness.OwnCluster) {
		l := &logDirMoves{&reassignments{own}, logDir}
		own.Check("log-dirs: two directories a node", func(c *harness.Check) {
			c.NoError(err)
			l.describes(c)
		})
		own.Check("reassign-partitions: to another directory", l.movesHere)
		own.Check("reassign-partitions: to another node's directory", l.movesElsewhere)
	})
}

type logDirMoves struct {
	*reassignments
	logDir func(node, disk int) string
}

func (l *logDirMoves) describes(c *harness.Check) {
	topic := c.Topic("described")
	l.createSpread(c, topic, 4, 3)
	for node := 1; node <= 3; node++ {
		found := l.directories(c, topic, node)
		for disk := 1; disk <= 2; disk++ {
			if len(found[l.logDir(node, disk)]) == 0 {
				c.Failf("node %d has nothing in %s: %v", node, l.logDir(node, disk), found)
			}
		}
	}
}

// directories returns a topic's partitions on a node, by log directory.
func (l *logDirMoves) directories(c *harness.Check, topic string, node int) map[string][]string {
	described := c.DescribeLogDirs("--broker-list", fmt.Sprint(node), "--topic-list", topic)
	found := make(map[string][]string)
	for _, d := range described.Brokers[0].LogDirs {
		if d.Error != nil {
			c.Failf("%s: %s", d.LogDir, *d.Error)
		}
		for _, p := range d.Partitions {
			name := p.Partition
			if p.IsFuture {
				name += " to come"
			}
			found[d.LogDir] = append(found[d.LogDir], name)
		}
	}
	return found
}

// movesHere moves all replicas of a partition to the first disk and then to the second,
// slowly, while it is written to.
func (l *logDirMoves) movesHere(c *harness.Check) {
	topic := c.Topic("here")
	l.createAssigned(c, topic, 1, 2, 3)
	l.fill(c, topic, 1)
	sent := 0
	for disk := 1; disk <= 2; disk++ {
		file := l.target(c, topic, []int{1, 2, 3}, disk)
		out := c.Kafka("reassign-partitions", "--execute", "--replica-alter-log-dirs-throttle", "200000", "--reassignment-json-file", file)
		c.Matches(out, `^Successfully started partition reassignment for `+topic+`-0$`)
		for began := time.Now(); time.Since(began) < 2*time.Second; sent += 500 {
			c.KcatProduce(topic, checks.Text(checks.Numbers(sent+1, sent+500)), "-p", "0")
		}
		l.movedTo(c, topic, file, []int{1, 2, 3}, disk)
	}
	var values []string
	for record := range strings.Lines(l.read(c, topic, 1)) {
		values = append(values, strings.Fields(record)[3])
	}
	c.Equal("records", checks.Text(values), checks.Text(append(checks.Numbers(1, 1000), checks.Numbers(1, sent)...)))
}

// movesElsewhere gives a partition another replica, with a directory for it.
func (l *logDirMoves) movesElsewhere(c *harness.Check) {
	topic := c.Topic("elsewhere")
	l.createAssigned(c, topic, 1, 2)
	records := l.fill(c, topic, 1)
	for disk := 1; disk <= 2; disk++ {
		nodes := []int{3, disk}
		file := l.target(c, topic, nodes, disk)
		l.execute(c, file)
		l.movedTo(c, topic, file, nodes, disk)
		c.Equal("records", l.read(c, topic, 1), records)
	}
}

// target writes a reassignment file that puts a topic's only partition on the given disk of each node.
func (l *logDirMoves) target(c *harness.Check, topic string, nodes []int, disk int) string {
	to := harness.Assignment{Version: 1, Partitions: []harness.PartitionAssignment{{Topic: topic, Replicas: nodes}}}
	for _, node := range nodes {
		to.Partitions[0].LogDirs = append(to.Partitions[0].LogDirs, l.logDir(node, disk))
	}
	data, err := json.Marshal(to)
	c.NoError(err)
	return l.file(c, fmt.Sprint(topic, "-to-", joined(nodes, "-"), "-disk", disk), string(data))
}

// movedTo waits until the tool reports the move as complete, and then checks the directories.
func (l *logDirMoves) movedTo(c *harness.Check, topic, file string, nodes []int, disk int) {
	c.Eventually(func() error {
		out := c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", file)
		for _, node := range nodes {
			if !strings.Contains(out, fmt.Sprintf("Reassignment of replica %s-0-%d completed successfully.", topic, node)) {
				return fmt.Errorf("the replica of node %d has not moved:\n%s", node, out)
			}
		}
		return nil
	})
	l.awaitVerified(c, topic, file, 1)
	for _, node := range nodes {
		c.Equal(fmt.Sprint("directories of node ", node), fmt.Sprint(l.directories(c, topic, node)),
			fmt.Sprint(map[string][]string{l.logDir(node, disk): {topic + "-0"}}))
	}
}
