package replica

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// epochsByOffset is a log with a digit for each offset: the record's epoch, or a dot below the start.
type epochsByOffset string

func (l epochsByOffset) EndOffset() model.Offset { return model.Offset(len(l)) }

func (l epochsByOffset) StartOffset() (start model.Offset) {
	for int(start) < len(l) && l[start] == '.' {
		start++
	}
	return start
}

func (l epochsByOffset) EpochAt(o model.Offset) (model.LeaderEpoch, bool) {
	return model.LeaderEpoch(l[o] - '0'), l[o] != '.'
}

func TestWhereALogBegins(t *testing.T) {
	const node = 1
	follows := &View{Leader: 2}
	alone := &View{Leader: node, Members: []Member{{Node: node, InSync: true}, {Node: 2}}}
	withOthers := &View{Leader: node, Members: []Member{{Node: node, InSync: true}, {Node: 2, InSync: true}}}
	remote := &model.RemoteLog{Manifest: "m", End: 6, LocalStart: 4, Epochs: []model.EpochStart{{Epoch: 1}, {Epoch: 3, Start: 2}}}
	f := func(v *View, log epochsByOffset, start, want model.Offset, wantOver bool) {
		t.Helper()
		if got := PlanStart(node, v, log, start, remote); got != (StartPlan{want, wantOver}) {
			t.Errorf("%s from %d: %+v", log, start, got)
		}
	}
	f(follows, "11333333", 0, 4, false)
	f(follows, "113", 0, 3, false)
	f(follows, ".....333", 0, 5, false)
	f(follows, "11111111", 1, 1, false)
	f(follows, "11444444", 0, 0, false)
	f(alone, "11333344", 0, 4, false)
	f(alone, "......44", 0, 6, false)
	f(alone, "11333", 0, 6, true)
	f(alone, "11333333", 9, 9, true)
	f(alone, "11111111", 0, 6, true)
	f(alone, "....4444", 0, 6, true)
	f(alone, "11111111", 7, 7, false) // what differs is deleted
	f(withOthers, "11111111", 0, 4, false)
	remote.Compacted, remote.LocalStart = true, 0
	f(alone, "111", 0, 0, false)
}

func TestARefillingReplicaLeadsLaterInTheSameEpoch(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	held := view(model.NoNode, 2, 3, "i", "i")
	held.Refilling = true
	s.apply(held)
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 2, End: 1, LastEpoch: 0}, s.now)
	s.wantEffects("")
	s.apply(view(self, 2, 3, "i", "i"))
	s.wantEffects("start epoch 2 · save normal 2 · 1 agreed at 1")
}
