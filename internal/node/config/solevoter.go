package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Joined returns the configuration that a single node has once brokers join it, or nil if its settings do not provide for that.
// They do if they name the node as the only voter, and give it a controller listener, as a file for Kafka does.
//
// refusal, if not nil, is why brokers must not join: most such nodes stay alone, and the cluster port must not become a way
// around their protection.
func (c *Config) Joined() (joined *Config, refusal error) {
	if !c.soleVoter {
		return nil, nil
	}
	joined, err := c.WithVoters("")
	if err != nil { // such as a voter at 0.0.0.0, which no broker can have been given
		return nil, nil //nolint:nilerr // the node runs alone, as it can
	}
	exposed := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return slices.ContainsFunc(l.Binds, isExposed) })
	encrypted := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.TLS != nil })
	open := joined.Cluster.TLS == nil || joined.Cluster.TLS.Optional
	switch {
	case len(joined.Refusals) > 0:
		return joined, errors.New(strings.Join(joined.Refusals, "; "))
	case open && (c.HasSecurity() || encrypted || isExposed(joined.Cluster.Bind[0]) && !exposed):
		return joined, fmt.Errorf("node %d protects its data from clients, and its cluster port would not: give all nodes %s, "+
			"or accept that with peers=%[1]d@%[3]s and bootstrap=true on node %[1]d (in the image, CHRONIK_PEERS and CHRONIK_BOOTSTRAP)",
			c.NodeID, strings.Join(tlsSettings[:], ", "), joined.Cluster.Advertised)
	}
	return joined, nil
}
