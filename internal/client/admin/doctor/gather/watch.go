package gather

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/platform/retry"
)

// watch reads the host page a second time, after doctor.WatchTime, from the nodes that need it. It returns at once if none does.
func watch(ctx context.Context, f *doctor.Facts, hosts Hosts) {
	var all sync.WaitGroup
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if !n.NeedsWatching() {
			continue
		}
		all.Go(func() {
			if retry.Sleep(ctx, time.Until(n.Answered.Add(doctor.WatchTime))) != nil {
				n.LaterErr = context.Cause(ctx)
			} else {
				n.LaterErr = hosts.read(ctx, n, n.Host.ClusterID, &n.Later)
			}
		})
	}
	all.Wait()
}
