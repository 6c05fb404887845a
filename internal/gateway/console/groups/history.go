package groups

import (
	"context"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

type history struct {
	OffsetChanges []offsetChange `json:"kept"`
	Rebalances    []rebalance    `json:"rebalances"`
}

// offsetChange is a change of offsets that can be undone.
type offsetChange struct {
	Number     int64    `json:"number"`
	TimeMs     int64    `json:"time"`
	Reason     string   `json:"reason"`
	ClientID   string   `json:"client_id"`
	Partitions int      `json:"partitions"`
	Topics     []string `json:"topics"`
}

type rebalance struct {
	insight.Change
	TimeMs int64 `json:"time"` // replaces the time of the embedded Change
}

func past(ctx context.Context, c endpoint.Call) (history, error) {
	p, err := readClient(c).Past(ctx, c.Query.Get("group"))
	h := history{[]offsetChange{}, []rebalance{}}
	for _, k := range p.OffsetChanges {
		topics := make(groups.Selection)
		for _, o := range k.Before {
			topics[o.Topic] = nil
		}
		h.OffsetChanges = append(h.OffsetChanges, offsetChange{k.Number, k.Time.UnixMilli(), k.Reason, k.ClientID, len(k.Before), topics.Topics()})
	}
	for _, change := range p.Changes {
		h.Rebalances = append(h.Rebalances, rebalance{change, change.Time.UnixMilli()})
	}
	return h, withStatus(err)
}

// changed is the response to a change.
type changed struct {
	// Undo is the number under which the change can be undone, or 0.
	Undo int64 `json:"undo"`
}

// lastChange looks up the change that has just been made. It ignores errors, because the change itself has succeeded.
func lastChange(ctx context.Context, groups groups.Client, id string) changed {
	if p, err := groups.Past(ctx, id); err == nil && len(p.OffsetChanges) > 0 {
		return changed{p.OffsetChanges[0].Number}
	}
	return changed{}
}
