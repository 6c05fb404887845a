//go:build linux

package cluster

import (
	"errors"
	"os"
	"path/filepath"

	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// ControllerID returns the id of the dedicated controller that StartController starts.
func (c *Cluster) ControllerID() int { return len(c.Nodes) + 2 }

// StartController starts a new dedicated controller, which joins without a vote. It has a network namespace and an
// ordinary directory. No other may be running.
func (c *Cluster) StartController() error {
	id := c.ControllerID()
	s := launcher.Spec{
		ID: id, Place: c.place(id), Port: clientPort, ClusterPort: peerPort, Peers: c.peers,
		Role: launcher.ControllerOnly, Settings: c.options.Settings,
		DataDir: filepath.Join(c.options.Work, "controller"), LogPath: filepath.Join(c.options.Work, "controller.log"),
	}
	node, err := c.options.Target.Prepare(s, c.options.Work)
	if err = errors.Join(err, os.RemoveAll(s.DataDir)); err != nil {
		return err
	}
	c.controller = node
	return node.Start()
}

// HasController reports whether a dedicated controller was started, and not forgotten since.
func (c *Cluster) HasController() bool { return c.controller != nil }

// KillController ends the dedicated controller, if there is one.
func (c *Cluster) KillController() {
	if c.controller != nil {
		_ = c.controller.Kill() // it may be dead already
	}
}

// ForgetController notes that the killed controller has left the cluster.
func (c *Cluster) ForgetController() { c.controller = nil }
