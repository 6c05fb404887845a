package figures

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// clusterStarts measures the time from starting the first of three nodes until a record is acknowledged with acks=-1,
// through any node, and until all three are ready.
func clusterStarts(ctx context.Context, o options) ([]series, error) {
	acknowledged := series{what: "3 nodes: exec to the first acknowledged record", unit: "ms",
		note: "acks=-1, its topic made on the way, on three replicas"}
	ready := series{what: "3 nodes: exec to all of them ready", unit: "ms"}
	batch := client.Batch(1, 100)
	for range o.runs {
		err := withCluster(o, func(c *cluster.Cluster, began time.Time) error {
			route := routeTo(c)
			defer route.Close()
			if err := route.Produce(ctx, batch); err != nil {
				return err
			}
			acknowledged.add(milliseconds(time.Since(began)))
			last := began
			for _, n := range c.Nodes {
				at, err := readyAt(ctx, n)
				if err != nil {
					return err
				}
				if at.After(last) {
					last = at
				}
			}
			ready.add(milliseconds(last.Sub(began)))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return []series{acknowledged, ready}, nil
}

// readyAt waits for a node to log that it is ready, and returns the time of that line.
func readyAt(ctx context.Context, n *cluster.Node) (time.Time, error) {
	for began := time.Now(); time.Since(began) < startTimeout; {
		text, err := os.ReadFile(n.LogPath)
		if err != nil {
			return time.Time{}, err
		}
		for line := range bytes.Lines(text) {
			var entry struct {
				Time time.Time
				Msg  string
			}
			// The last line may be incomplete, and some lines are not JSON.
			if json.Unmarshal(line, &entry) == nil && entry.Msg == "chronik is ready" {
				return entry.Time, nil
			}
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return time.Time{}, err
		}
	}
	return time.Time{}, fmt.Errorf("node %d is not ready after %s", n.ID, startTimeout)
}
