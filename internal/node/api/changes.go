package api

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
)

// Changes returns the latest changes that requests to this node have made, the newest first.
func (h *Handler) Changes() []change.Event { return h.changes.Events() }

// changeTracker follows one request that may change something. It holds the state from before the request, and records
// the changes afterwards. Only the node that received the request does so, so that a cluster records each change once.
type changeTracker struct {
	h      *Handler
	req    *server.Request
	before *meta.Image
	// offsets are the offsets before the request; see offsetsBefore.
	offsets map[string]offsets
	// transaction is the open transaction that the request aborts, or nil; see openTransaction.
	transaction *kmsg.DescribeTransactionsResponseTransactionState
	// uncertain means that the controller or the client went away, or that time ran out. The request may have been
	// carried out despite its error.
	uncertain bool
}

// trackerKey is the context key of a request's changeTracker.
type trackerKey struct{}

// trackChanges returns a tracker for a request that is about to be carried out, and the context to carry it out with.
// The tracker is nil if the request makes no administrative change.
func (h *Handler) trackChanges(ctx context.Context, req *server.Request, kreq kmsg.Request) (context.Context, *changeTracker) {
	if recorders[kreq.Key()] == nil || h.isRoutine(req, kreq) {
		return ctx, nil
	}
	c := &changeTracker{h: h, req: req, before: h.Image(), offsets: h.offsetsBefore(ctx, kreq), transaction: h.openTransaction(kreq)}
	return context.WithValue(ctx, trackerKey{}, c), c
}

// trackingController reports the result of each command to the changeTracker of its request, and cancels the command
// if the client gives up.
type trackingController struct{ Controller }

// Submit implements Controller.
func (w trackingController) Submit(ctx context.Context, command controller.Command) (any, error) {
	c, ok := ctx.Value(trackerKey{}).(*changeTracker)
	if !ok {
		return w.Controller.Submit(ctx, command)
	}
	ctx, cancel := c.h.untilAbandoned(ctx, c.req)
	defer cancel()
	result, err := w.Controller.Submit(ctx, command)
	c.uncertain = errors.Is(err, membership.ErrOutcomeUnknown) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if created, ok := result.(controller.CreateTopicsResult); ok && c.req.Key == kmsg.Metadata.Int16() {
		c.topicsAutoCreated(created)
	}
	return result, err
}

// finish records the changes that the response confirms, or leaves open.
func (c *changeTracker) finish(ctx context.Context, kreq kmsg.Request, resp kmsg.Response) {
	c.uncertain = c.uncertain || ctx.Err() != nil
	recorders[kreq.Key()](ctx, c, kreq, resp)
}

// outcome is what became of one part of a request. Several parts together have the greatest of theirs.
type outcome uint8

const (
	notChanged outcome = iota
	changed
	maybeChanged
)

// outcomeOf tells from the error code of a part of the request whether that part was carried out.
func (c *changeTracker) outcomeOf(code int16) outcome {
	switch {
	case code == 0:
		return changed
	case code == kerr.TopicAuthorizationFailed.Code, code == kerr.GroupAuthorizationFailed.Code,
		code == kerr.ClusterAuthorizationFailed.Code, code == kerr.ThrottlingQuotaExceeded.Code:
		return notChanged // it was never passed on
	case c.uncertain || code == kerr.RequestTimedOut.Code:
		return maybeChanged
	}
	return notChanged
}

// record records a change, unless its outcome is notChanged.
func (c *changeTracker) record(action string, o outcome, r change.Resource, details ...change.Detail) {
	c.publish(slog.LevelInfo, o, change.Event{Action: action, Resource: r, Details: details})
}

// recordConfig is record for a setting or a quota, whose changes only clients with DESCRIBE_CONFIGS may see.
func (c *changeTracker) recordConfig(action string, o outcome, r change.Resource, details ...change.Detail) {
	c.publish(slog.LevelInfo, o, change.Event{Action: action, Resource: r, Details: details, OfConfig: true})
}

// recordLogLevel is called by the handler, because the response does not show the levels. It logs at WARN, as Kafka does,
// since the change may just have turned INFO off.
func recordLogLevel(ctx context.Context, node, logger, old, now string) {
	if c, ok := ctx.Value(trackerKey{}).(*changeTracker); ok {
		c.publish(slog.LevelWarn, changed, change.Event{
			Action: "Log level altered", Resource: change.Node.Named(node), OfConfig: true,
			Details: []change.Detail{change.Text("logger", logger), change.Text("old", old), change.Text("new", now)},
		})
	}
}

// publish passes an event to the history, the node's log and the audit log.
func (c *changeTracker) publish(level slog.Level, o outcome, e change.Event) {
	if o == notChanged {
		return
	}
	e = c.stamped(o, e)
	c.h.listChange(level, e)
	c.h.auditChange(c.req, &e)
}

// stamped returns an event with the time, the outcome and the client.
func (c *changeTracker) stamped(o outcome, e change.Event) change.Event {
	e.Time, e.OutcomeUnknown, e.ClientID = time.Now(), o == maybeChanged, c.req.ClientID
	if conn := c.req.Conn; conn != nil {
		if conn.Remote != nil {
			e.Address = conn.Remote.String()
		}
		if conn.Principal != model.AnonymousPrincipal() && conn.Principal != (model.Principal{}) {
			e.Principal = conn.Principal.String()
		}
	}
	return e
}

// RecordChange records a change that was made outside the handlers. origin names the client and the request.
func (h *Handler) RecordChange(origin audit.Event, e change.Event) {
	e.Time, e.ClientID, e.Address = time.Now(), origin.ClientID, origin.Address
	if origin.Principal != model.AnonymousPrincipal().String() {
		e.Principal = origin.Principal
	}
	h.listChange(slog.LevelInfo, e)
	if h.Audit.Wants(audit.Administration) {
		h.auditChangeBy(origin, &e)
	}
}

// listChange passes an event to the history and the node's log.
func (h *Handler) listChange(level slog.Level, e change.Event) {
	h.logChange(level, h.changes.Add(e))
}

// logChange passes an event with short values to the node's log.
func (h *Handler) logChange(level slog.Level, e change.Event) {
	h.Logger.LogAttrs(context.Background(), level, e.Action, e.Attrs()...) //nolint:sloglint // every Action is a constant
}
