package gather

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/host"
)

func TestOnlyNodesWithRecentDelaysAreWatched(t *testing.T) {
	f := func(delayedAgo, want time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			now := time.Now()
			page := host.Page{Time: now, Commits: &host.Commits{LastDelayed: now.Add(-delayedAgo)}}
			node := doctor.Node{Node: new(survey.Node), Host: page, Answered: now}
			facts := &doctor.Facts{Nodes: []doctor.Node{node, node}}
			watch(t.Context(), facts, func(_ context.Context, _ *doctor.Node, into *host.Page) error {
				*into = host.Page{Time: time.Now()}
				return nil
			})
			if n := facts.Nodes[1]; time.Since(now) != want || n.Later.Time.IsZero() != (want == 0) || n.LaterErr != nil {
				t.Errorf("after %s: %+v, %v", time.Since(now), n.Later, n.LaterErr)
			}
		})
	}
	f(time.Second, doctor.WatchTime)
	f(time.Minute, 0)
}
