package partition

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// settleInterval is how often Settle looks at the partitions that it still waits for. That happens only while a node stops.
const settleInterval = 5 * time.Millisecond

// CatchUp passes the controller's request for a catch-up to a leader; see replica.Replica.CatchUp.
func CatchUp(p *Partition, epoch model.LeaderEpoch, successor model.NodeID) {
	withReplica(p, func(r *replica.Replica, now time.Time) { r.CatchUp(epoch, successor, now) })
}

// PrepareStop tells partitions that the node is about to stop; see replica.Replica.Stop.
func PrepareStop(partitions iter.Seq[*Partition], deadline time.Time) {
	for p := range partitions {
		withReplica(p, func(r *replica.Replica, now time.Time) { r.Stop(deadline, now) })
	}
}

// FollowerStops tells partitions that another node is about to stop; see replica.Replica.FollowerStops.
func FollowerStops(partitions iter.Seq[*Partition], node model.NodeID) {
	for p := range partitions {
		withReplica(p, func(r *replica.Replica, _ time.Time) { r.FollowerStops(node) })
	}
}

// Settle waits until the records that this node has acknowledged as a leader are safe from the stops that are under way; see
// replica.Replica.Settled. If ctx ends first, it returns the partitions where they are not.
func Settle(ctx context.Context, partitions iter.Seq[*Partition]) (unsettled []*Partition) {
	for unsettled = slices.Collect(partitions); ; {
		unsettled = slices.DeleteFunc(unsettled, func(p *Partition) bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.mu.failed != nil || p.mu.replica.Settled()
		})
		if len(unsettled) == 0 || retry.Sleep(ctx, settleInterval) != nil {
			return unsettled
		}
	}
}
