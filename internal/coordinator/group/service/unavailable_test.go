package service

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// offsetFetchOf asks for partition 0 of topic t, in the form of the version.
func offsetFetchOf(version int16, group string) *kmsg.OffsetFetchRequest {
	r := kmsg.NewPtrOffsetFetchRequest()
	r.Version = version
	if version < 8 {
		r.Group, r.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
		return r
	}
	r.Groups = []kmsg.OffsetFetchRequestGroup{
		{Group: group, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}},
	}
	return r
}

// fetched are the partitions of a response, whatever its version.
func fetched(r *kmsg.OffsetFetchResponse) []kmsg.OffsetFetchResponseGroupTopicPartition {
	var all []kmsg.OffsetFetchResponseGroupTopicPartition
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			all = append(all, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.Partition, Offset: p.Offset, ErrorCode: p.ErrorCode})
		}
	}
	for _, g := range r.Groups {
		for _, t := range g.Topics {
			all = append(all, t.Partitions...)
		}
	}
	return all
}

func groupError(r *kmsg.OffsetFetchResponse) int16 {
	if len(r.Groups) > 0 {
		return r.Groups[0].ErrorCode
	}
	return r.ErrorCode
}

// aiokafka looks only at the partitions that it has named, and would take a missing one for a new group. Other requests
// get only the group's error, as from Kafka.
func TestOffsetFetchNeverTakesAnErrorForNoOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 50)
		defer c.stop()
		c.gate = make(chan struct{})
		c.Elected(42, 1) // of g1; it loads until the gate opens
		synctest.Wait()
		check := func(group string, want *kerr.Error) {
			t.Helper()
			for version := int16(1); version <= 10; version++ {
				one, all := offsetFetchOf(version, group), offsetFetchOf(version, group)
				all.Topics = nil
				for i := range all.Groups {
					all.Groups[i].Topics = nil
				}
				for _, r := range []*kmsg.OffsetFetchRequest{one, all} {
					resp := c.OffsetFetch(t.Context(), r)
					partitions := fetched(resp)
					ok := len(partitions) == 0
					if r == one && version < 8 {
						ok = len(partitions) == 1 && partitions[0].ErrorCode == want.Code && partitions[0].Offset == -1
					}
					if !ok || groupError(resp) != want.Code {
						t.Errorf("v%d: %+v, and not %v", version, resp, want)
					}
				}
			}
		}
		check("g0", kerr.NotCoordinator)
		check("g1", kerr.CoordinatorLoadInProgress)
		close(c.gate)
		synctest.Wait()
		c.logs[42].Set(coordinatortest.Faults{CommitErr: coordinator.ErrUnavailable})
		check("g1", kerr.NotCoordinator) // Java consumers before 3.9 do not handle COORDINATOR_NOT_AVAILABLE here
	})
}

// Clients would take a partial list for complete. So a node that leads a partition but has not begun to load it returns
// COORDINATOR_LOAD_IN_PROGRESS.
func TestListGroupsHasNoHoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.stop()
		c.Elected(0, 1)
		synctest.Wait()
		list := func() int16 { return c.ListGroups(t.Context(), kmsg.NewPtrListGroupsRequest()).ErrorCode }
		wantCode(t, list(), nil)
		c.leadOffsetsTopic(t)
		wantCode(t, list(), kerr.CoordinatorLoadInProgress)
		c.Elected(1, 1)
		synctest.Wait()
		wantCode(t, list(), nil)
	})
}

// leadOffsetsTopic gives the node metadata in which it leads both partitions of the offsets topic.
func (c *cluster) leadOffsetsTopic(t *testing.T) {
	t.Helper()
	id := model.TopicID{1}
	records := []meta.Record{&meta.TopicRecord{ID: id, Name: group.OffsetsTopic}}
	for i := range 2 {
		records = append(records, &meta.PartitionRecord{Topic: id, Index: model.Partition(i),
			Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: 1})
	}
	image, err := new(meta.Image).After(records, 1)
	require.NoError(t, err)
	c.image = image
}
