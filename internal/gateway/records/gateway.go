package records

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/producer"
	"github.com/chronik/chronik/internal/gateway/body"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
)

//go:embed openapi.json
var openAPI string

// Options is what a Gateway needs.
type Options struct {
	Gate *login.Gate
	Node model.NodeID
	// Tickets is nil if the cluster has no security, so that it does not matter who a client is.
	Tickets *forward.Tickets
	// ClientsMax bounds the Kafka clients, and so the requests that are served at a time. Memory may allow fewer.
	ClientsMax int
	Memory     *memory.Budget
	ClusterID  func() string
	// Stopping ends long polls and streams.
	Stopping context.Context
}

// Caller is the sender of a request.
type Caller struct {
	Principal model.Principal
	Claim     acl.Claim
	Address   netip.Addr
	// LoggedIn reports whether the caller's credentials are still valid. Long polls and streams ask again.
	LoggedIn func() bool
	// Registry has the caller's rights.
	Registry rest.Transport
	// Memory has the request's body, and what is made of it.
	Memory *memory.Account
}

// Gateway serves the routes. Its methods may be called concurrently.
type Gateway struct {
	options Options
	mux     http.ServeMux
	clients *clients
	// producers outlive the clients, so that a new client needs no new producer id.
	producers *producer.Pool
}

// call is a request on its way through a route.
type call struct {
	*http.Request
	Caller
	w       http.ResponseWriter
	content *body.Reader
	charset string // of what text returns, in lower case
	failure error  // what the route has returned
}

// route is a pattern of http.ServeMux. Its function answers, unless it returns an error.
type route struct {
	pattern string
	serve   func(*call) error
}

func (g *Gateway) routes() []route {
	return []route{
		{"GET /openapi.json", serveOpenAPI},
		{"GET /topics", g.listTopics},
		{"POST /topics/{topic}", g.produceV2},
		{"GET /topics/{topic}/partitions", g.listPartitions},
		{"POST /topics/{topic}/partitions/{partition}", g.produceV2},
		{"GET /topics/{topic}/partitions/{partition}/records", g.read},
		{"GET /v3/clusters", g.listClusters},
		{"POST /v3/clusters/{cluster}/topics/{topic}/records", g.produceV3},
	}
}

// New returns a Gateway. It starts nothing.
func New(o Options) *Gateway {
	g := &Gateway{options: o, producers: producer.NewPool(o.Memory.Count(producer.PartitionBytes))}
	g.clients = newClients(&g.options)
	for _, r := range append(g.routes(), route{"/consumers/", refuseConsumers}, route{"/", refuseUnknown}) {
		g.mux.HandleFunc(r.pattern, func(_ http.ResponseWriter, request *http.Request) {
			c := request.Context().Value(callKey{}).(*call)
			c.Request = request
			c.failure = r.serve(c)
		})
	}
	return g
}

// callKey finds the call in a request's context.
type callKey struct{}

// Owns reports whether a path is for a Gateway.
func Owns(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains([]string{"topics", "v3", "consumers", "openapi.json"}, first)
}

// Serve answers a request, unless it returns an error. That is a *rest.Error.
func (g *Gateway) Serve(w http.ResponseWriter, r *http.Request, content *body.Reader, from Caller) error {
	c := &call{Caller: from, w: w, content: content}
	g.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callKey{}, c)))
	if c.failure != nil {
		return c.refusal(c.failure)
	}
	return nil
}

// refusal returns what the client is told of an error.
func (c *call) refusal(err error) *rest.Error {
	if throttled, ok := errors.AsType[throttledError](err); ok {
		c.w.Header().Set("Retry-After", throttled.seconds())
	}
	return explain(err, c.PathValue("topic"))
}

// Close closes the Kafka clients. No call of Serve may be in progress.
func (g *Gateway) Close() { g.clients.close() }

// WriteJSON answers with a value.
func WriteJSON(w http.ResponseWriter, status int, value any) {
	w.WriteHeader(status)
	_, _ = w.Write(appendLine(nil, value)) // an error means that the client has gone
}

// appendLine appends a value as a line of JSON that is safe on a terminal.
func appendLine(dst []byte, value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic("BUG: a response is no JSON: " + err.Error())
	}
	return append(append(dst, printable.JSON(text)...), '\n')
}

func serveOpenAPI(c *call) error {
	_, _ = c.w.Write([]byte(openAPI)) // an error means that the client has gone
	return nil
}

func refuseConsumers(*call) error {
	return rest.Errorf(http.StatusNotImplemented, "Consumer instances are left out. Read with GET "+
		"/topics/{topic}/partitions/{partition}/records?offset=N and keep next_offset, or use a Kafka client for consumer groups.")
}

func refuseUnknown(c *call) error {
	return rest.Errorf(http.StatusNotFound, "%.20s %.200q is not served. GET /openapi.json lists the routes.", c.Method, c.URL.Path)
}
