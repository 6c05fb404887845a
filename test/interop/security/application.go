package security

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

const appTopic, appGroup, appPartitions = "orders", "shop", 3

// sampleApp is the application of docs/secure/start.md: Kafka's verifiable producer and consumer, which log each record
// that is acknowledged or read.
type sampleApp struct {
	programs           *cluster.Cluster // of all runs
	producer, consumer *cluster.Node
}

// What the two tools call their events.
const (
	eventAcknowledged = "producer_send_success"
	eventSendFailed   = "producer_send_error"
	eventRead         = "record_data"
)

// appRecord is a record with its partition and offset.
type appRecord struct {
	Partition, Offset int
	Value             string
}

// restartWith starts both programs with new settings, of which the first is bootstrap.servers, and then stops the old ones.
func (s *sampleApp) restartWith(c *harness.Check, settings []string) {
	before, run := s.programs.Running(), strconv.Itoa(len(s.programs.Nodes))
	// The tool turns off the retries that a producer has by default.
	file := c.WriteSettings(filepath.Join(s.programs.Dir, run+".properties"), append(settings, "retries=2147483647"))
	start := func(name string, args ...string) *cluster.Node {
		tool := kafka.Tool{Name: name, Args: append(args, "--topic", appTopic, "--command-config", file)}
		n := s.programs.AddProgram("", nil, c.Tools.Kafka.Line(strings.TrimPrefix(settings[0], "bootstrap.servers="), tool).Args...)
		c.NoError(n.Start())
		return n
	}
	s.producer = start("verifiable-producer", "--acks", "-1", "--throughput", "300", "--value-prefix", run, "--repeating-keys", "30")
	s.consumer = start("verifiable-consumer", "--group-id", appGroup, "--group-protocol", "classic", "--verbose")
	for _, n := range before {
		stopTool(c, n)
	}
	s.awaitProgress(c)
}

func stopTool(c *harness.Check, n *cluster.Node) {
	_, _ = n.Stop() // A JVM's exit code is that of the signal; the log tells.
	c.Matches(c.ReadLog(n), `"shutdown_complete"`)
}

// logged returns the records for which the programs have logged an event.
func logged(c *harness.Check, event string, programs ...*cluster.Node) []appRecord {
	var all []appRecord
	for _, n := range programs {
		for entry := range strings.Lines(c.ReadLog(n)) {
			var o appRecord
			if strings.Contains(entry, event) && json.Unmarshal([]byte(entry), &o) == nil {
				all = append(all, o)
			}
		}
	}
	return all
}

// nextRound waits until the consumer has read a newly acknowledged record from each partition.
func (s *sampleApp) awaitProgress(c *harness.Check) {
	earlier := len(logged(c, eventAcknowledged, s.producer))
	c.Within(clientproc.AnswerTimeout, 100*time.Millisecond, func() error {
		c.NoError(s.programs.UnexpectedExits())
		read, partitions := setOf(logged(c, eventRead, s.consumer)), map[int]bool{}
		for _, o := range logged(c, eventAcknowledged, s.producer)[earlier:] {
			if read[o] {
				partitions[o.Partition] = true
			}
		}
		if len(partitions) < appPartitions {
			return fmt.Errorf("records pass through partitions %v alone", slices.Sorted(maps.Keys(partitions)))
		}
		return nil
	})
}

func setOf(orders []appRecord) map[appRecord]bool {
	set := map[appRecord]bool{}
	for _, o := range orders {
		set[o] = true
	}
	return set
}

// verify stops the programs. It checks that no send has failed, that the group has read every acknowledged record,
// and that kcat finds exactly those, at their offsets.
func (s *sampleApp) verify(c *harness.Check, kcat []string) {
	stopTool(c, s.producer)
	for _, n := range s.programs.Nodes {
		c.Lacks(c.ReadLog(n), `^.*(`+eventSendFailed+`|AuthenticationException|AuthorizationException).*$`)
	}
	acknowledged := logged(c, eventAcknowledged, s.programs.Nodes...)
	c.Eventually(func() error {
		read := setOf(logged(c, eventRead, s.programs.Nodes...))
		if i := slices.IndexFunc(acknowledged, func(o appRecord) bool { return !read[o] }); i >= 0 {
			return fmt.Errorf("the group has not read %+v", acknowledged[i])
		}
		return nil
	})
	stopTool(c, s.consumer)
	var want []string
	for _, o := range acknowledged {
		want = append(want, fmt.Sprintf("%d %d %s", o.Partition, o.Offset, o.Value))
	}
	c.SameLines(c.Exec(command.Line{Args: append(kcat, "-C", "-t", appTopic, "-o", "beginning", "-e", "-q", "-f",
		`%p %o %s\n`)}), want...)
}
