package harness

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// PropagationTimeout is how long a change may take to reach every node.
const PropagationTimeout = 30 * time.Second

// Eventually retries until try succeeds, and fails the check after PropagationTimeout.
func (c *Check) Eventually(try func() error) { c.Within(PropagationTimeout, 20*time.Millisecond, try) }

// Within retries until try succeeds, and fails the check with the last error after the timeout.
func (c *Check) Within(timeout, interval time.Duration, try func() error) {
	c.NoError(cluster.Await(c.Ctx, timeout, interval, func(context.Context) error { return try() }))
}

// SettleTimeout bounds a wait for several JVMs on a busy machine.
const SettleTimeout = 3 * time.Minute

// Await retries until try succeeds, and fails the check after SettleTimeout.
func (c *Check) Await(try func() error) { c.Within(SettleTimeout, 100*time.Millisecond, try) }

// ErrorUnless returns an error unless the condition holds.
func ErrorUnless(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}
