package controller

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

func TestWhenAControllerBlamesItselfForLostLeases(t *testing.T) {
	for name, v := range map[string]struct {
		proof, every  time.Duration
		disk          health.State
		holds, blames bool
	}{
		"a slow route":          {proof: session / 4, every: 4 * time.Second, blames: true},
		"a fast route":          {proof: session / 10, every: 4 * time.Second},
		"leases that last":      {proof: session / 4, every: 4 * time.Second, holds: true},
		"a stall now and then":  {proof: session / 2, every: 15 * time.Second},
		"slow disks everywhere": {proof: session / 4, every: 4 * time.Second, disk: health.Slow},
	} {
		st, blames := newFitnessScenario(t, "a 0 1 2"), false
		for range 5 {
			for _, first := range []bool{false, !v.holds, !v.holds} {
				for node := range model.NodeID(4) {
					h := Heartbeat{Node: node, BrokerEpoch: st.epoch(node), Applied: st.image.Index, First: first, Disk: &health.Report{State: v.disk}}
					st.s.Heartbeat(st.now.Add(-v.proof), st.now, h)
					blames = blames || st.s.HasToHandOver()
				}
			}
			st.run(v.every)
		}
		if blames != v.blames {
			t.Errorf("%s: it hands over: %t", name, blames)
		}
	}
}
