package service

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/history"
)

// Stats returns the coordinator's metrics. It blocks as long as MeasureLag does.
func (c *Coordinator) Stats() group.Stats {
	c.counters.Lock()
	stats := c.counters.Stats
	c.counters.Unlock()
	stats.Groups = make(map[group.TypeState]int)
	stats.Lags = c.MeasureLag(context.Background())
	for _, g := range stats.Lags {
		stats.Groups[group.TypeState{Type: g.Type, State: g.State}]++
	}
	return stats
}

// History returns a group's summary and its latest changes, oldest first.
func (c *Coordinator) History(ctx context.Context, id string) (summary group.Summary, changes []history.Change, err error) {
	err = c.try(ctx, id, func(s *group.Groups, _ time.Time) (_ outcome, err error) {
		summary, changes, err = s.History(id)
		return outcome{}, err
	})
	return summary, changes, err
}

// Past returns a group's history and the offsets that are saved for undo. The group may be deleted.
func (c *Coordinator) Past(ctx context.Context, id string) (past insight.Past, err error) {
	err = c.read(ctx, c.PartitionFor(id), func(s *group.Groups) { past = s.Past(id) })
	return past, err
}

// publish logs a change of a group, and counts it for the metrics.
func (c *Coordinator) publish(r *group.Report) {
	attrs := []any{"group", r.Group, "type", r.Type.String(), "cause", r.Cause.String()}
	c.counters.Lock()
	counts := &c.counters.Changes[r.Type][r.Cause]
	counts.Standstill += r.Standstill
	if !r.Settled {
		counts.Count++
	}
	c.counters.Unlock()
	switch {
	case !r.Settled:
		for _, field := range [...][2]string{
			{"member", r.Member}, {"instance", r.Instance}, {"client_id", r.ClientID}, {"host", r.Host}, {"detail", r.Detail},
		} {
			if field[1] != "" {
				attrs = append(attrs, field[0], field[1])
			}
		}
		c.logger.Info("group changed", append(attrs, "epoch", r.Epoch, "members", r.Members)...)
	case r.Took > 0 || r.Standstill > 0:
		attrs = append(attrs, "took", r.Took.Round(time.Millisecond), "standstill", r.Standstill.Round(time.Millisecond))
		c.logger.Info("group settled", attrs...)
	}
}
