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

func TestABalanceSaysWhenStoredBytesDoNotCount(t *testing.T) {
	f := func(o Options, want bool, mebibytes ...int64) {
		t.Helper()
		plan := &balance.Plan{After: []balance.Share{{}}} // a broker that is emptied
		for _, n := range mebibytes {
			plan.After = append(plan.After, balance.Share{Replicas: 1, Bytes: n << 20})
		}
		if note := o.UnevenBytes(plan); strings.Contains(note, "10% plus 64") != want {
			t.Errorf("%v: %q", mebibytes, note)
		}
	}
	f(Options{}, true, 20, 20, 20, 0)
	f(Options{}, false, 0, 0)
	f(Options{}, false, 20, 21)
	f(Options{}, false, 900, 0) // they count, and cannot be evened out
	f(Options{OnlyEmpty: true}, false, 20, 0)
	f(Options{Resize: true}, false, 20, 0)
}
