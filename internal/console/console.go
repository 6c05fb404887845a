package console

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/console/login"
	"github.com/chronik/chronik/internal/console/oidc"
	"github.com/chronik/chronik/internal/console/session"
	"github.com/chronik/chronik/internal/model"
)

const (
	filesPath = "/console/"
	apiPath   = filesPath + "api/"
)

// Config has the settings that begin with "console.".
type Config struct {
	// URL is the address that people use, with a slash at its end; nil: not given.
	URL *url.URL
	// Anonymous is nil where the cluster has security.
	Anonymous *Anonymous
	// Listener is the zero value where people have to log in, and no listener lets them.
	Listener login.Listener
	Sessions session.Lifetime
	OIDC     *oidc.Config // nil: none
}

// Anonymous is what the console of a cluster without security allows.
type Anonymous struct{ Changes, Remote bool }

// Options is what a Console needs.
type Options struct {
	Config
	Node model.NodeID
	Self login.Self
	// Ready is closed once the node serves clients.
	Ready  <-chan struct{}
	Logger *slog.Logger
}

// Console answers browsers. Its methods may be called concurrently.
type Console struct {
	options  Options
	gate     *login.Gate
	attempts login.Attempts
	provider *oidc.Provider // nil: none
	sessions *session.Store
	origins  http.CrossOriginProtection
	streams  chan struct{} // capacity streamsMax: those that run
	changes  chan struct{} // capacity changesMax: those being made
	routes   func() []endpoint.Route
	files    func() map[string]func() file
}

// New starts nothing.
func New(o Options) (*Console, error) {
	c := &Console{
		options: o, gate: login.NewGate(o.Listener, o.Self), sessions: session.NewStore(o.Sessions),
		streams: make(chan struct{}, streamsMax), changes: make(chan struct{}, changesMax),
		routes: sync.OnceValue(routes), files: sync.OnceValue(listFiles),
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

// Serve answers a request that the console owns. admitted says that the request has the token or
// certificate that the admin listener asks for, if it asks for any.
func (c *Console) Serve(w http.ResponseWriter, r *http.Request, admitted bool) {
	protect(w.Header())
	if name, ok := strings.CutPrefix(r.URL.Path, apiPath); !ok {
		c.serveFile(w, r)
	} else if err := c.serveAPI(w, r, name, admitted); err != nil {
		writeFailure(w, r, err)
	}
}
