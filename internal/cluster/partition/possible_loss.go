package partition

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
)

// An only replica that may lack its newest records has no leader to catch up with. It serves what it has, and says so (ADR 39):
//
//  1. Whoever finds the evidence adds a possible loss to Options.PossibleLosses, before the node leads.
//  2. Apply lists the only replicas that it is about, with their leader epochs.
//  3. Each of them skips offsets before it next leads. One whose normal epoch has reached the listed epoch has done so.
//  4. An alarm lasts until the operator removes the file.

// listPossibleLosses takes step 2.
func listPossibleLosses(h *host, image *meta.Image) {
	if h.options.PossibleLosses == nil {
		return
	}
	err := h.options.PossibleLosses.List(func(scope datadir.LossScope) (found []datadir.OnlyReplica) {
		for _, t := range image.Topics.Sorted() {
			found = appendOnlyReplicas(found, t, h.node, func(name model.TopicPartition) bool {
				var dirs []string
				for _, d := range h.table.entry(name).at {
					dirs = append(dirs, d.Path)
				}
				return h.options.PossibleLosses.Covers(scope, name, dirs)
			})
		}
		for _, t := range image.SoftDeleted.Sorted() { // their logs have left the journal
			found = appendOnlyReplicas(found, &t.Topic, h.node, func(model.TopicPartition) bool { return scope == datadir.LossScope{} })
		}
		if len(found) > 0 {
			h.logger.Error("Partitions without another replica may have lost records",
				"partitions", len(found), "file", h.options.PossibleLosses.Path())
		}
		return found
	})
	if err != nil {
		h.logger.Warn("The partitions of a possible loss were not saved; the next start lists them again", "error", err)
	}
}

func appendOnlyReplicas(all []datadir.OnlyReplica, t *meta.Topic, node model.NodeID, in func(model.TopicPartition) bool) []datadir.OnlyReplica {
	for i := range t.Partitions {
		p, name := &t.Partitions[i], model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}
		if p.ReplicaCount() == 1 && slices.Contains(p.ISR, node) && in(name) {
			all = append(all, onlyReplica(name, t.ID, p))
		}
	}
	return all
}

func onlyReplica(name model.TopicPartition, topic model.TopicID, p *meta.Partition) datadir.OnlyReplica {
	return datadir.OnlyReplica{Topic: name.Topic, TopicID: datadir.TopicID(topic), Partition: name.Partition, Epoch: p.LeaderEpoch}
}

// noteShortOnlyReplica takes step 1 for an only replica whose log ends below what this node knew to be committed, as in an old copy of
// one log directory. An operator who relaxes fsync has accepted that for a crash.
func noteShortOnlyReplica(losses *datadir.PossibleLosses, to *placement, cleanShutdown bool) error {
	if losses == nil || !cleanShutdown && settings.FlushRelaxed(to.values.FlushMessages, to.values.FlushInterval) {
		return nil
	}
	return losses.AddReplica("Logs end before records that this node had committed", onlyReplica(to.name, to.topic, to.next))
}

// hasUnskippedLoss reports whether a log may have lost its end, and has not led since.
func hasUnskippedLoss(p *Partition) bool {
	if p.set.options.PossibleLosses == nil {
		return false
	}
	since, listed := p.set.options.PossibleLosses.EpochOf(p.topic, p.name.Partition)
	return listed && p.set.normalEpochs.of(p.id()) < since
}

// skipLostOffsets takes step 3. No client relies on the offsets of an internal topic, and one that clients may not write to
// gets the lost records again from its source.
func skipLostOffsets(p *Partition, to *transition) error {
	if to.next.Leader != p.set.node || p.State().Leading || !hasUnskippedLoss(p) {
		return nil
	}
	image := p.set.image.Load()
	_, refused := p.rulesFor(&to.Features).admit(image, writeRecords)
	writable := refused == nil
	if t := image.Topics.ByID(p.topic); t == nil || t.Internal || !writable {
		return nil
	}
	p.set.logger.Warn("A partition may have lost records, and skips their offsets", "partition", p.name, "from", p.log().EndOffset())
	return p.log().SkipOffsets(to.next.LeaderEpoch)
}

// possibleLossAlarms takes step 4. A loss ends too when all its topics are purged.
func possibleLossAlarms(losses *datadir.PossibleLosses, image *meta.Image) (alarms []nodeinfo.Alarm) {
	if losses == nil {
		return nil
	}
	for _, loss := range losses.Unaccepted() {
		topics := make(map[string]bool)
		for _, r := range loss.Replicas {
			if id := model.TopicID(r.TopicID); image.Topics.ByID(id) != nil || image.SoftDeleted.ByID(id) != nil {
				topics[r.Topic] = true
			}
		}
		if len(topics) == 0 {
			continue
		}
		alarms = append(alarms, nodeinfo.Alarm{
			Kind: nodeinfo.DamagedReplica, Path: losses.Path(),
			Reason: fmt.Sprintf("%s (found at %s). Partitions of %s have no other replica, and may lack acknowledged records. "+
				"New records skip %d offsets.", loss.Reason, loss.Found.UTC().Format(time.RFC3339), nameSome(topics), storage.SkippedOffsets),
			Remedy: "The file lists the partitions. Produce again what is missing, and then accept the loss on that node with: " +
				printable.Command("rm %s", losses.Path()),
		})
	}
	return alarms
}

// nameSome names the first few of a set of topics, the internal ones last.
func nameSome(topics map[string]bool) string {
	const namedMax = 10
	names := slices.Sorted(maps.Keys(topics))
	isInternal := func(name string) bool { return strings.HasPrefix(name, "__") }
	internal := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isInternal(name) })
	names = append(slices.DeleteFunc(names, isInternal), internal...)
	if len(names) > namedMax {
		return fmt.Sprintf("%s and %d more topics", strings.Join(names[:namedMax], ", "), len(names)-namedMax)
	}
	return strings.Join(names, ", ")
}
