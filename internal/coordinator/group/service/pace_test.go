package service

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The group has never committed, and never been empty: a killed consumer is restarted before its session ends.
func TestMembersThatDieOneAfterAnotherAreACrashLoop(t *testing.T) {
	now := time.Unix(3600, 0)
	log := relay.Bounds{End: 100, Since: 1, Recent: model.RecentOffset{Moved: model.TimestampOf(now), Before: [3]model.Offset{99, 90, 80}}}
	for apart, want := range map[time.Duration]insight.Verdict{time.Minute: insight.Stuck, time.Second: ""} {
		g := group.Progress{
			Members: 1, NeverCommitted: true, Subscribed: []*meta.Topic{{}},
			Timeouts: []time.Time{now.Add(-3 * apart), now.Add(-2 * apart), now.Add(-apart)},
		}
		p := insight.PartitionLag{Offset: model.NoOffset, Records: new(int64(100))}
		p.Pace = paceOf(now, &g, sharestate.Result{}, log, p)
		if got := (insight.Lag{p}).Diagnose(); got.Verdict != want {
			t.Errorf("%s apart: %+v", apart, got)
		}
	}
}
