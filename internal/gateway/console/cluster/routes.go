// Package cluster serves the console's pages about the whole cluster: its health, nodes, partitions, throughput,
// clients and changes. It also cordons and drains nodes, balances, moves partitions, and elects their leaders.
//
// It asks each node for its report (package nodeinfo), and keeps nothing between calls. Its goroutines end before a call
// returns.
package cluster

import "github.com/chronik/chronik/internal/gateway/console/endpoint"

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("overview", getOverview),
		endpoint.Stream("doctor", runDoctor),
		endpoint.Get("traffic", getTraffic),
		endpoint.Get("partitions", getPartitions),
		endpoint.Get("partitions/logs", getLogs),
		endpoint.Get("changes", getChanges),
		endpoint.Ask("clients", getClients),
		endpoint.Get("node/load", getLoad),
		endpoint.Get("moves/plan", getPlan),
		endpoint.Post("node/cordon", setCordon),
		endpoint.Post("moves/start", startMoves),
		endpoint.Post("moves/cancel", cancelMoves),
		endpoint.Post("moves/unthrottle", endThrottle),
		endpoint.Post("partition/move", reassign),
		endpoint.Post("partitions/elect", elect),
	}
}
