package coordinator

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestAListHasEveryPartitionThatTheNodeLeadsOrFails(t *testing.T) {
	// Node 1 leads the partitions 0 and 2. Listing 0 fails with failure, and its leader is then next.
	f := func(failure error, next model.NodeID, want error, wantAsked ...model.Partition) {
		t.Helper()
		led := func(first model.NodeID) *meta.Topic {
			return &meta.Topic{Partitions: []meta.Partition{{Leader: first}, {Leader: 2}, {Leader: 1}}}
		}
		topic := led(1)
		var asked []model.Partition
		err := ListLed(1, func() *meta.Topic { return topic }, func(p model.Partition) error {
			asked = append(asked, p)
			if p != 0 {
				return nil
			}
			topic = led(next)
			return failure
		})
		if !errors.Is(err, want) || !slices.Equal(asked, wantAsked) {
			t.Errorf("%v with the leader %d: got %v after the partitions %v, want %v after %v", failure, next, err, asked, want, wantAsked)
		}
	}
	f(nil, 1, nil, 0, 2)
	f(ErrNotLeader, 2, nil, 0, 2)
	f(ErrNotLeader, 1, ErrLoading, 0)
	f(kerr.NotCoordinator, 1, ErrLoading, 0)
	f(ErrUnavailable, 2, ErrUnavailable, 0)
}
