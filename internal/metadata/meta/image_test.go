package meta

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestClientsSeeOnlyTheLeaderIfAllFollowersAreDown(t *testing.T) {
	brokers := Brokers{byID: map[model.NodeID]*Broker{1: {}, 2: {Fenced: true}, 3: {Leaving: true}, 4: {}}}
	f := func(leader model.NodeID, isr []model.NodeID, want ...model.NodeID) {
		t.Helper()
		p := Partition{Leader: leader, ISR: isr}
		if got := p.ActiveISR(brokers); !slices.Equal(got, want) {
			t.Errorf("leader %d of %v: %v, want %v", leader, isr, got, want)
		}
	}
	f(1, []model.NodeID{1, 2}, 1)
	f(1, []model.NodeID{2, 1, 3}, 1)
	f(1, []model.NodeID{1, 2, 4}, 1, 2, 4)
	f(model.NoNode, []model.NodeID{2, 3}, 2, 3)
}
