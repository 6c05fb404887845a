//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// Standby is a second cluster of one chronik node, at the other end of mirrors. It has a network namespace and an ordinary
// directory. No fault is aimed at it, but an unplugged node cannot reach it.
type Standby struct {
	ID      int
	Address string // for clients
	process *nodes.Process
}

// StartStandby starts the standby, and waits until it accepts clients. Close ends it.
func (c *Cluster) StartStandby(ctx context.Context, server, work string) (*Standby, error) {
	id := len(c.Nodes) + 1
	addr := c.net.Addr(id)
	process, err := nodes.Program{
		Name: "the standby", Log: filepath.Join(work, "standby.log"),
		Args: append(c.net.Inside(id), server, "--node-id", fmt.Sprint(id), "--advertised-addr", addr,
			"--kafka-port", fmt.Sprint(clientPort), "--data-dir", filepath.Join(work, "standby")),
	}.Start()
	if err != nil {
		return nil, err
	}
	c.standby = &Standby{ID: id, Address: fmt.Sprintf("%s:%d", addr, clientPort), process: process}
	return c.standby, process.AwaitListening(ctx, c.standby.Address)
}

// stop ends a standby, if there is one, and reports if it has exited by itself.
func (s *Standby) stop() error {
	if s == nil {
		return nil
	}
	if !s.process.Running() {
		return errors.New("the standby has exited: " + s.process.Last(10))
	}
	return s.process.Kill()
}
