package broker

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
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

// markJournalLost durably records that a log directory's journal cannot be replayed. The segments may lack its records even if
// only the process was killed, since their newest bytes were in its memory.
func (b *Broker) markJournalLost(dir *datadir.Directory) error {
	if b.dir.Rebooted || !dir.Clean {
		if err := b.addJournalLoss(dir); err != nil {
			return err
		}
	}
	return b.dir.MarkIncomplete()
}

func (b *Broker) addJournalLoss(dir *datadir.Directory) error {
	reason := "The journal of " + dir.Absolute() + " was damaged or missing after an unclean shutdown"
	return b.dir.Losses.Add(reason, datadir.LossScope{LogDir: dir.Path})
}

// takeOverJournalAlarms turns the directories by which earlier releases record such a loss into possible losses.
func (b *Broker) takeOverJournalAlarms() error {
	for _, dir := range b.dirs.All() {
		entries, err := b.fs.ReadDir(dir.Path)
		for i := 0; i < len(entries) && err == nil; i++ {
			if name, ok := strings.CutSuffix(entries[i].Name, "-unreplayed-damaged"); ok {
				if err = b.addJournalLoss(dir); err == nil {
					err = b.fs.Rename(filepath.Join(dir.Path, entries[i].Name), filepath.Join(dir.Path, name+"-damaged"))
				}
			}
		}
		if err != nil {
			return fmt.Errorf("look for damaged journals in %s: %w", dir.Path, err)
		}
	}
	return nil
}

// reportIncomplete has the replicas marked as lost if the data directory says that they may be incomplete. The node is registered
// and still fenced. The mark is removed last, so a crash repeats this.
func (b *Broker) reportIncomplete(ctx context.Context) error {
	incomplete, err := b.dir.Incomplete()
	if err != nil || !incomplete {
		return err
	}
	if err := b.partitions.Losses.MarkAllLost(ctx); err != nil {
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
	if err := b.dir.Losses.Add("An earlier release has found the data directory damaged", datadir.LossScope{}); err != nil {
		return err
	}
	_, err := b.router.Submit(ctx, command)
	return err
}
