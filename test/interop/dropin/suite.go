package dropin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// bringCase is one check of the suite bring.
type bringCase struct {
	name string
	do   func(*workspace)
}

// bringCases returns all cases, the slowest first.
func bringCases() []bringCase {
	return slices.Concat(clientCases(), operatorCases(), configFileCases())
}

// workspace is a directory in which a case starts programs as an operator would.
type workspace struct {
	*harness.Check
	*cluster.Cluster
	server string
}

// Install installs the tools and clients that the cases use, including MirrorMaker 2.
func Install(ctx context.Context, t *toolchain.Tools) (err error) {
	if err := errors.Join(toolchain.InstallKafka(ctx, t), t.Need(ctx, "curl", "curl")); err != nil {
		return err
	}
	t.MirrorMaker, err = kafka.InstallMirrorMaker(ctx, t.Place)
	return err
}

// Run runs its cases concurrently, because they mostly wait.
func Run(s *harness.Suite) {
	server, err := filepath.Abs(s.Options.Server)
	harness.ForEachLimited(4, bringCases(), func(_ int, b bringCase) {
		s.Clone().Check(b.name, func(c *harness.Check) {
			c.NoError(err)
			programs, err := cluster.Bare()
			c.NoError(err)
			defer programs.Close(s.Options.Keep)
			b.do(&workspace{c, programs, server})
		})
	})
}

// freePorts returns the first of count consecutive free ports.
func (d *workspace) freePorts(count int) int {
	port, err := cluster.FreePorts(count)
	d.NoError(err)
	return port
}

// startServer starts chronik-server, and waits until it listens on port.
func (d *workspace) startServer(port int, args ...string) *cluster.Node {
	return d.startServerWithEnv(nil, port, args...)
}

func (d *workspace) startServerWithEnv(env []string, port int, args ...string) *cluster.Node {
	n := d.AddProgram(harness.LocalAddress(port), env, append([]string{d.server}, args...)...)
	d.NoError(n.Start())
	d.NoError(n.AwaitListening(d.Ctx))
	return n
}

// startRefused runs chronik-server, which must exit by itself, and returns its log.
func (d *workspace) startRefused(args ...string) string {
	n := d.AddProgram("", nil, append([]string{d.server}, args...)...)
	d.NoError(n.Start())
	d.Eventually(func() error {
		if n.UnexpectedExit() == nil {
			return fmt.Errorf("%s is not refused:\n%s", n.CommandLine(), d.ReadLog(n))
		}
		return nil
	})
	return d.ReadLog(n)
}

// awaitLog waits until a program's log matches a pattern.
func (d *workspace) awaitLog(n *cluster.Node, pattern string) {
	d.Eventually(func() error {
		if text := d.ReadLog(n); !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
			return errors.Join(n.UnexpectedExit(), fmt.Errorf("no match of %s in\n%s", pattern, text))
		}
		return nil
	})
}

// AwaitBrokers waits until the broker at port knows count brokers, including itself.
func (d *workspace) awaitBrokers(port, count int) {
	d.Eventually(func() error {
		brokers, err := cluster.Brokers(d.Ctx, fmt.Sprint("127.0.0.1:", port))
		if err != nil || brokers != count {
			return errors.Join(err, d.UnexpectedExits(), fmt.Errorf("%d brokers, want %d", brokers, count))
		}
		return nil
	})
}

// admin runs one of chronik-server's commands that speak to a running cluster.
func (d *workspace) admin(port int, words ...string) {
	args := append([]string{d.server}, words...)
	d.Exec(command.Line{Name: strings.Join(words, " "), Args: append(args, "--bootstrap-servers", harness.LocalAddress(port))})
}

// ask sends one request to the broker at a port.
func (d *workspace) ask(port int, request kmsg.Request) kmsg.Response {
	conn, err := net.Dial("tcp", harness.LocalAddress(port))
	d.NoError(err)
	defer conn.Close()
	response, err := rawkafka.Exchange(conn, request)
	d.NoError(err)
	return response
}

// topic returns a topic's partitions from the broker at port, which creates the topic if needed.
func (d *workspace) topic(port int, name string) []kmsg.MetadataResponseTopicPartition {
	var found kmsg.MetadataResponseTopic
	d.Eventually(func() error {
		ask := &kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		found = d.ask(port, ask).(*kmsg.MetadataResponse).Topics[0]
		return harness.ErrorUnless(found.ErrorCode == 0, "topic %s: %s", name, rawkafka.ErrorName(found.ErrorCode))
	})
	return found.Partitions
}

// peersFlag returns the --peers value of a node in a cluster with consecutive Raft ports.
func peersFlag(self, count, raftPort int) string {
	var all []string
	for id := 1; id <= count; id++ {
		if id != self {
			all = append(all, fmt.Sprintf("%d@%s", id, harness.LocalAddress(raftPort+id-1)))
		}
	}
	return strings.Join(all, ",")
}
