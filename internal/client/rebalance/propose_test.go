package rebalance

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
)

func TestEmptyingABrokerSaysWhenARackIsLost(t *testing.T) {
	s := &state{racks: map[model.NodeID]string{1: "a", 2: "b", 3: "b", 4: "a", 5: ""}}
	move := func(from, to model.NodeID) balance.Move {
		return balance.Move{From: []model.NodeID{from, 2}, To: []model.NodeID{to, 2}}
	}
	s.noteLostRacks([]balance.Move{move(1, 4), move(5, 3)})
	if len(s.remarks) > 0 {
		t.Fatal(s.remarks)
	}
	s.noteLostRacks([]balance.Move{move(1, 4), move(1, 3), move(4, 3)})
	if len(s.remarks) != 1 || !strings.HasPrefix(s.remarks[0], "2 partitions will be in fewer racks") {
		t.Fatal(s.remarks)
	}
}
