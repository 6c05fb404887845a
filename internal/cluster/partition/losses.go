package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// A replica that lacks records is replaced while the node goes on (ADR 39):
//
//  1. The loss is noted in the table. A replica that cannot be opened, or lacks its newest records, stays closed, and so out of elections.
//  2. The controller marks it lost, in a new leader epoch. That voids all that it has acknowledged.
//  3. Package lifecycle finds it lost. An unreadable log is set aside, but only once another replica leads.
//  4. It copies the leader's log, and the leader readmits it.
//
// No file changes before step 3, so after a crash the loss is found again, or the metadata has it already.

// loss is a replica that lacks records.
type loss struct {
	kind  lifecycle.Loss
	topic model.TopicID
	cause error
	// epoch is the last leader epoch in which the log took part; for OfLeader, the one that it refuses.
	epoch model.LeaderEpoch
	// due is set while the controller has to be told.
	due bool
}

// LossReporter takes step 2.
type LossReporter struct {
	*host
	dirs *LogDirs
}

// reportRetry is the pause before a report is repeated that the controller has not answered.
const reportRetry = 500 * time.Millisecond

// run reports losses until ctx ends.
func (r *LossReporter) run(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-r.table.lossDue:
		case <-retry:
		case <-ctx.Done():
			return
		}
		retry = nil
		if !r.reportDue(ctx) {
			retry = time.After(reportRetry)
		}
	}
}

// reportDue submits the losses that are due, and reports whether the controller has answered.
func (r *LossReporter) reportDue(ctx context.Context) bool {
	due := r.table.troubled()
	maps.DeleteFunc(due, func(_ model.TopicPartition, e entry) bool { return !e.loss.due })
	if len(due) == 0 || r.options.Metadata == nil {
		return true
	}
	answered := true
	for names := range slices.Chunk(slices.Collect(maps.Keys(due)), startsAtOnce) {
		var command controller.MarkReplicasLost
		for _, name := range names {
			l := due[name].loss
			r.table.setLossDue(name, false)
			command.Replicas = append(command.Replicas, controller.LostReplica{
				Topic: l.topic, Partition: name.Partition, IfReplaceable: l.kind == lifecycle.PartlyUnreadable,
				OfLeader: l.kind == lifecycle.OfLeader, LeaderEpoch: l.epoch,
			})
		}
		if r.markLost(ctx, command) != nil {
			answered = false
			for _, name := range names {
				r.table.setLossDue(name, true)
			}
		}
	}
	return answered
}

// MarkAllLost has the controller mark every replica of this node as lost that has others to catch up with. It is called after the
// first Apply, and before the node is unfenced. It returns when that is committed, or ctx has ended.
func (r *LossReporter) MarkAllLost(ctx context.Context) error {
	for {
		err := r.markLost(ctx, controller.MarkReplicasLost{All: true, Replicas: r.dirs.missingSoftDeleted()})
		if err == nil {
			return nil
		}
		if retry.Sleep(ctx, reportRetry) != nil {
			return fmt.Errorf("have this node's replicas marked as lost: %w", err)
		}
	}
}

func (r *LossReporter) markLost(ctx context.Context, command controller.MarkReplicasLost) error {
	self := r.image.Load().Brokers.ByID(r.node)
	if self == nil {
		return errors.New("this node is not registered")
	}
	command.Node, command.BrokerEpoch = r.node, self.Epoch
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	_, err := r.options.Metadata.Submit(ctx, command)
	return err
}
