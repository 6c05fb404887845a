package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

// Stats is what the metrics show of a coordinator.
type Stats struct {
	// Changes are counted since the node has started. A rebalance's standstill counts once, for
	// the cause that began it.
	Changes [TypesEnd][history.CausesEnd]struct {
		Count      int64
		Standstill time.Duration
	}
	Groups    map[TypeState]int
	Standings []Standing
}

// TypeState is what groups are counted by.
type TypeState struct {
	Type  Type
	State string
}

// Stats waits as long as Standings does.
func (c *Coordinator) Stats() Stats {
	c.counted.Lock()
	stats := c.counted.Stats
	c.counted.Unlock()
	stats.Groups = make(map[TypeState]int)
	stats.Standings = c.Standings(context.Background())
	for _, g := range stats.Standings {
		stats.Groups[TypeState{g.Type, g.State}]++
	}
	return stats
}

func (s *Groups) summaryOf(g *group) Summary {
	summary := g.membership().summary()
	if l := s.histories[g.id]; l != nil {
		summary.Last = l.Last()
	}
	return summary
}

// History returns a group's last changes, the oldest first.
func (c *Coordinator) History(ctx context.Context, id string) (summary Summary, changes []history.Change, err error) {
	err = c.try(ctx, id, func(s *Groups, _ time.Time) (outcome, error) {
		g := s.groups[id]
		if g == nil {
			return outcome{}, kerr.GroupIDNotFound
		}
		summary, changes = s.summaryOf(g), s.historyOf(id).Changes()
		return outcome{}, nil
	})
	return summary, changes, err
}

// Past returns what is remembered of a group, also of one that is deleted.
func (c *Coordinator) Past(ctx context.Context, id string) (past insight.Past, err error) {
	err = c.try(ctx, id, func(s *Groups, _ time.Time) (outcome, error) {
		past = s.past(id)
		return outcome{}, nil
	})
	return past, err
}

// publish logs a report, and counts it.
func (c *Coordinator) publish(r *Report) {
	attrs := []any{"group", r.Group, "type", r.Type.String(), "cause", r.Cause.String()}
	c.counted.Lock()
	counts := &c.counted.Changes[r.Type][r.Cause]
	counts.Standstill += r.Standstill
	if !r.Settled {
		counts.Count++
	}
	c.counted.Unlock()
	switch {
	case !r.Settled:
		for _, field := range [...][2]string{{"member", r.Member}, {"instance", r.Instance}, {"client_id", r.ClientID}, {"host", r.Host}, {"detail", r.Detail}} {
			if field[1] != "" {
				attrs = append(attrs, field[0], field[1])
			}
		}
		c.logger.Info("group changed", append(attrs, "epoch", r.Epoch, "members", r.Members)...)
	case r.Took > 0 || r.Standstill > 0:
		c.logger.Info("group settled", append(attrs, "took", r.Took.Round(time.Millisecond), "standstill", r.Standstill.Round(time.Millisecond))...)
	}
}
