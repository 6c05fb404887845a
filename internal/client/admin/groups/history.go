package groups

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

// Past returns a group's history of rebalances and offset changes, even if the group has been deleted.
func (c Client) Past(ctx context.Context, id string) (insight.Past, error) {
	past, ok, err := inquire[insight.Past](ctx, c, id, insight.OfPast)
	if err == nil && !ok {
		err = ErrNoPast
	}
	return past, err
}

// Trend returns a group's lag over time, or nil if its coordinator keeps none.
func (c Client) Trend(ctx context.Context, id string) (insight.Trend, error) {
	trend, _, err := inquire[insight.Trend](ctx, c, id, insight.OfTrend)
	return trend, err
}

// inquire asks the group's coordinator an insight question. ok is false if the coordinator does not support it.
func inquire[T insight.Past | insight.Trend](ctx context.Context, c Client, id string, q insight.Request) (answer T, ok bool, err error) {
	err = c.retry(ctx, func(ctx context.Context) error {
		resp, err := c.fetch(ctx, id, q)
		if err != nil {
			return fmt.Errorf("group %q: %w", id, err)
		}
		answer, ok = insight.ParseResponse[T](resp)
		return nil
	})
	return answer, ok, err
}
