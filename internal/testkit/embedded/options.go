package embedded

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/node/config"
)

// nodesMax keeps the metadata quorum, in which all nodes vote, at a usual size.
const nodesMax = 9

// Options describe a cluster.
type Options struct {
	Nodes int
	// OnDisk keeps the data in a temporary directory instead of in memory.
	OnDisk bool
	// Settings are given to all nodes.
	Settings map[string]any
	Logger   *slog.Logger
	// Failed is called when a node has stopped by itself, or cannot open its port. That is also logged.
	Failed func(error)
}

func (o *Options) check() error {
	if o.Nodes < 1 || o.Nodes > nodesMax {
		return fmt.Errorf("a test's cluster has 1 to %d nodes, not %d", nodesMax, o.Nodes)
	}
	own := []string{
		"node.id", "broker.id", "listeners", "advertised.listeners", "log.dir", "log.dirs", "bootstrap", "peers", "raft.addr",
		"controller.quorum.voters", "kafka.port", "advertised.addr",
	}
	for name := range o.Settings {
		if slices.Contains(own, name) {
			return fmt.Errorf("%s cannot be set: a test's cluster chooses ids, listeners and directories itself", name)
		}
	}
	return nil
}

// checkMembership refuses settings that would make a node something else than a broker of this cluster. The node's own advice,
// to name the voters, cannot be followed here. Values without effect, such as process.roles=broker,controller, are accepted.
func checkMembership(c *config.Config) error {
	for _, name := range []string{"process.roles", "zookeeper.connect", "controller.quorum.bootstrap.servers"} {
		if name == "process.roles" && c.Cluster != nil && c.Cluster.ControllerOnly ||
			slices.ContainsFunc(c.Refusals, func(refusal string) bool { return strings.Contains(refusal, name) }) {
			return fmt.Errorf("%s cannot be set to this value: a test's cluster chooses its members and their roles itself; leave it out", name)
		}
	}
	return nil
}
