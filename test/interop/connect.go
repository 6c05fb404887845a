package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func installConnect(ctx context.Context, t *tools) (err error) {
	if err := errors.Join(installKafkaAndKcat(ctx, t), t.Need(ctx, "curl", "curl")); err != nil {
		return err
	}
	t.built.connector, err = t.kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "connect"), "connect-classes")
	return err
}

// runConnect has a distributed worker of Kafka Connect copy a file that grows into a topic, with
// exactly.once.source.support.
func runConnect(s *suiteRun) {
	s.onTarget(func(own *ownCluster) {
		kills := 1
		if own.options.long {
			kills = 10
		}
		own.withPrograms(func(programs *cluster.Cluster) {
			own.check("Kafka Connect copies each line once, the worker killed", func(c *check) { copiesLines(own, c, programs, kills) })
		})
	})
}

func copiesLines(o *ownCluster, c *check, programs *cluster.Cluster, kills int) {
	topic := c.topic("lines")
	o.createTopics(c, 1, topic)
	source, err := os.Create(filepath.Join(programs.Dir, "lines"))
	c.NoError(err)
	defer source.Close()
	lines := startFeed(func(first, last int) error {
		_, err := source.WriteString(text(numbers(first, last)))
		return err
	})
	defer lines.stop()

	worker, rest := worker(o, c, programs)
	c.NoError(worker.Start())
	settings := fmt.Sprintf(`{"connector.class": "Lines", "tasks.max": "1", "file": %q, "topic": %q, "transaction.boundary": `+
		`"interval", "transaction.boundary.interval.ms": "100"}`,
		source.Name(), topic)
	ask := line{Args: []string{"curl", "-sS", "--fail-with-body", "-X", "PUT", "-H", "Content-Type: application/json", "-d", settings,
		rest + "/connectors/lines/config"}}
	c.within(2*time.Minute, 500*time.Millisecond, func() error {
		if out := c.AnyCode(ask); out.Code != 0 {
			return errors.New(out.All())
		}
		return nil
	})
	c.awaitCommittedRecords(topic, lines.later())
	for range kills {
		c.NoError(worker.Kill())
		c.NoError(worker.Start())
		c.awaitCommittedRecords(topic, lines.later())
	}
	total, err := lines.end()
	c.NoError(err)
	c.awaitCommittedRecords(topic, total)
	c.NoError(diffLines(c.readCommitted(topic, "%s"), text(numbers(1, total))))
}

// worker returns a distributed Connect worker that is not started yet, and its REST address.
func worker(o *ownCluster, c *check, programs *cluster.Cluster) (worker *cluster.Node, rest string) {
	port, err := cluster.FreePorts(1)
	c.NoError(err)
	settings := []string{
		"bootstrap.servers=" + o.broker.addr, "listeners=http://" + local(port), "group.id=" + c.topic("workers"),
		"exactly.once.source.support=enabled", "scheduled.rebalance.max.delay.ms=0", "session.timeout.ms=6000",
		"heartbeat.interval.ms=1000",
		"key.converter=org.apache.kafka.connect.storage.StringConverter",
		"value.converter=org.apache.kafka.connect.storage.StringConverter",
		"plugin.discovery=service_load",
	}
	for _, kept := range []string{"config", "offset", "status"} {
		settings = append(settings, kept+".storage.topic="+c.topic(kept),
			fmt.Sprintf("%s.storage.replication.factor=%d", kept, o.broker.replicas()))
	}
	file := c.writeSettings(filepath.Join(programs.Dir, "worker.properties"), settings)
	// Beside the classes are the sources, which say to Connect what there is (META-INF).
	args := append(o.tools.kafka.Java("512m", o.tools.built.connector, filepath.Join(o.tools.Sources, "connect")),
		"org.apache.kafka.connect.cli.ConnectDistributed", file)
	return programs.AddProgram(local(port), nil, args...), "http://" + local(port)
}

// diffLines returns an error that names the first line in which two texts differ.
func diffLines(got, want string) error {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(g), len(w)) {
		if g[i] != w[i] {
			return fmt.Errorf("line %d: got %q, want %q", i+1, g[i], w[i])
		}
	}
	return errorUnless(len(g) == len(w), "%d lines, want %d", len(g)-1, len(w)-1)
}
