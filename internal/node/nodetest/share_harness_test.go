package nodetest_test

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// configureShareGroup gives a group settings, each name=value.
func configureShareGroup(t *testing.T, client *testclient.Client, group string, settings ...string) {
	t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	r := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	if resp, err := r.RequestWith(brokertest.Context(t), client); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
}

// sharedTopic is a topic that a share group has been assigned.
type sharedTopic struct {
	t          *testing.T
	group      string
	id         [16]byte
	partitions int32
}

// shareTopic lets a member join a group, which begins at the start unless the settings say otherwise.
func shareTopic(t *testing.T, client *testclient.Client, group, topic string, settings ...string) sharedTopic {
	t.Helper()
	configureShareGroup(t, client, group, "share.auto.offset.reset=earliest")
	configureShareGroup(t, client, group, settings...)
	s := sharedTopic{t: t, group: group}
	r := kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: "joiner", SubscribedTopicNames: []string{topic}}
	require.Eventually(t, func() error {
		resp, err := r.RequestWith(brokertest.Context(t), client)
		if err != nil || resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
			return fmt.Errorf("no assignment: %+v, %v", resp, err)
		}
		assigned := resp.Assignment.TopicPartitions[0]
		s.id, s.partitions = assigned.TopicID, int32(len(assigned.Partitions))
		return nil
	})
	return s
}

// shareSession sends ShareFetch on a connection of its own.
type shareSession struct {
	*brokertest.Raw
	kmsg.ShareFetchRequest
}

func (s sharedTopic) session(b *brokertest.Broker, member string) *shareSession {
	topic := kmsg.ShareFetchRequestTopic{TopicID: s.id}
	for p := range s.partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
	}
	return &shareSession{b.Raw(s.t), kmsg.ShareFetchRequest{
		Version: 2, GroupID: &s.group, MemberID: &member, MaxWaitMillis: math.MaxInt32, MinBytes: 1, MaxBytes: 1 << 20,
		MaxRecords: 100, BatchSize: 100, Topics: []kmsg.ShareFetchRequestTopic{topic},
	}}
}

// accepting has the next request accept offsets of partition 0.
func (s *shareSession) accepting(first, last int64) *shareSession {
	s.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{int8(kgo.AckAccept)}},
	}
	return s
}

func (s *shareSession) send() {
	s.Send(brokertest.Frame(&s.ShareFetchRequest, 7))
	s.ShareSessionEpoch++
	s.Topics[0].Partitions[0].AcknowledgementBatches = nil
}

// answer reads a response, and also returns a summary: errors, and ranges as partition:first-last×deliveries.
func (s *shareSession) answer() (*kmsg.ShareFetchResponse, string) {
	s.T.Helper()
	answer, err := s.Answer(&s.ShareFetchRequest)
	require.NoError(s.T, err)
	resp := answer.(*kmsg.ShareFetchResponse)
	var words []string
	tell := func(code int16) {
		if code != 0 {
			words = append(words, kerr.TypedErrorForCode(code).Message)
		}
	}
	tell(resp.ErrorCode)
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			tell(cmp.Or(p.AcknowledgeErrorCode, p.ErrorCode))
			for _, r := range p.AcquiredRecords {
				words = append(words, fmt.Sprintf("%d:%d-%d×%d", p.Partition, r.FirstOffset, r.LastOffset, r.DeliveryCount))
			}
		}
	}
	return resp, strings.Join(words, " ")
}

func (s *shareSession) receives(want string) *kmsg.ShareFetchResponse {
	s.T.Helper()
	resp, got := s.answer()
	if got != want {
		s.T.Fatalf("got %q, want %q", got, want)
	}
	return resp
}

func (s *shareSession) gets(want string) *kmsg.ShareFetchResponse {
	s.T.Helper()
	s.send()
	return s.receives(want)
}

// getsInTheEnd retries a fetch until its summary is want, for a node that may not know the leader yet.
func (s *shareSession) getsInTheEnd(t *testing.T, want string) (resp *kmsg.ShareFetchResponse) {
	t.Helper()
	require.Eventually(t, func() error {
		var got string
		s.send()
		switch resp, got = s.answer(); {
		case got == want:
			return nil
		case strings.Contains(got, "×"):
			t.Fatalf("got %q, want %q", got, want)
		}
		return fmt.Errorf("got %q, want %q", got, want)
	})
	return resp
}

func deleteRecordsBefore(t *testing.T, admin *kadm.Client, topic string, offset int64) {
	t.Helper()
	var before kadm.Offsets
	before.AddOffset(topic, 0, offset, -1)
	if deleted, err := admin.DeleteRecords(brokertest.Context(t), before); err != nil || deleted.Error() != nil {
		t.Fatal(deleted, err)
	}
}
