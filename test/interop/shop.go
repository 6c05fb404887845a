package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/internal/nodes/kafka"
)

const shopTopic, shopGroup, shopPartitions = "orders", "shop", 3

// shop is the application of docs/securing.md. It is Kafka's verifiable producer and consumer,
// which log each record that was acknowledged, or read.
type shop struct {
	programs           *cluster.Cluster // of all runs
	producer, consumer *cluster.Node
}

// What the two tools call their events.
const (
	eventAcknowledged = "producer_send_success"
	eventGivenUp      = "producer_send_error"
	eventRead         = "record_data"
)

// order is a record in its place.
type order struct {
	Partition, Offset int
	Value             string
}

// moves starts both programs with other settings, of which the first is bootstrap.servers, and
// then stops those of before.
func (s *shop) moves(c *check, settings []string) {
	before, run := s.programs.Running(), strconv.Itoa(len(s.programs.Nodes))
	// The tool turns off the retries that a producer has by default.
	file := writeSettings(c, filepath.Join(s.programs.Dir, run+".properties"), append(settings, "retries=2147483647"))
	start := func(name string, args ...string) *cluster.Node {
		tool := kafka.Tool{Name: name, Args: append(args, "--topic", shopTopic, "--command-config", file)}
		n := s.programs.ByHand("", nil, c.tools.kafka.Line(strings.TrimPrefix(settings[0], "bootstrap.servers="), tool).Args...)
		c.NoError(n.Start())
		return n
	}
	s.producer = start("verifiable-producer", "--acks", "-1", "--throughput", "300", "--value-prefix", run, "--repeating-keys", "30")
	s.consumer = start("verifiable-consumer", "--group-id", shopGroup, "--group-protocol", "classic", "--verbose")
	for _, n := range before {
		stopsTool(c, n)
	}
	s.goesOn(c)
}

func stopsTool(c *check, n *cluster.Node) {
	_, _ = n.Stop() // A JVM's exit code is that of the signal; the log tells.
	c.Matches(readLog(c, n), `"shutdown_complete"`)
}

// logged are the records of an event in the logs of programs.
func logged(c *check, event string, programs ...*cluster.Node) []order {
	var all []order
	for _, n := range programs {
		for entry := range strings.Lines(readLog(c, n)) {
			var o order
			if strings.Contains(entry, event) && json.Unmarshal([]byte(entry), &o) == nil {
				all = append(all, o)
			}
		}
	}
	return all
}

// goesOn waits until the consumer has read, of each partition, a record that is acknowledged
// from now on.
func (s *shop) goesOn(c *check) {
	earlier := len(logged(c, eventAcknowledged, s.producer))
	c.NoError(cluster.Await(c.Ctx, answerLimit, 100*time.Millisecond, func(context.Context) error {
		c.NoError(s.programs.Gone())
		read, partitions := setOf(logged(c, eventRead, s.consumer)), map[int]bool{}
		for _, o := range logged(c, eventAcknowledged, s.producer)[earlier:] {
			if read[o] {
				partitions[o.Partition] = true
			}
		}
		if len(partitions) < shopPartitions {
			return fmt.Errorf("records pass through partitions %v alone", slices.Sorted(maps.Keys(partitions)))
		}
		return nil
	}))
}

func setOf(orders []order) map[order]bool {
	set := map[order]bool{}
	for _, o := range orders {
		set[o] = true
	}
	return set
}

// readsBack ends the programs. It demands that no record was given up, that the group has read
// all, and that kcat finds those and no others, each where it was acknowledged.
func (s *shop) readsBack(c *check, kcat []string) {
	stopsTool(c, s.producer)
	for _, n := range s.programs.Nodes {
		c.Lacks(readLog(c, n), `^.*(`+eventGivenUp+`|AuthenticationException|AuthorizationException).*$`)
	}
	acknowledged := logged(c, eventAcknowledged, s.programs.Nodes...)
	c.eventually(func() error {
		read := setOf(logged(c, eventRead, s.programs.Nodes...))
		if i := slices.IndexFunc(acknowledged, func(o order) bool { return !read[o] }); i >= 0 {
			return fmt.Errorf("the group has not read %+v", acknowledged[i])
		}
		return nil
	})
	stopsTool(c, s.consumer)
	var want []string
	for _, o := range acknowledged {
		want = append(want, fmt.Sprintf("%d %d %s", o.Partition, o.Offset, o.Value))
	}
	c.SameLines(c.Exec(line{Args: append(kcat, "-C", "-t", shopTopic, "-o", "beginning", "-e", "-q", "-f", `%p %o %s\n`)}), want...)
}
