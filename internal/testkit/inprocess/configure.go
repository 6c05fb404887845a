package inprocess

import (
	"fmt"
	"maps"
	"strings"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/node/config"
)

// Configure returns the configuration of a node in the cluster of ids. The settings replace defaults that make a node
// cheap to start, and nil removes one. Neither files nor the environment count.
func Configure(id int, ids []int, settings map[string]any) (*config.Config, error) {
	var peers []string
	for _, other := range ids {
		if other != id {
			peers = append(peers, fmt.Sprintf("%d@%s", other, addressOf(other, clusterPort)))
		}
	}
	values := map[string]any{
		"node.id": id, "listeners": "PLAINTEXT://" + ClientAddress(id), "admin.addr": "none", "console.enable": false,
		"log.dir.reserve.bytes": 0, "offsets.topic.num.partitions": 1, "group.streams.initial.rebalance.delay.ms": 0,
	}
	if len(peers) > 0 {
		maps.Copy(values, map[string]any{"bootstrap": true, "peers": strings.Join(peers, ","), "raft.addr": addressOf(id, clusterPort),
			"cluster.ssl.required": false}) // the cluster port exists only in memory
	}
	maps.Copy(values, settings)
	maps.DeleteFunc(values, func(_ string, value any) bool { return value == nil })
	var args []string
	for name, value := range values {
		args = append(args, "--override", fmt.Sprint(name, "=", value))
	}
	set := pflag.NewFlagSet("chronik-server", pflag.ContinueOnError)
	flags := config.NewFlags(set)
	if err := set.Parse(args); err != nil {
		return nil, err
	}
	return config.Load(flags, config.Surroundings{})
}
