package meta

import (
	"strconv"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/settings"
)

// GroupLayers is where the settings of a group come from on a node that was started with static.
func (i *Image) GroupLayers(group string, node model.NodeID, static map[string]string) settings.Layers {
	return settings.Layers{
		Group:         i.Configs.Of(Resource{Type: GroupResource, Name: group}),
		Broker:        i.Configs.Of(Resource{Type: BrokerResource, Name: strconv.Itoa(int(node))}),
		BrokerDefault: i.Configs.Of(Resource{Type: BrokerResource}),
		Static:        static,
	}
}
