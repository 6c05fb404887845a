package gather

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/doctor"
)

// Watch reads the host page a second time, after doctor.WatchTime, from the nodes that need it. It returns at once if none does.
func Watch(ctx context.Context, f *doctor.Facts, admin Admin) {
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
				n.LaterErr = admin.readHost(ctx, n, n.Host.ClusterID, &n.Later)
			}
		})
	}
	all.Wait()
}
