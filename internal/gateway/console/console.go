package console

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/session"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/oidc"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	filesPath = "/console/"
	apiPath   = filesPath + "api/"
)

// Console is the HTTP handler of the web console. Its methods may be called concurrently.
type Console struct {
	options  consoleconfig.Options
	gate     *login.Gate
	attempts login.Attempts
	claimed  login.Attempts // by the proxy of console.url, unless it is trusted
	provider *oidc.Provider // nil: none
	external rest.Transport // nil: none
	sessions *session.Store
	origins  http.CrossOriginProtection
	requests *endpoint.Slots
	streams  *endpoint.Slots
	changes  *endpoint.Slots
	routes   func() []endpoint.Route
	files    func() map[string]func() file
}

// New returns a Console. It starts no goroutine.
func New(o consoleconfig.Options) (*Console, error) {
	c := &Console{
		options: o, gate: login.NewGate(o.Listener, o.Self), sessions: session.NewStore(session.Lifetime(o.Sessions)),
		requests: endpoint.NewSlots(math.MaxInt32, requestsPerUserMax), // the admin listener bounds their sum
		streams:  endpoint.NewSlots(streamsMax, streamsPerUserMax), changes: endpoint.NewSlots(changesMax, changesPerUserMax),
		claimed: login.Attempts{FailuresMax: claimedFailuresMax},
		routes:  sync.OnceValue(routes), files: sync.OnceValue(listFiles),
	}
	if o.Registry != nil {
		var err error
		if c.external, err = schemaclient.ToURL(*o.Registry); err != nil {
			return nil, fmt.Errorf("console.schema.registry.url: %w", err)
		}
	}
	if o.URL == nil {
		return c, nil
	}
	if o.OIDC != nil {
		var err error
		if c.provider, err = oidc.New(*o.OIDC, o.URL.JoinPath(apiPath, callbackRoute).String()); err != nil {
			return nil, err
		}
	}
	return c, c.origins.AddTrustedOrigin(originOf(o.URL))
}

// Close ends all sessions, and waits until their clients are closed.
func (c *Console) Close() { c.sessions.Close() }

// Owns reports whether a request is for the console.
func (c *Console) Owns(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, filesPath) || r.URL.Path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html")
}

// Serve answers a request that the console owns. admitted is true if the request has the token or certificate that the
// admin listener requires, or if it requires none.
func (c *Console) Serve(w http.ResponseWriter, r *http.Request, admitted bool) {
	protect(w.Header())
	if name, ok := strings.CutPrefix(r.URL.Path, apiPath); !ok {
		c.serveFile(w, r)
	} else if err := c.serveAPI(w, r, name, admitted); err != nil {
		writeFailure(w, r, err)
	}
}
