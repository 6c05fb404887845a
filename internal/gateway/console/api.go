package console

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/session"
)

const (
	// callTimeout leaves time to respond within the admin listener's 30 seconds.
	callTimeout = 20 * time.Second
	// abandonedMax is how long a read continues after the browser has gone. Cancelling it closes connections that the
	// session's other requests share. A change always runs to its end.
	abandonedMax = 3 * time.Second
	// bodyBytesMax has room for a record of Kafka's usual limit, or the offsets of a large group.
	bodyBytesMax = 4 << 20
	// questionBytesMax bounds the body of a request that changes nothing. It has room for two pasted schemas.
	questionBytesMax = 2 << 20
	// bodyTimes is about how much larger a body becomes when it is decoded, and its schemas are parsed.
	bodyTimes = 30
	// changesMax bounds the decoded bodies in memory. Further changes wait.
	changesMax, changesPerUserMax = 4, 2
	// requestsPerUserMax is half of what the admin listener lets the console answer at once. It also bounds the logins
	// of one address. Further requests do not wait, since they would hold a connection meanwhile.
	requestsPerUserMax = 12
)

var errTooManyRequests = endpoint.Unavailable("You have %d requests in progress on this node. Close a tab, or try again.",
	requestsPerUserMax)

// serveAPI serves a request below apiPath. If it returns an error, it has written nothing.
func (c *Console) serveAPI(w http.ResponseWriter, r *http.Request, name string, admitted bool) error {
	asked := r.Method + " " + name
	if asked != "GET "+callbackRoute { // the identity provider redirects here; the state parameter protects it
		if err := c.checkSite(r); err != nil {
			return err
		}
	}
	if reason := c.whyClosed(r, admitted); reason != "" {
		if asked == "GET session" {
			return writeJSON(w, r, http.StatusOK, sessionInfo{State: "closed", Reason: reason})
		}
		return endpoint.Forbidden("%s", reason)
	}
	switch {
	case asked == "GET session":
		return c.describeSession(w, r)
	case !c.isReady():
		return endpoint.Unavailable("This node is starting: it recovers its logs, or waits for other nodes. Its log says which.")
	case asked == "POST login" && c.gate.TakesPasswords():
		return c.limitedByAddress(w, r, c.logIn)
	case asked == "POST logout":
		return c.logOut(w, r)
	case asked == "POST oidc-start" && c.provider != nil:
		return c.limitedByAddress(w, r, c.startOIDC)
	case asked == "GET "+callbackRoute && c.provider != nil:
		c.finishOIDC(w, r)
		return nil
	}
	return c.serveRoute(w, r, name)
}

// limitedByAddress serves a request that has no user yet.
func (c *Console) limitedByAddress(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter, *http.Request) error) error {
	free := c.requests.Take(r.Context(), c.visitorOf(r).String(), 0)
	if free == nil {
		return errTooManyRequests
	}
	defer free()
	return serve(w, r)
}

func (c *Console) isReady() bool {
	select {
	case <-c.options.Ready:
		return true
	default:
		return false
	}
}

// serveRoute serves an endpoint.Route, with the browser's session.
func (c *Console) serveRoute(w http.ResponseWriter, r *http.Request, name string) error {
	at := slices.IndexFunc(c.routes(), func(route endpoint.Route) bool { return route.Method == r.Method && route.Path == name })
	if at < 0 {
		return endpoint.NotFound("The console does not know this request. Reload the page: the node may have been upgraded.")
	}
	s, err := c.sessionOf(r)
	if err != nil {
		return err
	}
	call, browser, err := c.callOf(r, s)
	if err != nil {
		return err
	}
	free := c.requests.Take(r.Context(), call.User(), 0)
	if free == nil {
		return errTooManyRequests
	}
	defer free()
	q := request{Request: r, route: c.routes()[at], session: s, call: call, browser: browser}
	q.call.External, q.call.Memory = c.external, c.options.Memory.Account(s.Principal)
	if !q.route.Streams {
		responses, done := s.Use(c.options.Memory)
		defer done()
		q.shared, q.call.Memory = responses.Counting(call.Options), responses.Fork()
	}
	defer q.call.Memory.Release()
	q.call.Options = q.call.Memory.Counting(call.Options)
	if r.Method == http.MethodPost && !q.route.Changes {
		if q.call.Body, err = q.readBody(w, questionBytesMax); err != nil {
			return err
		}
	}
	if q.route.Streams {
		return c.stream(w, q)
	}
	return orEnded(s, c.answer(w, q))
}

// request is a request for a route that has passed the checks.
type request struct {
	*http.Request
	route   endpoint.Route
	session *session.Session
	call    endpoint.Call  // without a client
	shared  client.Options // for the session's client
	browser netip.Addr
}

// readBody reads the body once there is memory for it.
func (q request) readBody(w http.ResponseWriter, bytesMax int64) ([]byte, error) {
	expected := bytesMax
	if q.ContentLength >= 0 {
		expected = min(q.ContentLength, bytesMax)
	}
	if err := q.call.Memory.Set(q.Context(), q.Request, q.call.Memory.Estimate(int(expected), bodyTimes)); err != nil {
		return nil, err
	}
	return readBody(w, q.Request, bytesMax)
}

// answer serves a route that does not stream.
func (c *Console) answer(w http.ResponseWriter, q request) (err error) {
	ctx, cancel := context.WithTimeout(q.session.Context(), callTimeout)
	defer cancel()
	var body []byte
	if !q.route.Changes {
		defer context.AfterFunc(q.Context(), func() { time.AfterFunc(abandonedMax, cancel) })()
	} else {
		if reason := c.whyReadOnly(); reason != "" {
			return endpoint.Forbidden("%s", reason)
		}
		if body, err = q.readBody(w, bodyBytesMax); err != nil {
			return err
		}
		free := c.changes.Take(ctx, q.call.User(), callTimeout)
		if free == nil {
			return endpoint.Unavailable("Earlier changes have not finished, so this one was not made. Try again.")
		}
		defer free()
	}
	if q.call.Cluster, err = q.session.Cluster(q.browser, q.shared); err != nil {
		return err
	}
	return q.route.Serve(ctx, q.call, body, func(answer any) error { return writeJSON(w, q.Request, http.StatusOK, answer) })
}

// orEnded replaces err by the reason why the session ended, if it has.
func orEnded(s *session.Session, err error) error {
	if ended := context.Cause(s.Context()); err != nil && ended != nil {
		return ended
	}
	return err
}

// whyReadOnly returns why the console allows no changes, or "" if it does.
func (c *Console) whyReadOnly() string {
	if a := c.options.Anonymous; a != nil && !a.Changes {
		return "The console is read-only, because this cluster has no logins. " +
			"To allow changes, start the node with console.anonymous.changes.enable=true."
	}
	return ""
}
