// Package cluster answers the console's pages on the cluster as a whole: its health, nodes,
// partitions, traffic and changes.
//
// It asks each node for its report (package nodeinfo), and keeps nothing between calls. Its
// goroutines end before a call returns.
package cluster

import "github.com/chronik/chronik/internal/console/endpoint"

// Routes lists what the package serves.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("overview", getOverview),
		endpoint.Get("traffic", getTraffic),
		endpoint.Get("partitions", getPartitions),
		endpoint.Get("partitions/logs", getLogs),
		endpoint.Get("changes", getChanges),
	}
}
