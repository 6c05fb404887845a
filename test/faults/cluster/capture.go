//go:build linux

package cluster

import (
	"github.com/chronik/chronik/internal/testkit/observer"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
	"github.com/chronik/chronik/test/faults/capture"
)

// Observe shows an observer the connections that clients open from now on, to the nodes and to the standby.
func (c *Cluster) Observe(o *observer.Observer) (*capture.Capture, error) {
	return capture.Start(c.net.Addr(nets.Clients), clientPort, func() capture.Reader { return o.NewConnection() })
}
