package config

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
)

const absentSetting = "adopt.absent.brokers"

// absentBrokers returns the brokers that an adoption does not wait for.
func absentBrokers(g given) ([]model.NodeID, error) {
	v, _ := g.get(absentSetting)
	var nodes []model.NodeID
	for _, item := range settings.SplitList(v.Text) {
		node, err := strconv.ParseUint(item, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %q is not the id of a broker", v.Origin, absentSetting, item)
		}
		nodes = append(nodes, model.NodeID(node))
	}
	return nodes, nil
}

// withVoters builds Config.WithVoters: a function that evaluates a single node's settings again, as those of a cluster
// member. An adopted node calls that function if Kafka's metadata shows a cluster, and passes the voters of Kafka's
// dynamic quorum. A configured controller.quorum.voters takes precedence over those voters.
//
// withVoters returns nil if the settings name neither voters nor bootstrap servers.
func withVoters(g given, from sources, flags *Flags, s Surroundings) func(string) (*Config, error) {
	if !g.hasAny(votersSetting, bootstrapServers) {
		return nil
	}
	return func(voters string) (*Config, error) {
		v, static := g.get(votersSetting)
		if !static {
			v = value{Text: voters, Origin: "the voters in Kafka's metadata", Rank: fromFile}
		}
		nodes, err := parseNodeAddresses(votersSetting, v.Text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", v.Origin, err)
		}
		added := layer{votersSetting: v}
		if len(nodes) == 1 && nodes[0].node == nodeID(g) {
			// A sole voter would run as a single node. These settings make it open its cluster port for the other
			// brokers.
			added = layer{"peers": v, "bootstrap": {Text: "true", Origin: v.Origin, Rank: v.Rank}}
		}
		more := from
		more.layers = append(slices.Clip(from.layers), added)
		return decide(more, flags, s)
	}
}
