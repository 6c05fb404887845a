package figures

import (
	"errors"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// pollInterval is the time between two reads of a node's log.
const pollInterval = time.Millisecond

// withCluster starts three nodes on empty directories and calls do. began is the time just before the first was started.
func withCluster(o options, do func(c *cluster.Cluster, began time.Time) error) (err error) {
	c, err := cluster.Chronik(o.server)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close(false)) }()
	began := time.Now()
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	return do(c, began)
}

// routeTo is a client of a cluster.
func routeTo(c *cluster.Cluster) client.Route {
	return client.Route{Addrs: c.Addrs(), Topic: topic, TryMax: startTimeout}
}
