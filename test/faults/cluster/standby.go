//go:build linux

package cluster

import (
	"context"
	"fmt"
	"path/filepath"

	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Standby is a second cluster of one chronik node, at the other end of mirrors. It has a network namespace and an ordinary
// directory. No fault is aimed at it, but an unplugged node cannot reach it.
type Standby struct {
	ID      int
	Address string // for clients
	node    *launcher.Node
}

// StartStandby starts the standby, and waits until it accepts clients. Close ends it.
func (c *Cluster) StartStandby(ctx context.Context, server, work string) (*Standby, error) {
	id := len(c.Nodes) + 1
	node := launcher.ChronikNode(server, launcher.Spec{
		ID: id, Place: c.place(id), Port: clientPort,
		DataDir: filepath.Join(work, "standby"), LogPath: filepath.Join(work, "standby.log"),
	})
	if err := node.Start(); err != nil {
		return nil, err
	}
	c.standby = &Standby{ID: id, Address: node.Addr, node: node}
	return c.standby, node.AwaitListening(ctx)
}

// stop ends a standby, if there is one, and reports if it has exited by itself.
func (s *Standby) stop() error {
	if s == nil {
		return nil
	}
	if err := s.node.Kill(); err != nil {
		return fmt.Errorf("the standby: %w", err)
	}
	return nil
}
