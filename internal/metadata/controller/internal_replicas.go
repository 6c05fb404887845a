package controller

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// An internal topic is created when the first client needs it. If only one broker has joined by then, no setting tells how many are to
// come. So the topic gets one replica, and the Supervisor adds the others once three brokers are there. A second replica alone would make
// all groups depend on both of two brokers, so it is added only if a setting asks for that.

// internalFactors lists the topics that the cluster creates for itself, each with the setting of its replication factor.
var internalFactors = [...]struct{ topic, setting string }{
	{"__consumer_offsets", settings.OffsetsFactor}, {AuditTopic, settings.OffsetsFactor},
	{"__transaction_state", settings.TransactionsFactor}, {meta.SchemasTopic, settings.TransactionsFactor},
	{"__share_group_state", settings.ShareStateFactor},
}

// FactorSetting returns the setting that gives the replication factor of one of the cluster's own topics.
func FactorSetting(topic string) string {
	for _, f := range internalFactors {
		if f.topic == topic {
			return f.setting
		}
	}
	panic("controller: BUG: " + topic + " is not an internal topic")
}

// growInternalTopics adds replicas to the cluster's own topics, where they have too few and a broker can take one. It needs the
// brokers' settings, which may ask for a single replica.
func (s *Supervisor) growInternalTopics() {
	if !s.image.Governed() || s.image.Bucket.Restoring() {
		return
	}
	var grown []Reassign
	brokers, cluster := s.image.Brokers.WithoutControllers().Len(), s.local.Settings.In(s.image)
	if brokers < settings.UsualReplicas {
		brokers = 1
	}
	for _, f := range internalFactors {
		if t := s.image.Topics.ByName(f.topic); t != nil && (t.Internal || t.Name == AuditTopic) {
			grown = append(grown, addReplicas(s.image, t, int(cluster.ReplicationFactorBy(f.setting, brokers)))...)
		}
	}
	if len(grown) > 0 {
		s.commands = append(s.commands, AlterReassignments{Partitions: grown})
	}
}

// addReplicas returns the reassignments that bring a topic's partitions closer to factor replicas. A new replica goes to a rack with
// the fewest of its partition, and there to the broker that has got the fewest.
func addReplicas(image *meta.Image, t *meta.Topic, factor int) (grown []Reassign) {
	if !slices.ContainsFunc(t.Partitions, func(p meta.Partition) bool { return len(p.Replicas) < factor }) {
		return nil
	}
	candidates := slices.DeleteFunc(image.Brokers.WithoutControllers().Sorted(), func(b *meta.Broker) bool {
		return b.Fenced || b.Leaving || image.Cordoned(b.ID)
	})
	got := make(map[model.NodeID]int)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if p.Reassigning() || p.Leader == model.NoNode {
			continue
		}
		target := slices.Clone(p.Replicas)
		inRack := func(rack string) int {
			return len(filter(target, func(n model.NodeID) bool { b := image.Brokers.ByID(n); return b != nil && b.Rack == rack }))
		}
		free := slices.DeleteFunc(slices.Clone(candidates), func(b *meta.Broker) bool { return slices.Contains(target, b.ID) })
		for len(target) < factor && len(free) > 0 {
			best := slices.MinFunc(free, func(a, b *meta.Broker) int { return cmp.Or(inRack(a.Rack)-inRack(b.Rack), got[a.ID]-got[b.ID]) })
			target, free = append(target, best.ID), slices.DeleteFunc(free, func(b *meta.Broker) bool { return b == best })
			got[best.ID]++
		}
		if len(target) > len(p.Replicas) {
			grown = append(grown, Reassign{Topic: t.Name, Partition: model.Partition(i), Replicas: target, Only: p.Replicas})
		}
	}
	return grown
}
