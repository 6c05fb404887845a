package figures

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// recordsBeforeKill is how many records are acknowledged before the leader is killed.
const recordsBeforeKill = 100

// clusterFailover measures the gap between two acknowledgements when the partition's leader is killed, which may also be the
// active controller. The client retries on all nodes every millisecond.
func clusterFailover(ctx context.Context, o options) ([]series, error) {
	gap := series{what: "3 nodes: kill -9 of a leader, to the next record", unit: "ms", note: "acks=-1, one client, one record at a time"}
	batch := client.Batch(1, 100)
	for range o.runs {
		err := withCluster(o, func(c *cluster.Cluster, _ time.Time) error {
			route := routeTo(c)
			defer route.Close()
			for _, n := range c.Nodes { // so that all are in the ISR
				if _, err := readyAt(ctx, n); err != nil {
					return err
				}
			}
			for range recordsBeforeKill {
				if err := route.Produce(ctx, batch); err != nil {
					return err
				}
			}
			last := time.Now()
			if err := killLeader(c, route.Leader()); err != nil {
				return err
			}
			if err := route.Produce(ctx, batch); err != nil {
				return err
			}
			gap.add(milliseconds(time.Since(last)))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return []series{gap}, nil
}

// killLeader kills the node at an address.
func killLeader(c *cluster.Cluster, leader net.Addr) error {
	_, port, err := net.SplitHostPort(leader.String())
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if _, p, err := net.SplitHostPort(n.Addr); err == nil && p == port {
			return n.Kill()
		}
	}
	return fmt.Errorf("no node has port %s", port)
}
