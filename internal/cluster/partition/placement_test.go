package partition

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestABrokersChangeReachesOnlyThePartitionsThatItConcerns(t *testing.T) {
	id := model.TopicID{1}
	s := &host{node: 1, table: table{byID: map[partitionID]*Partition{{id, 0}: {}, {id, 1}: {}, {id, 3}: {}, {id, 4}: {}}}}
	records := []meta.Record{&meta.TopicRecord{ID: id, Name: "t"}}
	for node := range model.NodeID(4) {
		records = append(records, &meta.RegisterBrokerRecord{ID: node, Epoch: 1})
	}
	for i, replicas := range [][]model.NodeID{
		0: {1, 2}, // shared with the changed broker
		1: {1, 3},
		2: {2, 3},
		3: {1, 2}, // shared, and changed itself
		4: {0, 3}, // moved away
		5: {1, 3}, // not open
	} {
		records = append(records, &meta.PartitionRecord{
			Topic: id, Index: model.Partition(i), Replicas: replicas, ISR: replicas, Leader: replicas[0],
		})
	}
	image, err := meta.Build(records...)
	require.NoError(t, err)
	changed := []meta.TopicChange{{Topic: image.Topics.ByID(id), Partitions: []model.Partition{3, 4}}}
	got := s.changedWithBrokers(meta.Delta{Brokers: []model.NodeID{2}, Changed: changed}, image)
	if want := []model.Partition{0, 3, 4, 5}; len(got) != 1 || !slices.Equal(got[0].Partitions, want) {
		t.Errorf("%v, want partitions %v", got, want)
	}
}
