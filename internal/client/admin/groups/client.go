// Package groups describes classic, consumer, share and Streams groups, and resets their offsets, for the command
// line and the console.
//
// It uses only the Kafka protocol, with chronik's extensions from package insight. Its goroutines end with the call that
// started them.
package groups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Client asks a cluster about its groups.
type Client struct {
	Cluster *client.Cluster
	// Timeout bounds each step.
	Timeout time.Duration
	// Home, if set, is a chronik node that is known to answer. It is asked for each group's coordinator, and requests
	// then go directly to the coordinator, so that a hanging node delays only its own groups.
	Home kmsg.Requestor
	// Watch makes the coordinators keep sampling the lag: see insight.Watch.
	Watch bool
}

// Refusal is the error for an operation that the group's current state does not allow.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// The refusals that callers distinguish. Each is the end of a sentence that names the group or the change.
const (
	ErrNoGroup        Refusal = "there is no such group"
	ErrHasMembers     Refusal = "has members; stop them first. A killed member counts until its session times out, usually after 45 s"
	ErrNoOffsets      Refusal = "has no offsets; name a topic"
	ErrNothingToShift Refusal = "has no offsets in these partitions"
	ErrNoSuchChange   Refusal = "is not kept"
	ErrTopicsGone     Refusal = "the topics of this change are deleted; `chronik topic undelete` brings one back with its offsets"
)

// ErrNoPast means that a group's coordinator is Kafka's.
const ErrNoPast client.NeedsChronik = "the group's coordinator is Apache Kafka, which keeps no history and no old offsets"

func (c Client) anyNode() kmsg.Requestor {
	if c.Home != nil {
		return c.Home
	}
	return c.Cluster
}

// retry repeats an attempt, for up to Timeout, while a coordinator moves or loads. If Timeout interrupts an attempt, the
// error also has the previous one's, which names the cause.
func (c Client) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	backoff := retry.Backoff{Min: 5 * time.Millisecond, Max: time.Second}
	var previous error
	return backoff.Do(ctx, c.isRetriable, func() error {
		err := attempt(ctx)
		if previous != nil && ctx.Err() != nil && errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("%w (%w)", previous, ctx.Err())
		}
		previous = err
		return err
	})
}

// isRetriable reports whether the next attempt may succeed.
func (c Client) isRetriable(err error) bool {
	if errors.As(err, new(*kerr.Error)) {
		return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorLoadInProgress) ||
			errors.Is(err, kerr.CoordinatorNotAvailable)
	}
	// kgo does not retry requests that are sent directly to a node.
	return err != nil && c.Home != nil && !errors.As(err, new(Refusal))
}
