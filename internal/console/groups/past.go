package groups

import (
	"context"

	"github.com/chronik/chronik/internal/client/consumers"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

type history struct {
	Keeps      bool        `json:"keeps_offsets"`
	Kept       []kept      `json:"kept"`
	Rebalances []rebalance `json:"rebalances"`
}

// kept is a change of offsets that can be undone.
type kept struct {
	Number     int64    `json:"number"`
	TimeMs     int64    `json:"time"`
	Reason     string   `json:"reason"`
	ClientID   string   `json:"client_id"`
	Partitions int      `json:"partitions"`
	Topics     []string `json:"topics"`
}

type rebalance struct {
	insight.Change
	TimeMs int64 `json:"time"` // in place of the Change's
}

func past(ctx context.Context, c endpoint.Call) (history, error) {
	p, err := looking(c).Past(ctx, c.Query.Get("group"))
	h := history{p.Keeps, []kept{}, []rebalance{}}
	for _, k := range p.Kept {
		topics := make(consumers.Selection)
		for _, o := range k.Before {
			topics[o.Topic] = nil
		}
		h.Kept = append(h.Kept, kept{k.Number, k.Time.UnixMilli(), k.Reason, k.ClientID, len(k.Before), topics.Topics()})
	}
	for _, change := range p.Changes {
		h.Rebalances = append(h.Rebalances, rebalance{change, change.Time.UnixMilli()})
	}
	return h, withStatus(err)
}

// changed is the answer to a change.
type changed struct {
	// Undo is the number by which it can be taken back, or 0.
	Undo int64 `json:"undo"`
}

// lastChange finds the change that has just been made. That has succeeded even if this fails.
func lastChange(ctx context.Context, groups consumers.Client, id string) changed {
	if p, err := groups.Past(ctx, id); err == nil && len(p.Kept) > 0 {
		return changed{p.Kept[0].Number}
	}
	return changed{}
}
