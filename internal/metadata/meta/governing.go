package meta

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// Whose settings govern the cluster (ADR 52)
//
// Each node declares the settings of its file in the metadata (Broker.Settings). The cluster's values are those of the typical broker:
// the one that agrees most with the others. They follow from the image alone, so it does not matter which node is the active controller.
//
//	node                   1, a controller   2     3     4     the cluster
//	log.retention.hours    24                720   720   168   720
//	balancer.enable        true              -     -     -     true
//
// A restart of one node after the other changes a value when most brokers have the new one. The values are those of one real broker,
// since a vote on each name would turn log.retention.hours, .minutes and .ms on three brokers into none of them.

// BrokerSettingsRecord replaces the settings that a node has declared.
type BrokerSettingsRecord struct {
	ID       model.NodeID
	Settings map[string]string
}

// Type implements Record.
func (*BrokerSettingsRecord) Type() RecordType { return BrokerSettingsType }

func (*BrokerSettingsRecord) since() Version { return Version7 }

func (r *BrokerSettingsRecord) encode(b []byte, _ uint64) []byte {
	b = binary.AppendVarint(b, int64(r.ID))
	b = binary.AppendUvarint(b, uint64(len(r.Settings)))
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		b = appendText(appendText(b, name), r.Settings[name])
	}
	return b
}

func (r *BrokerSettingsRecord) decode(d *decoder) {
	const settingSizeMin = 2 // two empty strings
	r.ID, r.Settings = model.NodeID(d.int32()), make(map[string]string)
	for range d.count(settingSizeMin) {
		name := d.text()
		r.Settings[name] = d.text()
	}
}

func (r *BrokerSettingsRecord) apply(e *editor) error {
	b := e.next.Brokers.ByID(r.ID)
	if b == nil || len(r.Settings) == 0 {
		return fmt.Errorf("broker %d is not registered, or declares nothing", r.ID)
	}
	changed := *b
	changed.Settings = r.Settings
	e.brokers()[r.ID] = &changed
	return nil
}

// governing is the values that govern a cluster, and the node whose dynamic settings lie above them.
type governing struct {
	node   model.NodeID
	values map[string]string
}

// Governed reports whether some node has declared its settings. None has before Version7.
func (i *Image) Governed() bool { return i != nil && i.governing != nil }

// findGoverning returns what governs an image, or nil.
func findGoverning(i *Image) *governing {
	var brokers, controllers []*Broker
	for b := range i.Brokers.All() {
		if b.Settings == nil {
			continue
		}
		if !b.ControllerOnly() {
			brokers = append(brokers, b)
		}
		if b.Settings[settings.Roles] != "broker" {
			controllers = append(controllers, b)
		}
	}
	ofCluster := func(name string) bool { return settings.OwnerOf(name) == settings.OwnedByCluster }
	broker := i.typical(brokers, func(name string) bool { return settings.OwnerOf(name) != settings.OwnedByNode })
	controller := i.typical(controllers, ofCluster)
	switch {
	case broker == nil && controller == nil:
		return nil
	case broker == nil:
		broker = controller
	case controller == nil:
		controller = broker
	}
	values := maps.Clone(controller.Settings)
	maps.DeleteFunc(values, func(name, _ string) bool { return !ofCluster(name) })
	maps.Copy(values, broker.Settings)
	return &governing{node: broker.ID, values: values}
}

// typical returns the node that differs least from the others in the settings that count, or nil if there is no node. What was set
// for one node at run time counts too. Of equals it takes the lowest id.
func (i *Image) typical(nodes []*Broker, counts func(name string) bool) (best *Broker) {
	type setting struct{ name, value string }
	own := make([]map[string]string, len(nodes))
	withName, withValue := make(map[string]int), make(map[setting]int)
	for n, b := range nodes {
		own[n] = maps.Clone(b.Settings)
		maps.Copy(own[n], i.Configs.Of(Resource{Type: BrokerResource, Name: strconv.Itoa(int(b.ID))}))
		maps.DeleteFunc(own[n], func(name, _ string) bool { return !counts(name) })
		for name, value := range own[n] {
			withName[name]++
			withValue[setting{name, value}]++
		}
	}
	most := 0
	for n, b := range nodes {
		agreements := 0 // beyond those of a node that sets nothing
		for name, value := range own[n] {
			agreements += withValue[setting{name, value}] - (len(nodes) - withName[name])
		}
		if best == nil || agreements > most || agreements == most && b.ID < best.ID {
			best, most = b, agreements
		}
	}
	return best
}

// ClusterSettings is how code that acts for the whole cluster reads settings. It gives no access to the node's own file, which applies
// only until the image is Governed. The zero value is that of a node 0 with an empty file.
type ClusterSettings struct{ own governing }

// NewClusterSettings returns the ClusterSettings of a node, given what the node declares (settings.Declare).
func NewClusterSettings(node model.NodeID, declared map[string]string) ClusterSettings {
	return ClusterSettings{own: governing{node: node, values: declared}}
}

func (s ClusterSettings) in(image *Image) *governing {
	if image.Governed() {
		return image.governing
	}
	return &s.own
}

// In returns the sources of the cluster's broker settings.
func (s ClusterSettings) In(image *Image) settings.Layers {
	g := s.in(image)
	return image.brokerLayers(g.node, g.values)
}

// OfTopic returns the sources of a topic's settings.
func (s ClusterSettings) OfTopic(image *Image, topic *Topic) settings.Layers {
	g := s.in(image)
	return image.TopicLayers(topic, g.node, g.values)
}

// OfGroup returns the sources of a group's settings.
func (s ClusterSettings) OfGroup(image *Image, group string) settings.Layers {
	g := s.in(image)
	return image.GroupLayers(group, g.node, g.values)
}

// Deviations returns the settings with some owner that a node has declared otherwise than the cluster has them, in order. It leaves out
// those that the node does not set, unless it needs them in its own file. Of those it leaves out the ones that the cluster does not set.
func (i *Image) Deviations(node model.NodeID, owner settings.Owner) (names []string) {
	b := i.Brokers.ByID(node)
	if b == nil || b.Settings == nil || !i.Governed() {
		return nil
	}
	set, other := b.Settings, i.governing.values
	if owner == settings.NeededByAll {
		set, other = other, set
	}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		value, ok := other[name]
		if d, known := settings.LookupBroker(name); !ok && known && !d.Null { // Kafka's sample files write out many defaults
			value, ok = d.Default, true
		}
		if settings.OwnerOf(name) == owner && (!ok || value != set[name]) {
			names = append(names, name)
		}
	}
	return names
}

// CheckNeeded returns an error if a node must not act for the cluster with its own values of settings of settings.NeededByAll. It may
// while some broker has the same value, so that a value can be changed node by node.
func (i *Image) CheckNeeded(node model.NodeID, names ...string) error {
	for _, name := range i.Deviations(node, settings.NeededByAll) {
		agrees := func(b *Broker) bool {
			return b.Settings != nil && b.Settings[name] == i.Brokers.ByID(node).Settings[name]
		}
		if slices.Contains(names, name) && !slices.ContainsFunc(i.Brokers.WithoutControllers().Sorted(), agrees) {
			return fmt.Errorf("the active controller, node %d, lacks the brokers' %s: set it there, and restart that node", node, name)
		}
	}
	return nil
}
