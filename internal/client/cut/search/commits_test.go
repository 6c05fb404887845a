package search

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/kafka/model"
)

// A mirror whose source fails the requests for groups repeats its search without them, in a layout that still has __consumer_offsets.
func TestASearchWithoutGroupsPassesOverCommits(t *testing.T) {
	one := kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: {}}}
	s := Searcher{Layout: Layout{Topics: kadm.TopicDetails{"t": one, OffsetsTopic: one}}}
	commit := cut.Commit{Key: cut.GroupPartition{Group: "g", TopicPartition: model.TopicPartition{Topic: "t"}}}
	var unused *cut.Finder // passing it the commit would panic
	if err := s.add(unused, model.TopicPartition{Topic: OffsetsTopic}, event{commit: &commit}, Offsets{{Topic: OffsetsTopic}: 1}); err != nil {
		t.Error(err)
	}
}
