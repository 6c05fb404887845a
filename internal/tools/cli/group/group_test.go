package group

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
)

// The scripts of cmd/chronik have a cluster of three. Here is what needs clients of other kinds.

// world is a broker whose topic t has five records in one transaction. They are 5 to 1 hours old.
type world struct {
	*brokertest.Broker
	t *testing.T
}

func newWorld(t *testing.T, settings ...string) world {
	t.Parallel()
	w := world{brokertest.Start(t, t.TempDir(), append(settings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0",
		"group.streams.initial.rebalance.delay.ms=0")...), t}
	ctx, producer := brokertest.Context(t), w.Client(kgo.TransactionalID("p"))
	var records []*kgo.Record
	for i := range 5 {
		records = append(records, &kgo.Record{Topic: "t", Timestamp: time.Now().Add(time.Duration(i-5) * time.Hour)})
	}
	producer.CreateTopic("t", 1, 1)
	require.NoError(t, producer.BeginTransaction())
	producer.Send(records...)
	require.NoError(t, producer.EndTransaction(ctx, kgo.TryCommit))
	// Wait for the commit marker.
	w.Client(kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())).Read(1)
	// The coordinator has loaded: raw requests are not repeated.
	_, err := producer.Admin.FetchOffsets(ctx, "none")
	require.NoError(t, err)
	return w
}

// run runs a group command, and matches the regular expression want against its output followed by "exit CODE". White
// space is collapsed.
func (w world) run(line, want string) {
	w.t.Helper()
	var out, notes bytes.Buffer
	env, root := &cli.Env{In: strings.NewReader(""), Out: &out, Err: &notes}, &cobra.Command{Use: "chronik"}
	env.AddFlags(root)
	root.AddCommand(Command(env))
	code := env.Run(brokertest.Context(w.t), root, strings.Fields("group "+line+" --yes --brokers "+w.Addr))
	if got := fmt.Sprintln(&out, &notes, "exit", code); !regexp.MustCompile(want).MatchString(strings.Join(strings.Fields(got), " ")) {
		w.t.Fatalf("%s: want %s, got\n%s", line, want, got)
	}
}

func TestLagIsTrueBehindMarkersAndRetention(t *testing.T) {
	w := newWorld(t)
	w.run("seek g --topic t --to 5", "exit 0")
	w.run("describe g", "t 0 5 6 0 0s")
	w.run("seek g --by -4", "t 0 5 1 4 0")
	w.run("describe g", "t 0 1 6 4 4h")
	w.run("seek g --to 2", "exit 0")
	ctx := brokertest.Context(t)
	cluster, err := client.Open(ctx, client.Options{Servers: []string{w.Addr}})
	require.NoError(t, err)
	defer cluster.Close()
	_, err = cluster.DeleteRecords(ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 3}}})
	require.NoError(t, err)
	w.run("describe g", "t 0 2 6 2 2h.* In t-0 up to 1 records were deleted before the group read them.* retention or a trim")
	w.run("list", `g classic Empty \d+ 2 2h\S* records-missed`)
	w.run("undo g --dry-run", "t 0 2 1 - - .*auto.offset.reset")
}

func TestPartitionsWithoutACommitHaveLag(t *testing.T) {
	w, ctx := newWorld(t), brokertest.Context(t)
	_, err := w.Client().Admin.UpdatePartitions(ctx, 2, "t")
	require.NoError(t, err)
	// Consumers that choose their own partitions are not expected to commit the others.
	w.run("seek g --topic t:1 --to end", "exit 0")
	w.run("list", `g classic Empty \d+ 0 0s - `)
	stuck := w.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.FetchMaxWait(20*time.Millisecond))
	stuck.Read(1)
	w.run("describe g", "lag 5 .* t 0 - 6 5 5h.* t 1 0 0 0 0s .* In t-0 the group has committed no offset")
	require.NoError(t, stuck.LeaveGroupContext(ctx))
	w.run("list --topic t", `g classic Empty \d+ 5 5h\S* uncommitted`)
	w.run("seek g --topic t:0 --by 1", "has no offsets in these partitions.*exit 1")
	w.run("seek g --topic t:0 --to 2 --dry-run", "t 0 - 2 ")
}

func TestAChangelogIsNoLagOnceTheGroupCommits(t *testing.T) {
	w, ctx := newWorld(t), brokertest.Context(t)
	const changelog = "changelog__g--t--default"
	w.Client().CreateTopic(changelog, 1, 1, "cleanup.policy=compact")
	w.Client().Send(&kgo.Record{Topic: changelog, Key: []byte("k")})
	app := w.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t", changelog), kgo.DisableAutoCommit())
	app.Read(1)
	w.run("list", `g classic Stable \d+ 6 5h\S* uncommitted `)
	require.NoError(t, app.CommitRecords(ctx, &kgo.Record{Topic: "t", Offset: 4, LeaderEpoch: -1}))
	w.run("list", `g classic Stable \d+ 0 0s changelog `)
	w.run("describe g", changelog+" 0 changelog 1 0 0s .* leaves out changelogs.*: "+changelog+` \(records: 1\)`)
}

func TestAnOpenTransactionIsNamedOnceItHoldsTheGroupUp(t *testing.T) {
	w, ctx := newWorld(t), brokertest.Context(t)
	producer := w.Client(kgo.TransactionalID("slow"), kgo.TransactionTimeout(10*time.Minute))
	require.NoError(t, errors.Join(producer.BeginTransaction(),
		producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).FirstErr()))
	for offset, note := range map[int]string{4: "-", 5: "blocked", 6: "blocked", 7: "-"} { // 5 is a marker
		w.run(fmt.Sprint("seek g --topic t --to ", offset), "exit 0")
		w.run("list", `g classic Empty \d+ \d \S+ `+note+" ")
	}
	w.run("seek g --to 5", "exit 0")
	w.run("describe g", `In t-0 .* the open transaction "slow".* after 10m0s.* chronik --brokers \S+ txn abort slow`)
}

func TestAShareGroupIsMovedAndBroughtBack(t *testing.T) {
	w := newWorld(t)
	_, err := w.Client().Request(brokertest.Context(t), &kmsg.AlterShareGroupOffsetsRequest{GroupID: "q"})
	require.NoError(t, err)
	w.run("seek q --topic t --to 1", "exit 0")
	for _, mistake := range []string{"seek q --to end", "delete q --topic t", "delete q"} {
		w.run(mistake, "exit 0")
		w.run("undo q", "t 0 [-6] 1 .*exit 0")
		w.run("list", `q share Empty \d+ 4 4h`)
	}
	w.run("delete q --topic t:0", "only whole topics.*exit 1")
	w.run("undo q --change 1", "t 0 1 - .*exit 0")
	w.run("delete q", "no offsets")
	w.run("seek q --topic t --to 1", "exit 0")
	w.run("undo q --change 2", "a classic group now.*exit 1")
}

func TestMembersOfEachTypeAreShownAndKeepOffsetsInPlace(t *testing.T) {
	w := newWorld(t)
	w.Client(kgo.ConsumerGroup(groups.Classic), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit()).Read(1)
	raw, topics, none := w.Raw(t), []string{"t"}, []kmsg.TaskIDs{}
	raw.Ask(&kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: groups.Consumer, MemberID: "m", RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}})
	raw.Ask(&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: groups.Share, MemberID: "m", SubscribedTopicNames: topics})
	raw.Ask(&kmsg.StreamsGroupHeartbeatRequest{Group: groups.Streams, MemberID: "m", ActiveTasks: none, StandbyTasks: none,
		WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SourceTopics: topics}},
		}})
	for _, kind := range []string{groups.Classic, groups.Consumer, groups.Share, groups.Streams} {
		w.run("describe "+kind, "type "+kind+" .*members 1 .* t:0")
		if kind != groups.Share {
			w.run("list", kind+" "+kind+` \S+ \d+ 5 5h\S* uncommitted`)
		}
		w.run("history "+kind, "joined")
		w.run("seek --topic t --to end "+kind, "^chronik: group .* has members.* session times out.*exit 1") // no preview comes first
		w.run("seek --topic t --to end --dry-run "+kind, "^TOPIC .* this is refused: .* has members.*exit 0")
		w.run("delete "+kind, "has members.*exit 1")
	}
}
