package config

import (
	"fmt"
	"slices"
)

// Joined returns the configuration that a single node has once brokers join it, or nil if its settings do not provide for that.
// They do if they name the node as the only voter, and give it a controller listener, as a file for Kafka does.
//
// refusal, if not nil, is why the node cannot have brokers; joined may then be nil. That does not stop a node that is alone, as most
// such nodes stay.
func (c *Config) Joined() (joined *Config, refusal error) {
	if !c.soleVoter {
		return nil, nil
	}
	joined, err := c.WithVoters("")
	if err != nil { // such as a voter at 0.0.0.0, which no broker can have been given
		return nil, err
	}
	exposed := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return slices.ContainsFunc(l.Binds, isExposed) })
	if port := joined.Cluster; port.admitsAnybody() && !port.Open && isExposed(port.Bind[0]) && !exposed {
		joined.Refusals = append(joined.Refusals, fmt.Sprintf("node %d serves only the clients of its own machine, and its cluster port "+
			"would be open to others: give all nodes the same %s, or accept that with %s=false", c.NodeID, secretSetting, tlsRequiredSetting))
	}
	return joined, joined.Refused()
}
