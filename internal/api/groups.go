package api

import (
	"context"
	"net"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/server"
)

// groupClient is the client, as the coordinator records it with a member.
func groupClient(req *server.Request) group.Client {
	host := req.Conn.Remote.String()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return group.Client{ID: req.ClientID, Host: "/" + host}
}

// untilStopping is ctx, ended also when the node begins to stop.
func (h *Handler) untilStopping(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	forget := context.AfterFunc(h.Stopping, cancel)
	return ctx, func() { forget(); cancel() }
}

// checkGroups returns the groups that the client has the right on, and calls denied for the others.
func (c call) checkGroups(ids []string, denied func(id string, why error)) (allowed []string) {
	for _, id := range ids {
		if err := c.check(acl.Group, id); err != nil {
			denied(id, err)
		} else {
			allowed = append(allowed, id)
		}
	}
	return allowed
}

// subscribing checks the topics that a member subscribes to. One that has just been created on
// another node is known here afterwards, so the member need not wait a heartbeat for it.
func (c call) subscribing(ctx context.Context, topics []string) (call, error) {
	c = c.knowing(ctx, len(topics), func(c call, i int) bool {
		_, err := c.topic(topics[i])
		return err == nil
	})
	for _, name := range topics {
		if err := c.check(acl.Topic, name); err != nil {
			return c, err
		}
	}
	return c, nil
}
