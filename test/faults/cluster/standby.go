//go:build linux

package cluster

import (
	"context"
	"fmt"
	"path/filepath"

	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Standby is a second cluster of one chronik node: at the other end of mirrors, or restored from the store. It has a network namespace
// and an ordinary directory. No fault is aimed at it, but an unplugged node cannot reach it.
type Standby struct {
	ID      int
	Address string // for clients
	node    *launcher.Node
}

// StartStandby starts the other end of the mirrors, and waits until it accepts clients. Close ends it.
func (c *Cluster) StartStandby(ctx context.Context, server string, settings []string) (*Standby, error) {
	return c.startAlone(ctx, server, len(c.Nodes)+1, "standby", settings)
}

// StartSuccessor is StartStandby for an empty node into which the cluster is to be restored. It takes the place of StartController's node.
func (c *Cluster) StartSuccessor(ctx context.Context, server string, settings []string) (*Standby, error) {
	return c.startAlone(ctx, server, c.ControllerID(), "successor", settings)
}

func (c *Cluster) startAlone(ctx context.Context, server string, id int, name string, settings []string) (*Standby, error) {
	node := launcher.ChronikNode(server, launcher.Spec{
		ID: id, Place: c.place(id), Port: clientPort, Settings: settings,
		DataDir: filepath.Join(c.options.Work, name), LogPath: filepath.Join(c.options.Work, name+".log"),
	})
	if err := node.Start(); err != nil {
		return nil, err
	}
	s := &Standby{ID: id, Address: node.Addr, node: node}
	c.standbys = append(c.standbys, s)
	return s, node.AwaitListening(ctx)
}

// stop ends a standby, and reports if it has exited by itself.
func (s *Standby) stop() error {
	if err := s.node.Kill(); err != nil {
		return fmt.Errorf("node %d, which is a cluster of its own: %w", s.ID, err)
	}
	return nil
}
