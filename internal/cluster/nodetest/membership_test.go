package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// changingCluster is a cluster that nodes join and leave.
type changingCluster struct {
	mover
	client kmsg.Requestor
}

func startChangingCluster(t *testing.T) changingCluster {
	t.Helper()
	m := startMover(t, 3)
	return changingCluster{m, m.c.Client()}
}

// newcomer starts a node with an empty directory that is told of one member.
func (r *changingCluster) newcomer(id int, dir string) *brokertest.Broker {
	r.Helper()
	b := r.launch(id, dir)
	b.AwaitReady()
	return b
}

func (r *changingCluster) launch(id int, dir string) *brokertest.Broker {
	r.Helper()
	return brokertest.LaunchWith(r.T, dir, broker.Options{Logger: r.c.Logger.With("on", id)}, fmt.Sprint("node.id=", id),
		"raft.addr=127.0.0.1:"+brokertest.FreePort(r.T),
		"peers=2@127.0.0.1:"+r.c.Layout.Raft[1], brokertest.LongSessionTimeout)
}

// quorum returns the ids of the voters and of the learners.
func (r *changingCluster) quorum(ctx context.Context) (voters, learners []int32) {
	r.Helper()
	p := r.describeQuorum(ctx)
	for _, v := range p.CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	for _, o := range p.Observers {
		learners = append(learners, o.ReplicaID)
	}
	slices.Sort(voters)
	return voters, learners
}

func (r *changingCluster) describeQuorum(ctx context.Context) kmsg.DescribeQuorumResponseTopicPartition {
	r.Helper()
	ask := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	ask.Topics = append(ask.Topics, topic)
	answer, err := ask.RequestWith(ctx, r.client)
	require.NoError(r, err)
	return answer.Topics[0].Partitions[0]
}

func (r *changingCluster) wantQuorum(ctx context.Context, want string) {
	r.Helper()
	require.Eventually(r.T, func() error {
		if got := fmt.Sprint(r.quorum(ctx)); got != want {
			return fmt.Errorf("voters and learners are %s, want %s", got, want)
		}
		return nil
	})
}

// add makes a node a voter.
func (r *changingCluster) add(ctx context.Context, node int32) error {
	ask := kmsg.NewPtrAddRaftVoterRequest()
	ask.VoterID = node
	answer, err := ask.RequestWith(ctx, r.client)
	return outcome(err, func() (int16, *string) { return answer.ErrorCode, answer.ErrorMessage })
}

func (r *changingCluster) remove(ctx context.Context, node int32) error {
	ask := kmsg.NewPtrRemoveRaftVoterRequest()
	ask.VoterID = node
	answer, err := ask.RequestWith(ctx, r.client)
	return outcome(err, func() (int16, *string) { return answer.ErrorCode, answer.ErrorMessage })
}

func (r *changingCluster) unregister(ctx context.Context, node int32) error {
	ask := kmsg.NewPtrUnregisterBrokerRequest()
	ask.BrokerID = node
	answer, err := ask.RequestWith(ctx, r.client)
	return outcome(err, func() (int16, *string) { return answer.ErrorCode, answer.ErrorMessage })
}

func outcome(err error, answered func() (int16, *string)) error {
	if err != nil {
		return err
	}
	code, message := answered()
	if err := kerr.ErrorForCode(code); err != nil {
		return fmt.Errorf("%w: %s", err, *message)
	}
	return nil
}

func (r *changingCluster) refuses(err error, code *kerr.Error, words string) {
	r.Helper()
	if !errors.Is(err, code) || !strings.Contains(err.Error(), words) {
		r.Errorf("%v, want %v: %s", err, code, words)
	}
}

// produced writes a record with acks=all to each partition.
func (r *changingCluster) produced() {
	r.Helper()
	r.c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner())).WriteToEach(movedTopic, movedPartitions, "v")
}

// Goal: the whole life of a fourth node, with the leader of the quorum among those that
// lose their vote.
func TestANodeJoinsVotesAndLeaves(t *testing.T) {
	t.Parallel()
	r := startChangingCluster(t)
	ctx := brokertest.Context(t)
	dir := filepath.Join(t.TempDir(), "node4")
	fourth := r.newcomer(4, dir)
	r.wantQuorum(ctx, "[1 2 3] [4]")
	require.Eventually(r.T, func() error { // each node hears of it in its own time
		brokers, err := r.admin.ListBrokers(ctx)
		if err == nil && len(brokers) != 4 {
			err = fmt.Errorf("brokers %v", brokers)
		}
		return err
	})
	r.refuses(r.add(ctx, 9), kerr.VoterNotFound, "node 9 is not of the cluster")
	r.reassign(sameReplicas(4, 1, 2))
	r.produced()
	r.refuses(r.unregister(ctx, 4), kerr.InvalidRequest, "broker 4 has replicas of 6 partitions, moved-0 among them")

	require.NoError(r, r.add(ctx, 4))
	r.wantQuorum(ctx, "[1 2 3 4] []")
	r.refuses(r.add(ctx, 4), kerr.DuplicateVoter, "node 4")
	r.refuses(r.unregister(ctx, 4), kerr.InvalidRequest, "node 4 is a voter")
	leader := r.describeQuorum(ctx).LeaderID
	require.NoError(r, r.remove(ctx, leader))
	r.refuses(r.remove(ctx, leader), kerr.VoterNotFound, "is not a voter")
	require.NoError(r, r.add(ctx, leader))
	require.NoError(r, r.remove(ctx, 4))
	r.wantQuorum(ctx, "[1 2 3] [4]")

	r.reassign(sameReplicas(1, 2, 3))
	r.await(sameReplicas(1, 2, 3))
	require.NoError(r, r.unregister(ctx, 4))
	r.wantQuorum(ctx, "[1 2 3] []")
	if err := fourth.Ended(); !errors.Is(err, membership.ErrRemoved) {
		t.Errorf("the node that was forgotten ends with %v", err)
	}
	r.refuses(r.unregister(ctx, 4), kerr.BrokerIDNotRegistered, "4")

	// It may come back, with what it has.
	r.newcomer(4, dir)
	r.wantQuorum(ctx, "[1 2 3] [4]")
	r.produced()
}

// Goal: a node whose disk is lost comes back under its id, and gets everything that it
// had. Method: it is refused while it has a vote, and let in without.
func TestALostDiskIsReplacedUnderTheSameID(t *testing.T) {
	t.Parallel()
	r := startChangingCluster(t)
	ctx := brokertest.Context(t)
	r.produced()
	r.c.Stop(3)
	dir := filepath.Join(t.TempDir(), "node3")
	early := r.launch(3, dir)
	if err := early.Ended(); err == nil || !strings.Contains(err.Error(), "node 3 is a voter, and comes with an empty data directory") {
		t.Errorf("a voter without its disk ends with %v", err)
	}
	require.NoError(r, r.remove(ctx, 3))
	r.produced()
	r.c.Nodes[2] = r.newcomer(3, dir) // which the refused start has left something in
	r.wantQuorum(ctx, "[1 2] [3]")
	r.await(func(p int32) []int32 { return r.replicas(p) })
	require.NoError(r, r.add(ctx, 3))
	r.wantQuorum(ctx, "[1 2 3] []")
	r.c.Stop(1) // the new copies and votes count
	r.produced()
	r.readAll(ctx, 3)
}

// Goal: a node that was unregistered while paused exits when it resumes, even after a change of Raft leader. Method:
// the leader that it knows is stopped, so it must ask the other nodes, which send it nothing.
func TestANodeUnregisteredWhilePausedExits(t *testing.T) {
	t.Parallel()
	r := startChangingCluster(t)
	ctx := brokertest.Context(t)
	fourth := brokertest.Launch(t, brokertest.Build(t), "--node-id", "4", "--kafka-port", "0", "--admin-addr", "none", "--data-dir",
		filepath.Join(t.TempDir(), "node4"),
		"--override", "broker.session.timeout.ms=2000", "raft-cluster", "--raft-addr", "127.0.0.1:"+
			brokertest.FreePort(t), "--peers", "2@127.0.0.1:"+r.c.Layout.Raft[1])
	fourth.AwaitReady()
	r.wantQuorum(ctx, "[1 2 3] [4]")
	leader := int(r.describeQuorum(ctx).LeaderID)
	// From now on, ask node 1 directly. A client could pick the paused node, time out, and send a request twice.
	r.client = r.c.Client().Broker(1)
	r.wantQuorum(ctx, "[1 2 3] [4]") // lets the client learn the address of node 1 while all nodes answer
	require.NoError(r, fourth.OS.Pause())
	unregistered := r.c.Nodes[0].Raw(t).Ask(&kmsg.UnregisterBrokerRequest{BrokerID: 4}).(*kmsg.UnregisterBrokerResponse)
	require.NoError(r, kerr.ErrorForCode(unregistered.ErrorCode))
	r.wantQuorum(ctx, "[1 2 3] []")
	r.c.Stop(leader)
	require.NoError(r, fourth.OS.Resume())
	if err := fourth.Ended(ctx); err == nil || !strings.Contains(fourth.Log(), membership.ErrRemoved.Error()) {
		t.Errorf("it ends with %v, and said:\n%s", err, fourth.Log())
	}
}

// replicas are a partition's as they are now.
func (r *changingCluster) replicas(partition int32) []int32 {
	topics, err := r.admin.ListTopics(brokertest.Context(r.T), movedTopic)
	require.NoError(r, err)
	return topics[movedTopic].Partitions[partition].Replicas
}

// readAll reads as many records from each partition.
func (r *changingCluster) readAll(ctx context.Context, each int) {
	r.Helper()
	c := r.c.Client(kgo.ConsumeTopics(movedTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	c.Read(each * movedPartitions)
	offsets, err := c.Admin.ListEndOffsets(ctx, movedTopic)
	require.NoError(r, err)
	offsets.Each(func(o kadm.ListedOffset) {
		if o.Offset != int64(each) {
			r.Errorf("partition %d ends at %d, want %d", o.Partition, o.Offset, each)
		}
	})
}
