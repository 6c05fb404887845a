package virtual

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// ControllerID is the id of a cluster's dedicated controller.
const ControllerID = clusterSize + 1

// NewDedicatedCluster returns a cluster of three brokers, with a dedicated controller as the only voter. No node is started.
func NewDedicatedCluster(t *testing.T, logger *slog.Logger, settings ...string) *Cluster {
	voters := []string{"controller.quorum.voters=4@" + inprocess.ClusterAddress(ControllerID), "cluster.ssl.required=false"}
	c := NewCluster(t, logger, nil, slices.Concat(voters, settings)...)
	c.peers = nil
	for i := range c.Settings {
		c.Settings[i] = []string{"process.roles=broker", "raft.addr=" + inprocess.ClusterAddress(i+1)}
	}
	return c
}

// StartDedicatedCluster is NewDedicatedCluster, and starts all nodes.
func StartDedicatedCluster(t *testing.T, logger *slog.Logger, settings ...string) *Cluster {
	t.Helper()
	c := NewDedicatedCluster(t, logger, settings...)
	c.StartController()
	c.Start(1, 2, 3)
	return c
}

// StartController starts the dedicated controller on the disk that it has had.
func (c *Cluster) StartController() {
	c.t.Helper()
	o := broker.Options{Logger: c.logger.With("on", ControllerID)}
	if c.Controller != nil {
		o.FS = c.Controller.Disk
	}
	role := []string{"process.roles=controller", "controller.listener.names=CONTROLLER", "listeners=CONTROLLER://" + inprocess.ClusterAddress(ControllerID)}
	c.Controller = launch(c.t, c.network, ControllerID, nil, o, slices.Concat(c.settings, role))
	c.Controller.awaitReady()
}
