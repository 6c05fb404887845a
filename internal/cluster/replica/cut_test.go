package replica

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// cutLog has the leader epoch of each record.
type cutLog struct {
	Log
	epochs []model.LeaderEpoch
}

func (cutLog) StartOffset() model.Offset { return 0 }

func (l cutLog) EpochEnd(asked model.LeaderEpoch) (epoch model.LeaderEpoch, end model.Offset) {
	for epoch = model.NoLeaderEpoch; int(end) < len(l.epochs) && l.epochs[end] <= asked; end++ {
		epoch = l.epochs[end]
	}
	return epoch, end
}

func TestOnlyALeaderWithVoidRecordsCuts(t *testing.T) {
	f := func(node model.NodeID, cut model.LogCut, want bool, epochs ...model.LeaderEpoch) {
		t.Helper()
		if got := PlanCut(node, &View{Leader: 1, Cut: cut}, cutLog{epochs: epochs}); got != want {
			t.Errorf("node %d, %+v, epochs %v: got %t", node, cut, epochs, got)
		}
	}
	cut := model.LogCut{Offset: 2, Epoch: 1000}
	f(1, cut, true, 0, 0, 999)
	f(2, cut, false, 0, 0, 999)
	f(1, cut, false, 0, 0)
	f(1, cut, false, 0, 0, 1000, 1001)
	f(1, cut, false, 0, 1000, 1000) // the cut was inside a batch
	f(1, cut, false, 1000, 1000, 1000)
	f(1, model.LogCut{}, false, 0, 0, 0)
	f(1, model.LogCut{Epoch: 1}, true, 0)
}
