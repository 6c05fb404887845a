//go:build !linux

package harness

import (
	"context"
	"errors"
	"time"
)

// WithNetwork fails: network namespaces exist only on Linux.
func (*Env) WithNetwork(context.Context, time.Duration, func(*Cluster) error) error {
	return errors.New("only Linux can give a node a network of its own")
}
