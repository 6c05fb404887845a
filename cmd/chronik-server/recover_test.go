package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// site runs the command lines of up to three nodes in the test's process.
type site struct {
	t    *testing.T
	root string
	port int
}

// runningNode is a command line that runs a node.
type runningNode struct {
	*broker.Broker
	stop  func()
	ended chan struct{}
	err   error // valid once it has ended
}

func newSite(t *testing.T) *site { return &site{t: t, root: t.TempDir(), port: freePorts(t, 8)} }

func (s *site) address(id int) string { return fmt.Sprint("127.0.0.1:", s.port+id) }

// alone returns the command line of a standalone node.
func (s *site) alone(id int, dir string) []string {
	return []string{
		"--node-id", strconv.Itoa(id), "--data-dir", filepath.Join(s.root, dir), "-o", "listeners=PLAINTEXT://" + s.address(id),
		"-o", "admin.addr=none", "-o", "console.enable=false", "-o", "log.dir.reserve.bytes=0", "-o", "offsets.topic.num.partitions=1",
	}
}

// line returns the command line of a node of three, with raft-cluster or recover as its command.
func (s *site) line(id int, dir, command string, more ...string) []string {
	var peers []string
	for other := 1; other <= 3; other++ {
		if other != id {
			peers = append(peers, fmt.Sprint(other, "@", s.address(4+other)))
		}
	}
	return slices.Concat(s.alone(id, dir), []string{
		"-o", "broker.session.timeout.ms=9000", command, "--raft-addr", s.address(4 + id), "--peers", strings.Join(peers, ","),
	}, more)
}

func (s *site) start(args []string) *runningNode {
	s.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	n, built := &runningNode{ended: make(chan struct{})}, make(chan struct{})
	root := newRootCommand(process{build: func(c *config.Config, _ *slog.Logger) (_ node, err error) {
		defer close(built)
		n.Broker, err = broker.New(broker.Options{
			Config: c, FS: brokertest.CachedDisk(), Logger: slog.New(slog.NewTextHandler(s.t.Output(), nil)).With("on", c.NodeID),
		})
		return n.Broker, err
	}})
	root.SetArgs(args)
	root.SetErr(s.t.Output())
	go func() {
		defer close(n.ended)
		n.err = root.ExecuteContext(ctx)
	}()
	n.stop = func() { cancel(); <-n.ended }
	s.t.Cleanup(n.stop)
	select {
	case <-built:
	case <-n.ended:
	}
	return n
}

func (s *site) awaitReady(nodes ...*runningNode) {
	s.t.Helper()
	for _, n := range nodes {
		select {
		case <-n.Ready():
		case <-n.ended:
			s.t.Fatalf("a node has ended: %v", n.err)
		case <-brokertest.Context(s.t).Done():
			s.t.Fatal("a node does not get ready")
		}
	}
}

// wantRefusal checks that a node ends by itself.
func (s *site) wantRefusal(n *runningNode, why string) {
	s.t.Helper()
	select {
	case <-n.ended:
		wantText(s.t, fmt.Sprint(n.err), why)
	case <-brokertest.Context(s.t).Done():
		s.t.Fatalf("a node goes on, and should end with %q", why)
	}
}

// command runs a command with some input, and returns its output, followed by its error.
func (s *site) command(input string, args ...string) (string, error) {
	var out bytes.Buffer
	root := newRootCommand(process{})
	root.SetArgs(args)
	root.SetIn(strings.NewReader(input))
	root.SetOut(&out)
	root.SetErr(s.t.Output())
	err := root.ExecuteContext(brokertest.Context(s.t))
	return fmt.Sprint(&out, "error: ", err), err
}

func (s *site) wantOutput(input string, args []string, texts ...string) {
	s.t.Helper()
	out, _ := s.command(input, args...)
	s.t.Log(out)
	wantText(s.t, out, texts...)
}

func wantText(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Fatalf("%q is missing in:\n%s", text, got)
		}
	}
}

// client returns a new client of node 1, which knows nothing of the cluster as it was before.
func (s *site) client(opts ...kgo.Opt) *testclient.Client {
	s.t.Helper()
	return brokertest.Client(s.t, s.address(1), opts...)
}

func (s *site) wantRecords(topic string, want ...string) {
	s.t.Helper()
	client := s.client(kgo.ConsumeTopics(topic))
	defer client.Close()
	if got := client.ReadValues(len(want)); !slices.Equal(got, want) {
		s.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// segments returns the content of the partitions' segments in a data directory.
func (s *site) segments(dir string) map[string]string {
	s.t.Helper()
	paths, err := filepath.Glob(filepath.Join(s.root, dir, "[a-z]*-0", "*.log"))
	require.NoError(s.t, err)
	all := map[string]string{}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(s.t, err)
		all[filepath.Base(filepath.Dir(path))] += strings.TrimRight(string(content), "\x00")
	}
	return all
}

// The whole way from the loss of two nodes to a cluster of three again, with each step that the command's messages name.
func TestRecoverAfterTwoOfThreeAreLost(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	founder := func(id int) *runningNode {
		return s.start(s.line(id, fmt.Sprint("old", id), "raft-cluster", "--bootstrap"))
	}
	recovery := func(more ...string) []string { return s.line(1, "old1", "recover", append(more, "--bootstrap")...) }
	one, two, three := founder(1), founder(2), founder(3)
	s.awaitReady(one, two, three)
	s.client().CreateTopicOn("followed", [][]int32{{2, 3, 1}})
	s.client().CreateTopicOn("elsewhere", [][]int32{{2, 3}})
	s.client().CreateTopicOn("own", [][]int32{{1}})
	for _, topic := range []string{"followed", "elsewhere", "own"} {
		s.client().Write(topic, "a", "b")
	}
	s.wantOutput("", recovery("--yes"), "node 1 is running: stop it first")
	one.stop()
	s.wantOutput("", recovery("--yes"), "has to be recovered: start this node as usual")
	one = founder(1)
	s.awaitReady(one)
	require.Eventually(s.t, func() error {
		if p := one.Image().Topics.ByName("followed").Partitions[0]; len(p.ISR) < 3 || s.segments("old1")["followed-0"] == "" {
			return fmt.Errorf("followed is %+v", p)
		}
		return nil
	})

	lost := errors.New("the machine is lost")
	for _, n := range []*runningNode{two, three, one} {
		n.Abort(lost)
	}
	for _, n := range []*runningNode{two, three, one} {
		n.stop()
	}
	s.wantOutput("", recovery("--dry-run"), "node 2  is GONE", "node 3  is GONE", "without it (partitions: 1)\n  followed  0",
		"without those records (partitions: 1)\n  elsewhere  0", "are left (partitions: 1)\n  own  0", "Nothing was changed")
	s.wantOutput("no\n", recovery(), "error: nothing was changed")
	s.wantOutput("yes\n", recovery(), "Recovered. The metadata from before is kept in", "error: <nil>")
	s.wantOutput("", recovery("--yes"), "nothing to recover", "error: <nil>")
	one = founder(1)
	s.awaitReady(one)
	for _, topic := range []string{"followed", "own"} {
		s.client().Write(topic, "c")
		s.wantRecords(topic, "a", "b", "c")
	}
	admin := brokertest.Client(t, s.address(1)).Admin
	_, err := admin.ElectLeaders(brokertest.Context(t), kadm.ElectLiveReplica, kadm.TopicsSet{"elsewhere": {0: {}}})
	require.NoError(t, err)
	s.client().Write("elsewhere", "c")
	s.wantRecords("elsewhere", "c")

	s.wantLeftOut(founder)
	s.wantOutput("", s.line(2, "old2", "recover", "--yes"), "the cluster was recovered without node 2")
	s.growToThree(one)
	s.wantRecords("followed", "a", "b", "c")
}

// wantLeftOut starts the old nodes 2 and 3 together, which are a majority of the old voters, and then node 2 alone.
func (s *site) wantLeftOut(founder func(id int) *runningNode) {
	s.t.Helper()
	before := s.segments("old2")
	two, three := founder(2), founder(3)
	s.wantRefusal(two, "the cluster was recovered without node 2")
	s.wantRefusal(three, "the cluster was recovered without node 3")
	s.wantRefusal(founder(2), "left-out says that")
	if after := s.segments("old2"); len(before) != 2 || !maps.Equal(before, after) {
		s.t.Errorf("node 2 had %q, and has %q", before, after)
	}
}

// growToThree follows recoverNextSteps.
func (s *site) growToThree(one *runningNode) {
	s.t.Helper()
	s.awaitReady(s.start(s.line(2, "new2", "raft-cluster")), s.start(s.line(3, "new3", "raft-cluster")))
	for _, id := range []string{"2", "3"} {
		require.Eventually(s.t, func() error {
			_, err := s.command("", "quorum", "add-controller", "--controller-id", id, "--bootstrap-servers", s.address(1))
			return err
		})
	}
	s.wantOutput("", []string{"quorum", "describe", "--bootstrap-servers", s.address(1)}, " leader ", " voter ")
	s.wantOutput("", []string{"balance", "--sample", "10ms", "--bootstrap-servers", s.address(1)}, "error: <nil>")
	require.Eventually(s.t, func() error {
		if p := one.Image().Topics.ByName("followed").Partitions[0]; len(p.ISR) < 3 || p.Leader == model.NoNode {
			return fmt.Errorf("followed is %+v", p)
		}
		return nil
	})
}

// A standalone node needs the command only if the second copy of its metadata is gone too.
func TestRecoverAStandaloneNode(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	line := s.alone(1, "data")
	n := s.start(line)
	s.awaitReady(n)
	s.client().CreateTopicOn("own", [][]int32{{1}})
	s.client().Write("own", "a")
	n.stop()
	require.NoError(t, os.RemoveAll(filepath.Join(s.root, "data", quorum.SpareDir)))
	require.NoError(t, os.Remove(filepath.Join(s.root, "data", datadir.MetadataLog, "quorum-state")))
	s.wantRefusal(s.start(line), "repeat this command with `recover` added")
	s.wantOutput("yes\n", append(slices.Clone(line), "recover"), "This node's metadata is damaged", "Recovered.", "error: <nil>")
	s.awaitReady(s.start(line))
	s.client().Write("own", "b")
	s.wantRecords("own", "a", "b")
	s.wantOutput("", append(s.alone(1, "mistyped"), "recover"), "is not the data directory of a cluster's node")
}
