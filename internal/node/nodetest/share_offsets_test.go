package nodetest_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// askCoordinator retries a request until the response has no error of a coordinator that is moving or loading.
func askCoordinator[A kmsg.Response](t *testing.T, to kmsg.Requestor, r kmsg.Request) A {
	t.Helper()
	for ctx := brokertest.Context(t); ; {
		resp, err := to.Request(ctx, r)
		if err != nil && ctx.Err() != nil {
			t.Fatalf("%T: %v", r, err)
		}
		if err == nil && !slices.ContainsFunc(fieldsOf[int16](resp, "ErrorCode"), func(code int16) bool {
			return code >= kerr.CoordinatorLoadInProgress.Code && code <= kerr.NotCoordinator.Code
		}) {
			return resp.(A)
		}
	}
}

func wantCodes(t *testing.T, to kmsg.Requestor, r kmsg.Request, want ...*kerr.Error) {
	t.Helper()
	resp := askCoordinator[kmsg.Response](t, to, r)
	if !slices.EqualFunc(fieldsOf[int16](resp, "ErrorCode"), want, func(code int16, e *kerr.Error) bool { return code == e.Code }) {
		t.Fatalf("%+v, want %v", resp, want)
	}
}

// startsAt returns a request that sets the start offsets of share group "q", by partition.
func startsAt(topic string, offsets ...int64) *kmsg.AlterShareGroupOffsetsRequest {
	one := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for i, at := range offsets {
		one.Partitions = append(one.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: int32(i), StartOffset: at})
	}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{one}}
}

func startsDeleted(topic string) *kmsg.DeleteShareGroupOffsetsRequest {
	return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "q", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
}

// awaitStarts waits until a node reports these offsets for share group "q", each as "topic-partition=start+lag".
func awaitStarts(t *testing.T, b *brokertest.Broker, want ...string) {
	t.Helper()
	node := b.Client().SeedBrokers()[0]
	r := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "q"}}}
	for ctx := brokertest.Context(t); ; {
		var got []string
		for _, topic := range askCoordinator[*kmsg.DescribeShareGroupOffsetsResponse](t, node, r).Groups[0].Topics {
			for _, p := range topic.Partitions {
				got = append(got, fmt.Sprintf("%s-%d=%d+%d", topic.Topic, p.Partition, p.StartOffset, p.Lag))
			}
		}
		slices.Sort(got)
		if slices.Equal(got, want) {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

// startWithJobs has the topic "jobs": three partitions of three records.
func startWithJobs(t *testing.T, settings ...string) (*brokertest.Cluster, *testclient.Client) {
	t.Helper()
	c := brokertest.StartThreeNodes(t, append(settings, "offsets.topic.num.partitions=1")...)
	client := c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	client.CreateTopic("jobs", 3, 3)
	client.CreateTopic("other", 3, 3)
	var records []*kgo.Record
	for i := range int32(9) {
		records = append(records, &kgo.Record{Topic: "jobs", Partition: i / 3, Value: fmt.Append(nil, "job", i)})
	}
	client.Send(records...)
	return c, client
}

// Goal: every node knows a group's starts and lags, also once their coordinator is gone, until they
// are deleted in one of the three ways.
func TestShareOffsetsOutliveTheirCoordinator(t *testing.T) {
	t.Parallel()
	c, client := startWithJobs(t, "delete.topic.grace.ms=0")
	awaitStarts(t, c.Nodes[0])
	wantCodes(t, client, startsDeleted("jobs"), kerr.GroupIDNotFound)
	wantCodes(t, client, startsAt("jobs", 0, 1, 7, 0), kerr.UnknownTopicOrPartition)
	wantCodes(t, client, startsAt("other", -1, -2), kerr.InvalidRequest)
	starts := []string{"jobs-0=0+3", "jobs-1=1+2", "jobs-2=7+0", "other-0=-1+-1"}
	for _, node := range c.Nodes {
		awaitStarts(t, node, starts...)
	}
	find := &kmsg.FindCoordinatorRequest{CoordinatorType: 2,
		CoordinatorKeys: []string{"q:" + model.NewUUID().String() + ":0", "q", "q:topic:0"}}
	wantCodes(t, client.SeedBrokers()[0], find, kerr.InvalidRequest, kerr.InvalidRequest)
	gone := int(askCoordinator[*kmsg.FindCoordinatorResponse](t, client.SeedBrokers()[0], find).Coordinators[0].NodeID)
	c.Stop(gone)
	left := c.Nodes[gone%brokertest.ClusterSize]
	awaitStarts(t, left, starts...)

	wantCodes(t, left.Client().SeedBrokers()[0],
		&kmsg.DeleteTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("other")}}})
	log := left.Client(kgo.ConsumeTopics(sharestate.Topic), kgo.MetadataMinAge(10*time.Millisecond))
	for ctx := brokertest.Context(t); !slices.ContainsFunc(log.PollFetches(ctx).Records(), func(r *kgo.Record) bool { return r.Value == nil }); {
		if ctx.Err() != nil {
			t.Fatal("the state of a deleted topic gets no tombstone")
		}
	}
	awaitStarts(t, left, starts[:3]...)
	wantCodes(t, client, startsDeleted("jobs"))
	wantCodes(t, client, startsDeleted("jobs"), kerr.UnknownTopicOrPartition)
	wantCodes(t, client, startsAt("jobs", 2))
	awaitStarts(t, left, "jobs-0=2+1")
	wantCodes(t, client, &kmsg.DeleteGroupsRequest{Groups: []string{"q"}})
	awaitStarts(t, left)
}

// Goal: a group begins at the end of the partitions that a topic has when it first reads it, and at the
// start of those that are added: while it has members, while it has none, and when its coordinators move.
func TestAShareGroupGetsAllOfAnAddedPartition(t *testing.T) {
	t.Parallel()
	c, client := startWithJobs(t, "group.share.heartbeat.interval.ms=100", "group.share.min.heartbeat.interval.ms=100")
	ctx := brokertest.Context(t)
	consume := func() *testclient.Client {
		return c.Client(kgo.ShareGroup("q"), kgo.ConsumeTopics("jobs"),
			kgo.FetchMaxWait(50*time.Millisecond), kgo.MetadataMinAge(10*time.Millisecond))
	}
	add := func(partition int32) {
		t.Helper()
		if added, err := client.Admin.CreatePartitions(ctx, 1, "jobs"); err != nil || added.Error() != nil {
			t.Fatal(added, err)
		}
		for _, node := range c.Nodes {
			require.Eventually(t, func() error {
				if jobs := node.Image().Topics.ByName("jobs"); jobs == nil || len(jobs.Partitions) <= int(partition) {
					return fmt.Errorf("the node at %s lacks the new partition", node.Addr)
				}
				return nil
			})
		}
		c.Client(kgo.RecordPartitioner(kgo.ManualPartitioner())).SendCopies(2, kgo.Record{Topic: "jobs", Partition: partition})
	}
	gets := func(consumer *testclient.Client, partition int32) {
		t.Helper()
		for missing := map[int64]bool{0: true, 1: true}; len(missing) > 0; {
			for _, r := range consumer.PollFetches(ctx).Records() {
				if r.Partition < 3 {
					t.Fatalf("offset %d of partition %d is older than the group", r.Offset, r.Partition)
				}
				if r.Partition == partition {
					delete(missing, r.Offset)
				}
			}
			if ctx.Err() != nil {
				t.Fatalf("partition %d: offsets %v never come", partition, missing)
			}
		}
	}
	configureShareGroup(t, client, "q", "share.assignment.interval.ms=0")
	first := consume()
	awaitStarts(t, c.Nodes[0], "jobs-0=3+0", "jobs-1=3+0", "jobs-2=3+0")
	add(3)
	gets(first, 3)
	first.Close()

	add(4)
	find := &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"q:" + model.NewUUID().String() + ":0"}}
	c.Stop(int(askCoordinator[*kmsg.FindCoordinatorResponse](t, client.SeedBrokers()[0], find).Coordinators[0].NodeID))
	gets(consume(), 4)
}

func TestShareOffsetsComeBackWithTheirTopic(t *testing.T) {
	t.Parallel()
	c, client := startWithJobs(t)
	wantCodes(t, client, startsAt("jobs", 1))
	awaitStarts(t, c.Nodes[0], "jobs-0=1+2")
	gone := askCoordinator[*kmsg.DeleteTopicsResponse](t, client,
		&kmsg.DeleteTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("jobs")}}})
	awaitStarts(t, c.Nodes[0])
	wantCodes(t, client, &kmsg.CreateTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "jobs", NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "undelete.topic.id",
			Value: new(model.TopicID(gone.Topics[0].TopicID).String())}},
	}}})
	awaitStarts(t, c.Nodes[0], "jobs-0=1+2")
}

// Goal: the letters of three nodes reach a topic with one partition, which all three want to create.
func TestDeadLettersCrossNodes(t *testing.T) {
	t.Parallel()
	c, client := startWithJobs(t, "errors.deadletterqueue.auto.create.topics.enable=true", "num.partitions=1")
	wantCodes(t, client, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "q", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.jobs")},
			{Name: "errors.deadletterqueue.copy.record.enable", Value: new("true")},
		},
	}}})
	wantCodes(t, client, startsAt("jobs", 2, 2, 2))
	for _, node := range c.Nodes { // a node that knows the state's topic knows the settings too
		awaitStarts(t, node, "jobs-0=2+1", "jobs-1=2+1", "jobs-2=2+1")
	}
	ctx, consumer := brokertest.Context(t), c.Client(kgo.ShareGroup("q"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(50*time.Millisecond))
	for rejected := 0; rejected < 3 && ctx.Err() == nil; {
		for _, r := range consumer.PollFetches(ctx).Records() {
			r.Ack(kgo.AckReject)
			rejected++
		}
	}
	require.NoError(t, consumer.FlushAcks(ctx))
	awaitStarts(t, c.Nodes[0], "jobs-0=3+0", "jobs-1=3+0", "jobs-2=3+0")
	wantCodes(t, client, startsAt("jobs", 0), kerr.NonEmptyGroup)
	missing := make(map[string]bool)
	for p := range 3 {
		missing[fmt.Sprintf("job%d topic=jobs partition=%d offset=2 group=q delivery.count=1 message=Offset rejected by client.", 3*p+2,
			p)] = true
	}
	for letters := c.Client(kgo.ConsumeTopics("dlq.jobs")); len(missing) > 0; {
		for _, r := range letters.PollFetches(ctx).Records() {
			text := string(r.Value)
			for _, h := range r.Headers {
				text += fmt.Sprintf(" %s=%s", strings.TrimPrefix(h.Key, "__dlq.errors."), h.Value)
			}
			delete(missing, text)
		}
		if ctx.Err() != nil {
			t.Fatalf("missing: %v", missing)
		}
	}
}

func TestShareOffsetsOfATopicNeedItsRight(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	wantCodes(t, b.root, startsAt("x", 5))
	b.grantOnly("q", grant{op: acl.All, on: acl.Group})
	client := b.Client().SeedBrokers()[0]
	wantCodes(t, client, startsAt("x", 6), kerr.TopicAuthorizationFailed)
	wantCodes(t, client, startsDeleted("x"), kerr.TopicAuthorizationFailed)
	wantCodes(t, client, &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"q"}}, kerr.ClusterAuthorizationFailed)
	awaitStarts(t, b.Broker)
	b.grantOnly("*", grant{op: acl.Describe, on: acl.Group}, grant{op: acl.Describe, on: acl.Topic})
	awaitStarts(t, b.Broker, "x-0=5+0")
}

func TestShareOffsetChangesAreLogged(t *testing.T) {
	t.Parallel()
	var log logtest.Buffer
	b := brokertest.StartLogged(t, t.TempDir(), slog.New(slog.NewTextHandler(&log, nil)), "offsets.topic.num.partitions=1")
	b.Client().CreateTopic("jobs", 1, 1)
	client := b.Client()
	wantCodes(t, client, startsAt("jobs", 4))
	wantCodes(t, client, startsAt("jobs", 2, 9), kerr.UnknownTopicOrPartition)
	wantCodes(t, client, startsDeleted("jobs"))
	for _, want := range []string{`group=q old="jobs-0=4" new="jobs-0=2"`, `group=q offsets="jobs-0=2"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log.String())
		}
	}
}
