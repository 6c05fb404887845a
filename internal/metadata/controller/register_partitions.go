package controller

import (
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// partitionChanges returns the changes of partitions that a registration causes.
func (c RegisterBroker) partitionChanges(image *meta.Image, old *meta.Broker) []meta.Record {
	emptied := old == nil || old.Directory != c.Directory
	var records []meta.Record
	for _, t := range liveAndSoftDeleted(image) {
		live := image.SoftDeleted.ByID(t.ID) == nil
		lost := emptied || c.Unclean && mayBeUnsynced(image, old, t)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if change, changes := c.partitionChange(p, lost, emptied); changes && (live || change.SetLost) {
				change.Topic, change.Index = t.ID, model.Partition(i)
				records = append(records, &change)
			}
		}
	}
	return records
}

// partitionChange returns the change that a registration causes in one partition, if any.
func (c RegisterBroker) partitionChange(p *meta.Partition, lost, emptied bool) (change meta.PartitionChangeRecord, changes bool) {
	after := p.Lost
	// An operator who relaxes fsync for the only replica accepts that a power loss takes the end of its log. If the
	// replica were marked lost, the rest could never be read again.
	onlyReplica := p.ReplicaCount() == 1 && !emptied
	if lost && !onlyReplica && slices.Contains(p.ISR, c.Node) && !slices.Contains(p.Lost, c.Node) {
		after = withLost(p, c.Node)
		change.SetLost, change.Lost = true, after
	}
	change.Leader, change.Elect = leaderAfter(p, after, c.Node, c.Fenced)
	return change, change.Elect || change.SetLost || len(change.ISR) > 0
}

// filter returns the nodes for which keep is true, in order.
func filter(nodes []model.NodeID, keep func(model.NodeID) bool) []model.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n model.NodeID) bool { return !keep(n) })
}

// mayBeUnsynced reports whether a broker may have acknowledged records of a topic that were not fsynced when its
// machine crashed. That is so if flush.messages or flush.ms allow it, or did at any time since UnsyncedSince. Any
// change of those settings in that time counts, in either direction, since the broker may have applied it late.
func mayBeUnsynced(image *meta.Image, old *meta.Broker, t *meta.Topic) bool {
	if old == nil {
		return false
	}
	since := uint64(old.UnsyncedSince)
	if t.FlushChanged > since {
		return true
	}
	own := image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: t.Name})
	if softDeleted := image.SoftDeleted.ByID(t.ID); softDeleted != nil {
		own = softDeleted.Settings
	}
	_, messages := own["flush.messages"]
	_, interval := own["flush.ms"]
	if image.FlushChanged > since && !(messages && interval) {
		return true
	}
	layers := settings.Layers{
		Topic:         own,
		Broker:        image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(old.ID))}),
		BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}),
	}
	return layers.FlushRelaxed(old.Relaxed || old.RelaxedBefore)
}
