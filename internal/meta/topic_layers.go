package meta

import (
	"strconv"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/settings"
)

// TopicLayers is where a topic's settings come from on a node: its own come first, then those of
// the node, those of all nodes, and those of the node's start.
func (i *Image) TopicLayers(topic *Topic, node model.NodeID, static map[string]string) settings.Layers {
	layers := settings.Layers{
		Topic:         i.Configs.Of(Resource{Type: TopicResource, Name: topic.Name}),
		Broker:        i.Configs.Of(Resource{Type: BrokerResource, Name: strconv.Itoa(int(node))}),
		BrokerDefault: i.Configs.Of(Resource{Type: BrokerResource}),
		Static:        static,
	}
	if len(topic.Partitions) > 0 {
		layers.ReplicationFactor = len(topic.Partitions[0].Target())
	}
	return layers
}
