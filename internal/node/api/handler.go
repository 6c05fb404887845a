package api

import (
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/telemetry"
	"github.com/chronik/chronik/internal/platform/histogram"
	"github.com/chronik/chronik/internal/platform/logging"
	"github.com/chronik/chronik/internal/security/quota"
)

// Handler answers the requests of the table. It implements server.Handler; all
// methods may be called concurrently.
type Handler struct {
	Services
	// Telemetry has the metrics that clients have pushed.
	Telemetry *telemetry.Receiver

	byKey             [keyEnd]*entry
	sessions          *fetchSessions
	requests          [keyEnd]*requestCounts
	fetchWork         *histogram.Histogram // nanoseconds of the fetches with records, without their wait for new ones
	topics            topicTable
	trafficHistory    trafficHistory
	produceStates     produceStatePool
	fetches           sync.Pool // of *fetch
	refused           refusedBatches
	overdue           overdueElections
	timeouts          timeoutPool
	changes           change.History
	standaloneCommits standaloneCommits
	unserved          unservedRequests
	denials           denials
	tokenIndex        tokenIndex
	meter             *quota.Meter
	throttled         [quota.KeysEnd]atomic.Int64 // nanoseconds
	autoCreateLogged  atomic.Int64                // the Unix minute in which a failed auto-creation was last logged
	loggers           *logging.Loggers            // nil: the log's level is fixed
	offsetConnections struct {
		sync.Mutex
		transaction.Connections
	}
}

// New returns a handler of the services. It starts nothing.
func New(s Services) *Handler {
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	if s.Stopping == nil {
		s.Stopping = context.Background()
	}
	s.Controller = trackingController{s.Controller}
	h := &Handler{
		Services: s,
		denials:  denials{seed: maphash.MakeSeed()},
		meter:    quota.NewMeter(s.Quotas),
		loggers:  logging.Of(s.Logger),
		sessions: newFetchSessions(s.FetchSessionsMax, sessionPartitionsMax(s.MemoryBytes)),
	}
	h.topics.image = s.Image
	h.Telemetry = telemetry.New(s.TelemetryBytesMax, func() *meta.Subscriptions { return s.Image().Configs.Subscriptions() })
	table := apiTable()
	h.requests, h.fetchWork = newRequestCounts(table), histogram.New(histogram.Durations())
	for i := range table {
		h.byKey[table[i].key] = &table[i]
	}
	return h
}

// entry returns the table's row for an API key, or nil if the API is not served.
func (h *Handler) entry(key int16) *entry {
	if key < 0 || key >= keyEnd {
		return nil
	}
	return h.byKey[key]
}

// Accepts implements server.Handler. Any version of ApiVersions is answered, so
// that a newer client learns what this broker speaks.
func (h *Handler) Accepts(key, version int16) bool {
	e := h.entry(key)
	return e != nil && (version >= e.min && version <= e.max || key == apiVersionsKey)
}

// Start implements server.Handler.
func (h *Handler) Start(ctx context.Context, req *server.Request) (server.Reply, error) {
	e := h.entry(req.Key)
	if e == nil {
		h.Refused(req)
		return nil, fmt.Errorf("api key %d is not served", req.Key)
	}
	if req.Key == apiVersionsKey && (req.Version < e.min || req.Version > e.max) {
		return h.unsupportedAPIVersions(req), nil
	}
	c := h.newCall(req)
	// Clients that have not logged in would all share one quota, which anybody could use up.
	if q, ok := c.quota(quota.RequestPercentage); ok && (req.Key != apiVersionsKey || req.Conn.Authenticated) {
		return c.startTimed(ctx, e, q)
	}
	return c.start(ctx, e)
}

// start decodes and authorizes a request, and passes it to its handler. Every request goes through it.
func (c call) start(ctx context.Context, e *entry) (server.Reply, error) {
	kreq, err := c.h.decode(e, c.Request)
	if err != nil {
		return nil, err
	}
	if err := c.authorize(ctx, kreq); err != nil {
		return c.h.refuse(c.Request, kreq, err)
	}
	reply, err := e.start(c.h, ctx, c.Request, kreq)
	if c.Key == kmsg.Fetch.Int16() && len(c.Body) > uncountedFetchBytes && err == nil {
		return withResponseMemory(c.Request, reply), nil
	}
	return reply, err
}

func (h *Handler) decode(e *entry, req *server.Request) (kmsg.Request, error) {
	if req.Version < e.min || req.Version > e.max {
		h.Refused(req)
		return nil, fmt.Errorf("%s version %d is not served (%d to %d are)", e.name, req.Version, e.min, e.max)
	}
	cost, err := wire.CheckBody(req.Key, req.Version, req.Body)
	if err == nil {
		err = req.ReserveDecoded(decodedBytes(req.Key, cost))
	}
	if err != nil {
		return nil, err
	}
	kreq, err := wire.DecodeChecked(req.Key, req.Version, req.Body)
	if err == nil {
		h.requests[req.Key].begun(req.Version)
	}
	return kreq, err
}

// startFunc begins a request; see server.Handler.Start.
type startFunc func(*Handler, context.Context, *server.Request, kmsg.Request) (server.Reply, error)

// inOrder makes a startFunc of a handler that runs entirely in the Reply: in the order of the requests, after the
// earlier replies have run.
func inOrder[R kmsg.Request](f func(*Handler, context.Context, call, R) (kmsg.Response, error)) startFunc {
	return func(h *Handler, _ context.Context, req *server.Request, kreq kmsg.Request) (server.Reply, error) {
		typed, ok := kreq.(R)
		if !ok {
			return nil, fmt.Errorf("decoded %T for api key %d", kreq, req.Key)
		}
		return func(ctx context.Context, dst []byte) ([]byte, error) {
			ctx, tracker := h.trackChanges(coordinator.WithUser(ctx, &req.Conn.Principal), req, kreq)
			answer, err := buildResponse(ctx, h, req, typed, f)
			if tracker != nil && answer.resp != nil { // also if the response cannot be sent
				tracker.finish(ctx, kreq, answer.resp)
			}
			if err != nil || answer.resp == nil {
				return nil, err
			}
			dst = appendResponse(req.Grow(dst, answer.bytes), req, answer.resp)
			h.observeLatency(req)
			return dst, nil
		}, nil
	}
}

// appendResponse appends header and body.
func appendResponse(dst []byte, req *server.Request, resp kmsg.Response) []byte {
	resp.SetVersion(req.Version)
	if millis := throttleMillis(req); millis > 0 {
		if r, ok := resp.(kmsg.SetThrottleResponse); ok {
			r.SetThrottle(millis)
		}
	}
	dst = wire.AppendResponseHeader(dst, req.Key, req.Version, req.CorrelationID)
	if encoded := resp.AppendTo(dst); encoded != nil {
		return encoded
	}
	return withShortStrings(resp).AppendTo(dst)
}
