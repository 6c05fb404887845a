package interop

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// propagationMax is how long a change may take to reach every node.
const propagationMax = 30 * time.Second

// eventually retries until try succeeds, and fails the check after propagationMax.
func (c *check) eventually(try func() error) { c.within(propagationMax, 20*time.Millisecond, try) }

// within retries until try succeeds, and fails the check with the last error after the timeout.
func (c *check) within(timeout, interval time.Duration, try func() error) {
	c.NoError(cluster.Await(c.Ctx, timeout, interval, func(context.Context) error { return try() }))
}

// settleMax bounds a wait for several JVMs on a busy machine.
const settleMax = 3 * time.Minute

// await retries until try succeeds, and fails the check after settleMax.
func (c *check) await(try func() error) { c.within(settleMax, 100*time.Millisecond, try) }

// errorUnless returns an error unless the condition holds.
func errorUnless(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}
