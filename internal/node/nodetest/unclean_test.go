package nodetest_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

const uncleanTopic = "unclean"

// uncleanCluster is a cluster with a partition on nodes 1 and 2, whose only ISR member a test can take down.
type uncleanCluster struct {
	*testing.T
	c     *brokertest.Cluster
	admin *kadm.Client
	errs  *logtest.Buffer
}

func startUncleanCluster(t *testing.T) uncleanCluster {
	t.Helper()
	seen := new(logtest.Buffer)
	log := logtest.OnError(brokertest.Logger(t), func(r slog.Record) {
		line := r.Message
		r.Attrs(func(a slog.Attr) bool { line += fmt.Sprintf(" %s=%v", a.Key, a.Value); return true })
		fmt.Fprint(seen, line)
	})
	c := brokertest.StartCluster(t, log, []int{1, 2, 3}, "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=2")
	d := uncleanCluster{t, c, c.Client().Admin, seen}
	c.Client().CreateTopicOn(uncleanTopic, [][]int32{{1, 2}}, "min.insync.replicas=1")
	return d
}

// awaitLeader waits until a topic's only partition has this leader and ISR.
func (d *uncleanCluster) awaitLeader(topic string, leader int32, isr ...int32) {
	d.Helper()
	require.Eventually(d, func() error {
		topics, err := d.admin.ListTopicsWithInternal(brokertest.Context(d), topic)
		p := topics[topic].Partitions[0]
		slices.Sort(p.ISR)
		if err != nil || len(topics[topic].Partitions) != 1 || p.Leader != leader || !slices.Equal(p.ISR, isr) {
			return fmt.Errorf("%s: %+v, %v", topic, p, err)
		}
		return nil
	})
}

// loseISR runs alone while only node 1 is in the ISR. Then it stops node 1 and starts node 2, which lacks committed
// records.
func (d *uncleanCluster) loseISR(alone func()) {
	d.Helper()
	d.c.Stop(2)
	d.awaitLeader(uncleanTopic, 1, 1)
	alone()
	d.c.Stop(1)
	d.c.Start(2)
	d.awaitLeader(uncleanTopic, -1, 1)
}

func (d *uncleanCluster) elect(how kadm.ElectLeadersHow, topic string) error {
	d.Helper()
	elected, err := d.admin.ElectLeaders(brokertest.Context(d), how, kadm.TopicsSet{topic: {0: {}}})
	require.NoError(d, err)
	return elected[topic][0].Err
}

// lines returns the logged errors about unclean elections. Any other error fails the test.
func (d *uncleanCluster) lines() (unclean []string) {
	d.Helper()
	for _, line := range d.errs.Entries() {
		if !strings.Contains(line, "committed records may be lost") {
			d.Errorf("logged as an error: %s", line)
			continue
		}
		unclean = append(unclean, line)
	}
	return unclean
}

// Goal: a requested unclean election loses only the records that the new leader lacks, and is logged. The old leader
// truncates its log, and consumers continue. Method: one of two replicas has ten more records than the other.
func TestAnUncleanElectionLosesWhatTheLeaderLacksAndSaysSo(t *testing.T) {
	t.Parallel()
	d := startUncleanCluster(t)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
	d.awaitLeader(uncleanTopic, 1, 1, 2)
	if err := d.elect(kadm.ElectLiveReplica, uncleanTopic); !errors.Is(err, kerr.ElectionNotNeeded) {
		t.Errorf("while there is a leader: %v", err)
	}
	var reader *testclient.Client
	d.loseISR(func() {
		d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
		reader = d.c.Client(kgo.ConsumeTopics(uncleanTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		reader.ReadValues(20)
	})
	if err := d.elect(kadm.ElectPreferredReplica, uncleanTopic); !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
		t.Errorf("a preferred election: %v", err)
	}
	if lines := d.lines(); len(lines) > 0 {
		t.Errorf("before anybody has asked: %q", lines)
	}
	require.NoError(t, d.elect(kadm.ElectLiveReplica, uncleanTopic))
	d.awaitLeader(uncleanTopic, 2, 2)
	if lines := d.lines(); len(lines) != 2 || !strings.Contains(lines[0], "in_sync_before=[1]") ||
		!strings.Contains(lines[0], "leader_log_end=10") ||
		!strings.Contains(lines[1], uncleanTopic+"-0") || !strings.Contains(lines[1], "leader=2") {
		t.Errorf("the log says %q", lines)
	}
	d.c.Client().Write(uncleanTopic, testclient.Numbers(15)...)
	// It had read to 20, and is told of that; it goes on from where the logs agree (KIP-320).
	lost, next := false, int64(10)
	for ctx := brokertest.Context(t); next < 25 && ctx.Err() == nil; {
		fetches := reader.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) {
			loss, ok := errors.AsType[*kgo.ErrDataLoss](err)
			lost = lost || ok && loss.ConsumedTo == 20 && loss.ResetTo == 10
			if !ok {
				t.Error(err)
			}
		})
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset != next {
				t.Errorf("offset %d comes, want %d", r.Offset, next)
			}
			next = r.Offset + 1
		})
	}
	if !lost || next != 25 {
		t.Errorf("a consumer has read to %d, and was told of the loss: %t", next, lost)
	}
	d.c.Start(1)
	d.awaitLeader(uncleanTopic, 2, 1, 2)
	require.NoError(t, d.elect(kadm.ElectPreferredReplica, uncleanTopic))
	d.awaitLeader(uncleanTopic, 1, 1, 2)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(1)...)
	want := make([]string, 0, 26)
	for _, n := range []int{10, 15, 1} {
		for i := range n {
			want = append(want, fmt.Sprint(i))
		}
	}
	slices.Sort(want)
	if got := d.c.Nodes[0].Client(kgo.ConsumeTopics(uncleanTopic)).ReadSorted(len(want)); !slices.Equal(got, want) {
		t.Errorf("after it there is %q, want %q", got, want)
	}
	if lines := d.lines(); len(lines) != 2 {
		t.Errorf("%d lines, of one election: %q", len(lines), lines)
	}
}

// A partition whose replicas are all gone has nobody to elect; the setting counts as soon as
// it is set, while the partition has no leader.
func TestASettingHasAPartitionElectUncleanly(t *testing.T) {
	t.Parallel()
	d := startUncleanCluster(t)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
	d.awaitLeader(uncleanTopic, 1, 1, 2)
	d.loseISR(func() { d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...) })
	set := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "unclean.leader.election.enable", Value: new("true")}}
	if _, err := d.admin.AlterTopicConfigs(brokertest.Context(t), set, uncleanTopic); err != nil {
		t.Fatal(err)
	}
	d.awaitLeader(uncleanTopic, 2, 2)
	if got := d.c.Nodes[1].Client(kgo.ConsumeTopics(uncleanTopic)).ReadSorted(10); len(got) != 10 {
		t.Errorf("%d records", len(got))
	}
	if lines := d.lines(); len(lines) != 2 {
		t.Errorf("the log says %q", lines)
	}
}

// Whichever node is the active controller, it goes by the value that was set for most brokers.
func TestASettingOfSingleNodesHasAPartitionElectUncleanly(t *testing.T) {
	t.Parallel()
	d := startUncleanCluster(t)
	d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...)
	d.awaitLeader(uncleanTopic, 1, 1, 2)
	brokertest.AlterBrokers(t, d.admin, "unclean.leader.election.enable", "true", 2, 3)
	d.loseISR(func() { d.c.Client().Write(uncleanTopic, testclient.Numbers(10)...) })
	d.awaitLeader(uncleanTopic, 2, 2)
}

// Groups go on from what was committed before.
func TestGroupsOutliveAnUncleanElectionOfTheirTopic(t *testing.T) {
	t.Parallel()
	d := startUncleanCluster(t)
	const offsets, group = "__consumer_offsets", "g"
	commit := func(at int64) {
		t.Helper()
		var o kadm.Offsets
		o.Add(kadm.Offset{Topic: uncleanTopic, At: at, LeaderEpoch: -1})
		require.NoError(t, d.admin.CommitAllOffsets(brokertest.Context(t), group, o))
	}
	committed := func(want int64) {
		t.Helper()
		all, err := d.admin.FetchOffsets(brokertest.Context(t), group)
		require.NoError(t, err)
		if o, _ := all.Lookup(uncleanTopic, 0); o.At != want {
			t.Errorf("committed %d, want %d", o.At, want)
		}
	}
	commit(1)
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign(offsets, 0, []int32{1, 2})
	if _, err := d.admin.AlterPartitionAssignments(brokertest.Context(t), move); err != nil {
		t.Fatal(err)
	}
	d.awaitLeader(offsets, 1, 1, 2)
	set := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "min.insync.replicas", Value: new("1")}}
	if _, err := d.admin.AlterTopicConfigs(brokertest.Context(t), set, offsets); err != nil {
		t.Fatal(err)
	}
	commit(2)
	d.loseISR(func() {
		d.c.Client().Write(uncleanTopic, testclient.Numbers(1)...)
		commit(3)
	})
	elected, err := d.admin.ElectLeaders(brokertest.Context(t), kadm.ElectLiveReplica, nil)
	if err != nil || len(elected) != 2 {
		t.Fatalf("%+v, %v", elected, err)
	}
	d.awaitLeader(offsets, 2, 2)
	committed(2)
	commit(4)
	d.c.Start(1)
	d.awaitLeader(offsets, 2, 1, 2)
	require.NoError(t, d.elect(kadm.ElectPreferredReplica, offsets))
	committed(4)
	d.lines()
}
