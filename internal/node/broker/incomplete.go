package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// Alarms returns the present faults of this node's storage.
func (b *Broker) Alarms() []nodeinfo.Alarm {
	return slices.Concat(b.partitions.Alarms(), b.repairs.Alarms(), b.fitnessAlarms())
}

// markIncomplete durably records that the replicas may lack their newest records, and logs why.
func (b *Broker) markIncomplete(why error) error {
	b.logger.Warn("The data directory is damaged; replicas that have a leader elsewhere count again when they have caught up", "error", why)
	return b.dir.MarkIncomplete()
}

// reportIncomplete has the replicas marked as lost if the data directory says that they may be incomplete. The node is registered
// and still fenced. The mark is removed last, so a crash repeats this.
func (b *Broker) reportIncomplete(ctx context.Context) error {
	incomplete, err := b.dir.Incomplete()
	if err != nil || !incomplete {
		return err
	}
	err = b.partitions.Losses.MarkAllLost(ctx)
	if errors.Is(err, partition.ErrControllerTooOld) {
		// Such a controller marks the replicas of a node that registers with a new directory id.
		if err := b.dir.RenewID(); err != nil {
			return err
		}
		return errors.Join(b.dir.ClearIncomplete(),
			fmt.Errorf("the replicas here may be incomplete, and %w; restart the node, which then catches up with the others", err))
	}
	if err != nil {
		return err
	}
	return b.dir.ClearIncomplete()
}

// leadLostPartitions elects a standalone node for the partitions that release 0.4 has marked as lost on it. No other copy exists to
// wait for.
func (b standalone) leadLostPartitions(ctx context.Context) error {
	image, self := b.quorum.Image(), b.config.NodeID
	var command controller.ElectLeaders
	for t := range image.Topics.All() {
		for i, p := range t.Partitions {
			if p.Leader == model.NoNode && slices.Equal(p.Replicas, []model.NodeID{self}) && len(p.Lost) > 0 {
				command.Elections = append(command.Elections, controller.Election{
					Topic: t.ID, Partition: model.Partition(i), LeaderEpoch: p.LeaderEpoch,
					Leader: self, BrokerEpoch: image.Brokers.ByID(self).Epoch, Unclean: true, Demanded: true,
				})
			}
		}
	}
	if len(command.Elections) == 0 {
		return nil
	}
	b.logger.Warn("Partitions that may lack their newest records are served again: there is no other replica", "partitions", len(command.Elections))
	_, err := b.router.Submit(ctx, command)
	return err
}
