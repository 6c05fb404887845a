package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// exercise creates a topic, produces, consumes, changes a setting and reassigns partitions. All of that must work with
// mixed builds. It runs after every step, so it starts no JVM.
func (u *upgrade) exercise(c *harness.Check) {
	u.data.nextRound(c)
	u.groupsConsume(c)
	u.step++
	topic := c.Topic("step-" + strconv.Itoa(u.step))
	client := u.client(c)
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(c.Ctx, 3, 2, map[string]*string{"retention.ms": new("3600000")}, topic)
	c.NoError(err)
	u.AwaitFullISR(c, topic)
	u.passesRecords(c, topic)
	c.NoError(u.View.SetTopic(c.Ctx, 1+u.step%cluster.Size, topic, "retention.ms", "7200000"))
	u.reassigns(c, admin, topic)
	c.NoError(u.load.AwaitProgress())
}

// client returns a new client, which produces only when it is flushed.
func (u *upgrade) client(c *harness.Check, more ...kgo.Opt) *kgo.Client {
	more = append(more, kgo.SeedBrokers(u.Addrs()...), kgo.MetadataMinAge(100*time.Millisecond), kgo.ManualFlushing())
	client, err := kgo.NewClient(more...)
	c.NoError(err)
	return client
}

// passesRecords writes to all partitions of an empty topic. A member of a new group reads the records, and commits.
func (u *upgrade) passesRecords(c *harness.Check, topic string) {
	client := u.client(c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(200*time.Millisecond))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	written := checks.Numbers(1, 500)
	var first kgo.FirstErrPromise
	for _, value := range written {
		client.Produce(ctx, kgo.StringRecord(value), first.Promise())
	}
	c.NoError(client.Flush(ctx))
	c.NoError(first.Err())
	var read []string
	for len(read) < len(written) {
		fetches := client.PollFetches(ctx)
		c.NoError(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { read = append(read, string(r.Value)) })
	}
	c.SameLines(checks.Text(read), written...)
	c.NoError(client.CommitUncommittedOffsets(ctx))
}

// reassigns replaces the first of each partition's two replicas with the third node.
func (u *upgrade) reassigns(c *harness.Check, admin *kadm.Client, topic string) {
	before, err := u.View.Topic(c.Ctx, 1, topic)
	c.NoError(err)
	var target [][]int
	var request kadm.AlterPartitionAssignmentsReq
	for p, now := range before {
		stays, comes := now.Replicas[1], 6-now.Replicas[0]-now.Replicas[1]
		target = append(target, []int{stays, comes})
		request.Assign(topic, int32(p), []int32{int32(stays), int32(comes)})
	}
	moved, err := admin.AlterPartitionAssignments(c.Ctx, request)
	c.NoError(err)
	c.NoError(moved.Error())
	_, err = u.View.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, func(now []cluster.Partition) error {
		for p, to := range target {
			if !slices.Equal(now[p].Replicas, to) {
				return fmt.Errorf("partition %d is on %v, and was to be on %v", p, now[p].Replicas, to)
			}
		}
		return cluster.FullISR(now)
	})
	c.NoError(err)
}
