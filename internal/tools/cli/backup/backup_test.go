package backup

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

func TestGroupsGoOnAtTheSameRecord(t *testing.T) {
	var commits []archive.Commit
	for _, offset := range []int64{99, 10, 9, 7, 6, 5, 5, 0} {
		commits = append(commits, archive.Commit{Group: fmt.Sprint(offset), Offset: offset})
	}
	offsets := newOffsetTranslator(commits)
	for _, offset := range []int64{5, 6, 9} {
		offsets.addRecord(offset)
	}
	offsets.finish()
	want := map[string]int64{"0": 0, "5": 0, "6": 1, "7": 2, "9": 2, "10": 3, "99": 3}
	for _, c := range commits {
		if c.Offset != want[c.Group] {
			t.Errorf("%s became %d; want %d", c.Group, c.Offset, want[c.Group])
		}
	}
}

// runCommand runs a backup or restore command against addr, and checks its exit code and a part of its output.
func runCommand(t *testing.T, addr string, code int, want string, args ...string) {
	t.Helper()
	var out strings.Builder
	env, root := &cli.Env{Out: &out, Err: &out}, &cobra.Command{}
	env.AddFlags(root)
	root.AddCommand(Commands(env)...)
	if got := env.Run(brokertest.Context(t), root, append(args, "-b", addr)); got != code || !strings.Contains(out.String(), want) {
		t.Fatalf("exit %d: %s", got, &out)
	}
}

// The log has a deleted start, markers, an aborted and an open transaction.
func TestOnlyCommittedRecordsComeBack(t *testing.T) {
	broker, ctx, dir := brokertest.Start(t, t.TempDir(),
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"),
		brokertest.Context(t), t.TempDir()
	must := func(_ any, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	c, err := client.Open(ctx, client.Options{Servers: []string{broker.Addr}})
	must(c, err)
	defer c.Close()
	must(c.CreateTopic(ctx, 1, 1, nil, "t"))
	producer := broker.Client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
	for _, value := range []string{"deleted", "read", "aborted", "next", "aborted", "open"} { // at 0, 2, 4 …
		must(nil, producer.BeginTransaction())
		must(producer.ProduceSync(ctx, kgo.StringRecord(value)).First())
		if value != "open" {
			must(nil, producer.EndTransaction(ctx, value != "aborted"))
		}
	}
	must(c.DeleteRecords(ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 2}}}))
	must(nil, c.CommitAllOffsets(ctx, "g", kadm.Offsets{"t": {0: {Topic: "t", At: 4, Metadata: "note"}}}))

	runCommand(t, broker.Addr, 0, "hold back 1 offsets", "backup", dir)
	runCommand(t, broker.Addr, 0, "is restored", "restore", dir, "--rename", "t=u")
	runCommand(t, broker.Addr, 1, "topic u exists, and restore overwrites nothing; delete it, or give --rename t=NAME",
		"restore", dir, "--rename", "t=u")
	offsets, err := c.FetchOffsets(ctx, "g")
	if o := offsets["u"][0]; err != nil || o.At != 1 || o.Metadata != "note" || offsets["t"][0].At != 4 {
		t.Errorf("offsets %v, %v", offsets, err)
	}
	for topic, want := range map[string]string{"t": "gone 0-2, 2 read, 6 next, ", "u": "0 read, 1 next, "} {
		ranges, _, err := scan.Selection{Topics: []string{topic}, To: new(position.End())}.Ranges(ctx, c.Client)
		must(ranges, err)
		ranges[0].From = 0 // as if retention had overtaken the reader
		var got string
		must(nil, (&scan.Reader{Cluster: c, RetryTimeout: time.Minute}).Read(ctx, ranges, scan.Visitor{
			Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
				got += fmt.Sprintf("%d %s, ", r.Offset, r.Value)
				return nil
			},
			Step: func(s scan.Step) error {
				if s.Deleted {
					got += fmt.Sprintf("gone %d-%d, ", s.From, s.To)
				}
				return nil
			},
		}))
		if got != want {
			t.Errorf("topic %s has %q; want %q", topic, got, want)
		}
	}

	broker.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("u")).Read(1)
	runCommand(t, broker.Addr, 1, `group "g" is in use`, "restore", dir, "--rename", "t=v")
	runCommand(t, broker.Addr, 0, "is restored", "restore", dir, "--rename", "t=v", "--no-groups")
}

func TestAnOfflinePartitionIsNamed(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3})
	s := newSource(t, c.Nodes[0].Addr)
	create := kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "single", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{3}}},
	}}, TimeoutMillis: 60_000}
	s.must(create.RequestWith(s.ctx, s.admin))
	c.Stop(3)
	node := c.Nodes[0].Client().SeedBrokers()[0]
	require.Eventually(t, func() error { // Save does the same until --timeout
		l, err := new(search.Searcher).FetchLayout(s.ctx, node)
		if err == nil {
			err = l.CheckLeaders()
		}
		if err != nil && strings.Contains(err.Error(), "partition 0 of topic single is offline: node 3 is down") {
			return nil
		}
		return errors.Join(errors.New("the backup would not name the offline partition"), err)
	})
}
