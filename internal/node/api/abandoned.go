package api

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/node/server"
)

// abandonAfter is the age from which a request on a closed connection counts as abandoned. Until then its client may have closed only
// the sending side, and wait for the response.
const abandonAfter = time.Second

// untilAbandoned returns a context for the commands of an administrative request, which ends when the client has given up.
//
// A command waits while a disk is full or hung, or while there is no controller. Its client times out, repeats it at another node, and
// goes on. If the command still ran later, it could undo a newer change: a short retention.ms would come back, and delete records.
func (h *Handler) untilAbandoned(ctx context.Context, req *server.Request) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	abandon := func() {
		if h.Stopping.Err() == nil { // a stopping node ends its connections itself
			cancel()
		}
	}
	hungUp, grace := req.HungUp(), time.Until(req.Received.Add(abandonAfter))
	select {
	case <-hungUp:
		if grace <= 0 { // it has waited behind another request, and must not race with the timer
			abandon()
		}
	default:
	}
	timer := time.AfterFunc(grace, func() {
		select {
		case <-hungUp:
			abandon()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}
