// Package consumers looks at groups of all four types, and moves their offsets, for the command
// line and the console.
//
// It speaks only Kafka's protocol. What chronik knows beyond Kafka comes by package insight.
// Its goroutines end with the call that has started them.
package consumers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// Client asks a cluster about its groups.
type Client struct {
	Cluster *client.Cluster
	// Timeout bounds each step.
	Timeout time.Duration
	// Home, if set, is a node of chronik that is known to answer. It is asked where groups are, and
	// questions go straight there, so that a node that hangs holds up only its own groups.
	Home kmsg.Requestor
	// Watch has coordinators go on sampling the lag: see insight.Watch.
	Watch bool
}

// Refusal is the error of something that cannot be done to a group as it is.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// The refusals that callers tell apart. They end a sentence that names the group or the change.
const (
	ErrNoGroup        Refusal = "there is no such group"
	ErrHasMembers     Refusal = "has members; stop them first"
	ErrNoOffsets      Refusal = "has no offsets; name a topic"
	ErrNothingToShift Refusal = "has no offsets in these partitions"
	ErrNotKept        Refusal = "is not kept"
	ErrTopicsGone     Refusal = "the topics of this change are deleted; `chronik topic undelete` brings one back with its offsets"
	ErrNoPast         Refusal = "this needs chronik later than 0.2: the group's coordinator keeps no history and no old offsets"
)

func (c Client) anyNode() kmsg.Requestor {
	if c.Home != nil {
		return c.Home
	}
	return c.Cluster
}

// retry repeats an attempt while a coordinator moves or loads.
func (c Client) retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := attempt(ctx)
		if !c.passes(err) {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// passes reports whether an error may be gone at the next attempt.
func (c Client) passes(err error) bool {
	if errors.As(err, new(*kerr.Error)) {
		return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.CoordinatorNotAvailable)
	}
	// Package kgo repeats nothing that goes straight to a node.
	return err != nil && c.Home != nil && !errors.As(err, new(Refusal))
}
