//go:build !linux

package failover

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// network is a placeholder: network namespaces exist only on Linux.
type network struct{ heal func() error }

func newNetwork(context.Context, string) (*network, error) {
	return nil, errors.New("only Linux can give a node a network of its own")
}

func (*network) place(int) cluster.Place { return cluster.Place{} }

func (*network) cutOff(int) error { return nil }

func (*network) Close() error { return nil }
