package survey

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// AddCordons asks the nodes that are up whether they are cordoned. A node that does not say counts as not cordoned.
func (s *State) AddCordons(ctx context.Context, c *client.Cluster, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asking sync.WaitGroup
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if !n.Serves() {
			continue
		}
		asking.Go(func() {
			ask := kmsg.NewPtrDescribeLogDirsRequest()
			ask.Topics = []kmsg.DescribeLogDirsRequestTopic{} // nil would list every partition
			answer, err := ask.RequestWith(ctx, c.Broker(n.ID))
			n.Cordoned = err == nil && len(answer.Dirs) > 0 &&
				!slices.ContainsFunc(answer.Dirs, func(d kmsg.DescribeLogDirsResponseDir) bool { return !d.IsCordoned })
		})
	}
	asking.Wait()
}
