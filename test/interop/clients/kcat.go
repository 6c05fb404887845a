package clients

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// RunKcat checks kcat, and with it librdkafka.
func RunKcat(s *harness.Suite) {
	s.Check("metadata", func(c *harness.Check) {
		out := c.Kcat("", "-L")
		c.Matches(out, fmt.Sprintf(`^ +%d brokers:$`, c.Broker.Brokers), `^ +broker \d+ at (127\.0\.0\.1|localhost):\d+ \(controller\)$`)
	})
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		s.Check("produce and consume, "+codec, func(c *harness.Check) {
			topic := c.Topic("codec-" + codec)
			lines := checks.Text(checks.Numbers(1, 1000))
			c.KcatProduce(topic, lines, "-z", codec)
			c.Equal("records", c.KcatConsume(topic), lines)
		})
	}
	for _, acks := range []string{"0", "1"} {
		s.Check("acks="+acks, func(c *harness.Check) {
			topic := c.Topic("acks" + acks)
			c.Kcat(checks.Text(checks.Numbers(1, 100)), "-P", "-t", topic, "-X", "topic.request.required.acks="+acks)
			c.Equal("records", c.Kcat("", "-C", "-t", topic, "-o", "beginning", "-c", "100", "-q"), checks.Text(checks.Numbers(1, 100)))
		})
	}
	s.Check("keys, headers, tombstones, formats", func(c *harness.Check) {
		topic := c.Topic("keys")
		c.Kcat("k1:one\nk2:two\n", "-P", "-t", topic, "-p", "0", "-K", ":", "-H", "a=1", "-H", "b=2", "-X", "enable.idempotence=true")
		c.Kcat("k1:\n", "-P", "-t", topic, "-p", "0", "-K", ":", "-Z")
		out := c.KcatConsume(topic, "-f", `%p %o %k %S %s %h\n`)
		c.Equal("records", out, "0 0 k1 3 one a=1,b=2\n0 1 k2 3 two a=1,b=2\n0 2 k1 -1  \n")
	})
	s.Check("from an offset, from the end, from a time", kcatOffsets)
	s.Check("query offsets", func(c *harness.Check) {
		topic := c.Topic("query")
		c.Kcat(checks.Text(checks.Numbers(1, 7)), "-P", "-t", topic, "-p", "0")
		c.Matches(c.Kcat("", "-Q", "-t", topic+":0:-1"), `\[0\] offset 7$`)
		c.Matches(c.Kcat("", "-Q", "-t", topic+":0:-2"), `\[0\] offset 0$`)
		c.Matches(c.Kcat("", "-Q", "-t", topic+":0:"+strconv.FormatInt(time.Now().Add(-time.Hour).UnixMilli(), 10)), `\[0\] offset 0$`)
	})
	s.Check("a group: rebalance between two members", func(c *harness.Check) { kcatGroup(c, "range,roundrobin") })
	s.Check("a group: cooperative rebalance between two members", func(c *harness.Check) { kcatGroup(c, "cooperative-sticky") })
	s.Check("a group goes on where it committed", func(c *harness.Check) {
		topic := c.Topic("resume")
		c.Kcat(checks.Text(checks.Numbers(1, 5)), "-P", "-t", topic)
		group := []string{"-G", topic, "-q", "-e", "-X", "auto.offset.reset=earliest", topic}
		c.Equal("first run", c.Kcat("", group...), checks.Text(checks.Numbers(1, 5)))
		c.Kcat(checks.Text(checks.Numbers(6, 8)), "-P", "-t", topic)
		c.Equal("second run", c.Kcat("", group...), checks.Text(checks.Numbers(6, 8)))
	})
}

func kcatOffsets(c *harness.Check) {
	topic := c.Topic("offsets")
	c.Kcat(checks.Text(checks.Numbers(1, 10)), "-P", "-t", topic, "-p", "0")
	c.Equal("from offset 4", c.Kcat("", "-C", "-t", topic, "-p", "0", "-o", "4", "-e", "-q"), checks.Text(checks.Numbers(5, 10)))
	c.Equal("last three", c.Kcat("", "-C", "-t", topic, "-p", "0", "-o", "-3", "-e", "-q"), checks.Text(checks.Numbers(8, 10)))
	lastOf := strings.Fields(c.Kcat("", "-C", "-t", topic, "-p", "0", "-o", "9", "-e", "-q", "-f", `%T\n`))
	c.Equal("timestamps", len(lastOf), 1)
	later, err := strconv.ParseInt(lastOf[0], 10, 64)
	c.NoError(err)
	c.Kcat("", "-C", "-t", topic, "-p", "0", "-o", fmt.Sprintf("s@%d", later+1), "-e", "-q")
	out := c.Kcat("", "-C", "-t", topic, "-p", "0", "-o", "s@0", "-e", "-q")
	c.Equal("since the beginning of time", out, checks.Text(checks.Numbers(1, 10)))
}

// kcatGroup starts one member on four partitions, then another, and waits until
// each has two; then every record must have come once.
func kcatGroup(c *harness.Check, strategy string) {
	topic := c.Topic("group-" + strategy[:5])
	group := topic
	kcatTopic(c, topic)
	ctx, cancel := context.WithCancel(c.Ctx)
	defer cancel()
	first := startMember(ctx, c, group, topic, strategy, "first")
	defer first.end(cancel)
	first.await(c, topic+" [0]")
	second := startMember(ctx, c, group, topic, strategy, "second")
	defer second.end(cancel)
	second.await(c, topic+" [")
	for p := range 4 {
		c.Kcat(checks.Text(checks.Numbers(20*p+1, 20*p+20)), "-P", "-t", topic, "-p", strconv.Itoa(p))
	}
	var got []string
	c.Eventually(func() error {
		got = append(first.records(c), second.records(c)...)
		return harness.ErrorUnless(len(got) >= 80, "%d of 80 records came; first: %.300s\nsecond: %.300s", len(got),
			first.log(c), second.log(c))
	})
	c.SameLines(strings.Join(got, "\n"), checks.Numbers(1, 80)...)
	if len(first.records(c)) != 40 || len(second.records(c)) != 40 {
		c.Failf("the members shared the records %d to %d, want 40 each", len(first.records(c)), len(second.records(c)))
	}
}

// kcatTopic creates a topic of four partitions with Python's admin client, because kcat cannot.
func kcatTopic(c *harness.Check, topic string) {
	script := `import sys
from confluent_kafka.admin import AdminClient, NewTopic
admin = AdminClient({"bootstrap.servers": sys.argv[1]})
admin.create_topics([NewTopic(sys.argv[2], 4, int(sys.argv[3]))])[sys.argv[2]].result(20)`
	c.Exec(command.Line{Name: "create " + topic,
		Args: []string{c.Tools.Python, "-c", script, c.Broker.Addr, topic, strconv.Itoa(c.Broker.Replicas())}})
}

// member is a kcat consumer that goes on until it is ended, writing to files.
type member struct {
	out   string
	err   string
	ended chan error
}

func startMember(ctx context.Context, c *harness.Check, group, topic, strategy, name string) *member {
	base := filepath.Join(c.Tools.Cache, topic+"-"+name)
	m := &member{out: base + ".out", err: base + ".err", ended: make(chan error, 1)}
	script := fmt.Sprintf("exec %s -b %s -G %s -u -X partition.assignment.strategy=%s -X auto.offset.reset=earliest %s >%s 2>%s",
		c.Tools.Kcat, c.Broker.Addr, group, strategy, topic, m.out, m.err)
	go func() {
		_, err := command.Run(ctx, command.Line{Args: []string{"sh", "-c", script}})
		m.ended <- err
	}()
	return m
}

// await waits until the member has written text to its log.
func (m *member) await(c *harness.Check, text string) {
	c.Eventually(func() error {
		log := m.log(c)
		return harness.ErrorUnless(strings.Contains(log, text), "member has not logged %q:\n%s", text, log)
	})
}

func (m *member) log(c *harness.Check) string {
	data, err := os.ReadFile(m.err)
	if err != nil && !os.IsNotExist(err) {
		c.NoError(err)
	}
	return string(data)
}

func (m *member) records(c *harness.Check) []string {
	return strings.Fields(c.ReadFile(m.out))
}

// end stops the member and removes its files.
func (m *member) end(cancel context.CancelFunc) {
	cancel()
	<-m.ended // cancelled, as it says
	for _, f := range []string{m.out, m.err} {
		if err := os.Remove(f); err != nil && !os.IsNotExist(err) {
			fmt.Fprintln(os.Stderr, "interop:", err)
		}
	}
}
