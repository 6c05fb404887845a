package virtual

import (
	"log/slog"
	"testing"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// NewSplitCluster returns a cluster whose node 1 is a dedicated controller and the only voter, and whose nodes 2 and 3 are only
// brokers. The settings go only to the brokers. No node is started.
func NewSplitCluster(t *testing.T, logger *slog.Logger, store objstore.Store, ofBrokers ...string) *Cluster {
	voter := inprocess.ClusterAddress(1)
	c := NewCluster(t, logger, store, "peers=", "bootstrap=false", "controller.quorum.voters=1@"+voter)
	c.Settings[0] = []string{"process.roles=controller", "controller.listener.names=CONTROLLER", "listeners=CONTROLLER://" + voter}
	for i := 1; i < clusterSize; i++ {
		c.Settings[i] = append([]string{"process.roles=broker"}, ofBrokers...)
	}
	return c
}
