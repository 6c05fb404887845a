//go:build !linux

package harness

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

var errNoNetworks = errors.New("only Linux can give a node a network of its own")

// WithNetwork fails: network namespaces exist only on Linux.
func (*Env) WithNetwork(context.Context, time.Duration, func(*Cluster) error) error {
	return errNoNetworks
}

// WithDedicated fails likewise.
func (*Env) WithDedicated(context.Context, func(cluster.Spec) (*cluster.Node, error), func(*Cluster) error) error {
	return errNoNetworks
}
