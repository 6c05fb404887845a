// Package consoleconfig declares the web console's configuration. It is separate from package console so that a node
// can parse the console's settings without linking the console, as it does in chroniktest.
package consoleconfig

import (
	"log/slog"
	"net/url"
	"time"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/gateway/oidc"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Config has the settings that begin with "console.".
type Config struct {
	// URL is console.url, the address that users open, with a trailing slash; nil if not set.
	URL *url.URL
	// Proxies is console.trusted.proxies.
	Proxies login.Proxies
	// Anonymous is nil if the cluster has authentication.
	Anonymous *Anonymous
	// Listener is the zero value if users have to log in, but no listener supports that.
	Listener login.Listener
	Sessions Lifetime
	OIDC     *oidc.Config // nil: none
	// Registry is nil if the console uses the cluster's own schema registry.
	Registry *schemaclient.External
}

// Lifetime limits a session: Idle is console.session.idle.ms, and Max is console.session.max.ms.
type Lifetime struct{ Idle, Max time.Duration }

// Anonymous is what the console of a cluster without security allows.
type Anonymous struct{ Changes, Remote bool }

// Options is what a console needs from its node.
type Options struct {
	Config
	Node model.NodeID
	Self login.Self
	// Tickets is where this node redeems the console's tickets.
	Tickets *forward.Tickets
	// Memory is shared with http.addr.
	Memory *memory.Budget
	// HasHostACLs reports whether a principal's rights may depend on its address.
	HasHostACLs func(principal string) bool
	// ClusterID is called once the node is ready.
	ClusterID func() string
	// Ready is closed once the node serves clients.
	Ready  <-chan struct{}
	Logger *slog.Logger
}
