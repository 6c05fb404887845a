// Package endpoint is the framework for the console's API: routes that take a Kafka client and return JSON, and errors
// that a user can read. Package console adds sessions, limits and CSRF protection to every route.
package endpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Call is one request of a browser.
type Call struct {
	// Cluster is a client with the user's credentials. The route must not close it.
	Cluster *client.Cluster
	// Options can create another client with the same credentials. The route must close that one before it returns.
	Options client.Options
	Query   url.Values
	// Memory counts what the request holds. The responses that its clients get count without the route's doing.
	Memory *memory.Account
	// Body is that of a POST that changes nothing.
	Body []byte
	// External is the registry that the operator has named, or nil.
	External rest.Transport
	// Node is the node that serves the console, and so is known to answer.
	Node int32
	// Principal is the user's principal, such as User:alice.
	Principal string
}

// User returns the name under which the call takes Slots.
func (c Call) User() string {
	if c.Options.SASL == nil {
		return ""
	}
	return c.Principal
}

// Route is one address below console/api/.
type Route struct {
	Method, Path string
	// Streams is true if Serve calls send any number of times. Otherwise it does once, or fails.
	Streams bool
	// Changes is true if the route may change something, and so is refused by a read-only console.
	Changes bool
	Serve   func(ctx context.Context, c Call, body []byte, send func(any) error) error
}

// Get is a route that changes nothing. Its context has a deadline.
func Get[T any](path string, f func(context.Context, Call) (T, error)) Route {
	return Route{Method: http.MethodGet, Path: path, Serve: func(ctx context.Context, c Call, _ []byte, send func(any) error) error {
		answer, err := f(ctx, c)
		if err != nil {
			return err
		}
		return send(answer)
	}}
}

// Post is a route that changes something. Its context has a deadline.
func Post[B, T any](path string, f func(context.Context, Call, B) (T, error)) Route {
	serve := func(ctx context.Context, c Call, body []byte, send func(any) error) error {
		asked, err := Decode[B](body)
		if err != nil {
			return err
		}
		answer, err := f(ctx, c, asked)
		if err != nil {
			return err
		}
		return send(answer)
	}
	return Route{Method: http.MethodPost, Path: path, Changes: true, Serve: serve}
}

// Ask is like Get, for a question that is too long for a URL.
func Ask[B, T any](path string, f func(context.Context, Call, B) (T, error)) Route {
	return Get(path, func(ctx context.Context, c Call) (none T, _ error) {
		asked, err := Decode[B](c.Body)
		if err != nil {
			return none, err
		}
		return f(ctx, c, asked)
	}).WithBody()
}

// WithBody returns the route for the method POST, so that its calls have a Body.
func (r Route) WithBody() Route {
	r.Method = http.MethodPost
	return r
}

// Stream is a route that changes nothing, and responds with lines of JSON. It has its own Cluster. Its context ends when
// the session ends or the browser has gone. send may be called concurrently until f returns, and blocks while the
// browser is behind.
func Stream(path string, f func(ctx context.Context, c Call, send func(any) error) error) Route {
	return Route{Method: http.MethodGet, Path: path, Streams: true,
		Serve: func(ctx context.Context, c Call, _ []byte, send func(any) error) error {
			return f(ctx, c, send)
		}}
}

// valuesMax bounds what decoding allocates: three bytes of JSON can make a whole struct.
const valuesMax = 200_000

// Decode reads the body of a request.
func Decode[B any](body []byte) (asked B, err error) {
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return asked, Invalid("The request is not a JSON object.")
	}
	if bytes.Count(body, []byte(",")) > valuesMax {
		return asked, Invalid("The request has more than %d values. Use the command line for a change of this size.", valuesMax)
	}
	if err := json.Unmarshal(body, &asked); err != nil {
		return asked, Invalid("The request cannot be read: %w", err)
	}
	return asked, nil
}
