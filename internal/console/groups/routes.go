// Package groups is the console's view of consumer, share and Streams groups: their members, lag
// and past, and resets of their offsets. Package consumers does the work.
package groups

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/consumers"
	"github.com/chronik/chronik/internal/console/endpoint"
)

const (
	// lookMax is how long a page waits for a coordinator, which itself waits a second for leaders.
	lookMax = 2 * time.Second
	// changeMax bounds each step of a change, or of its preview.
	changeMax = 10 * time.Second
)

// Routes are those of this area.
func Routes() []endpoint.Route {
	const offsets = "__consumer_offsets"
	missing := withStatus(consumers.ErrNoGroup)
	return []endpoint.Route{
		endpoint.Get("groups", list),
		endpoint.Get("group", describe).Coordinated(offsets, missing),
		endpoint.Get("group/trend", trend).Coordinated(offsets, missing),
		endpoint.Get("group/past", past).Coordinated(offsets, missing),
		endpoint.Get("group/reset-preview", previewReset).Coordinated(offsets, missing),
		endpoint.Post("group/reset", reset),
		endpoint.Post("group/delete", remove),
	}
}

func looking(c endpoint.Call) consumers.Client {
	return consumers.Client{Cluster: c.Cluster, Timeout: lookMax, Home: c.Cluster.Broker(c.Node), Watch: true}
}

// withStatus gives refusals their HTTP status.
func withStatus(err error) error {
	switch {
	case errors.Is(err, consumers.ErrNoGroup):
		return endpoint.NotFound("%w", err)
	case errors.As(err, new(consumers.Refusal)):
		return endpoint.Conflict("%w", err)
	case errors.Is(err, kerr.UnknownMemberID):
		return endpoint.Conflict("A member has just joined the group. Stop it, and try again.")
	}
	return err
}
