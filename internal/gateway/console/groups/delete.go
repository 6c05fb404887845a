package groups

import (
	"context"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

type removal struct {
	Group string `json:"group"`
	// Topic, if set, restricts the deletion to this topic's offsets.
	Topic string `json:"topic"`
}

func remove(ctx context.Context, c endpoint.Call, asked removal) (changed, error) {
	admin := groups.Client{Cluster: c.Cluster, Timeout: changeTimeout}
	g, err := admin.Find(ctx, asked.Group)
	if err != nil {
		return changed{}, withStatus(err)
	}
	var chosen groups.Selection
	if asked.Topic != "" {
		chosen = groups.Selection{asked.Topic: nil}
	}
	d, err := groups.DeletionOf(g, chosen)
	if err == nil {
		err = admin.Delete(ctx, &d)
	}
	if err != nil || d.Offsets == 0 {
		return changed{}, withStatus(err)
	}
	return lastChange(ctx, admin, g.Group), nil
}
