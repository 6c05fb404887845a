package nodetest_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// offsetDeletion asks for partition 0 of topics, and for one that none has.
func offsetDeletion(group string, topics ...string) *kmsg.OffsetDeleteRequest {
	r := kmsg.NewPtrOffsetDeleteRequest()
	r.Group = group
	for _, name := range topics {
		r.Topics = append(r.Topics, kmsg.OffsetDeleteRequestTopic{Topic: name,
			Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}, {Partition: 99}}})
	}
	return r
}

// What tools ask of groups is answered as by Kafka, raw and in every version.
func TestAnswersAboutGroups(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0")
	b.Client().CreateTopic("t", 1, 1)
	b.Client().CreateTopic("other", 1, 1)
	joinStatic(t, b, "one").awaitAssigned(t, 1)
	raw := b.Raw(t)

	deleted := raw.Ask(offsetDeletion("g", "t", "other", "none")).(*kmsg.OffsetDeleteResponse)
	for i, want := range [][2]*kerr.Error{
		{kerr.GroupSubscribedToTopic, kerr.UnknownTopicOrPartition}, {nil, kerr.UnknownTopicOrPartition},
		{kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition},
	} {
		for j, p := range deleted.Topics[i].Partitions {
			if (want[j] == nil) != (p.ErrorCode == 0) || want[j] != nil && p.ErrorCode != want[j].Code {
				t.Errorf("offset of %s-%d: %v", deleted.Topics[i].Topic, p.Partition, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	if code := raw.Ask(offsetDeletion("nobody", "none")).(*kmsg.OffsetDeleteResponse).ErrorCode; code != kerr.GroupIDNotFound.Code {
		t.Errorf("offsets of a group that is not there: %v", kerr.ErrorForCode(code))
	}

	for version := int16(3); version <= 6; version++ {
		r := kmsg.NewPtrDescribeGroupsRequest()
		r.Version, r.Groups, r.IncludeAuthorizedOperations = version, []string{"g"}, true
		if g := raw.Ask(r).(*kmsg.DescribeGroupsResponse).Groups[0]; g.AuthorizedOperations != 3400 {
			t.Errorf("v%d: authorized operations %d, and Kafka says 3400", version, g.AuthorizedOperations)
		}
	}

	r := kmsg.NewPtrDeleteGroupsRequest()
	r.Version, r.Groups = 3, []string{"g", "g"}
	groups := raw.Ask(r).(*kmsg.DeleteGroupsResponse).Groups
	if len(groups) != 1 || groups[0].ErrorCode != kerr.NonEmptyGroup.Code || groups[0].ErrorMessage == nil ||
		!strings.Contains(*groups[0].ErrorMessage, "has members") {
		t.Errorf("deleting a group with a member: %+v", groups)
	}
}

// A node that is not the group's coordinator returns NOT_COORDINATOR in every error field of OffsetFetch. From v8 on the
// response lists no partitions, as Kafka's.
func TestOffsetFetchAtAnotherNodeFails(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=3")
	cl := c.Client(kgo.RequestRetries(20))
	created, err := cl.Admin.CreateTopic(brokertest.Context(t), 1, 3, nil, "t")
	require.NoError(t, err)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = "g", []string{"g"}
	found, err := find.RequestWith(brokertest.Context(t), cl)
	require.NoError(t, err)
	other := c.Nodes[found.Coordinators[0].NodeID%brokertest.ClusterSize] // the one after the coordinator
	raw := other.Raw(t)
	for version := int16(1); version <= 10; version++ {
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Version, r.Group = version, "g"
		r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		r.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1,
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: created.ID, Partitions: []int32{0}}}}}
		resp := raw.Ask(r).(*kmsg.OffsetFetchResponse)
		codes := []int16{resp.ErrorCode}
		if version == 1 { // has none of the whole
			codes = nil
		}
		for _, topic := range resp.Topics {
			codes = append(codes, topic.Partitions[0].ErrorCode)
		}
		for _, g := range resp.Groups {
			codes = []int16{g.ErrorCode}
			if len(g.Topics) > 0 {
				t.Errorf("v%d: %+v", version, g)
			}
		}
		for _, code := range codes {
			if code != kerr.NotCoordinator.Code {
				t.Errorf("v%d: %v", version, kerr.ErrorForCode(code))
			}
		}
		if twice := version > 1 && version < 8; len(codes) != map[bool]int{false: 1, true: 2}[twice] {
			t.Errorf("v%d: %+v", version, resp)
		}
	}
}
