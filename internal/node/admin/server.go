package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/httpserver"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/host"
)

const (
	// connectionsMax is the default limit of open connections. Prometheus needs one, a person a few.
	connectionsMax = 64
	// pagesAtOnce is how many pages that cover every partition are built, and thus in memory, at a time. Others wait.
	pagesAtOnce = 4
	// readTimeout bounds how long a request may take to arrive.
	readTimeout = 10 * time.Second
	// writeTimeout bounds how long a response may take to be built and read. Profiles get their duration on top.
	writeTimeout = 30 * time.Second
	// headerBytesMax bounds a request, which has no body to speak of.
	headerBytesMax = 16 << 10
	// shutdownTimeout is how long responses in progress may take when the node stops. Clients can retry.
	shutdownTimeout = 250 * time.Millisecond
)

// Options has the sources of the pages. All are required unless their comment says otherwise. The functions are called
// for each request that needs them, from several goroutines.
type Options struct {
	// Listeners are bound; Run closes them.
	Listeners   []net.Listener
	Logger      *slog.Logger
	Node        model.NodeID
	Incarnation model.Incarnation
	// Image is the newest metadata that this node has applied; nil before there is
	// any.
	Image      func() *meta.Image
	Quorum     func() quorum.Status
	Partitions metrics.Partitions
	Groups     Groups
	// DiskErr returns why the data directory is fenced, or nil.
	DiskErr func() error
	// Full returns why producers are refused because a disk is full, or nil. The function may be nil.
	Full func() error
	// Fitness returns why the node cannot lead, and whether it is ready all the same. It may be nil.
	Fitness func() (reasons []string, ready bool)
	// OutOfTouch reports whether the node has stopped serving because it reaches neither a controller nor another broker.
	OutOfTouch func() bool
	Metrics    *metrics.Metrics
	// ConnectionsMax bounds the connections that are open; 0: 64.
	ConnectionsMax int
	// Changes returns the latest administrative changes, the newest first.
	Changes func() []change.Event
	// Host is what the node knows of itself and its machine.
	Host func() host.Page
	// TLS, if not nil, is used on the listeners. If it has a ClientAuth, the pages require a certificate that it
	// verifies.
	TLS *tls.Config
	// TokenFile, if not empty, has a bearer token that the pages require. If a certificate is accepted too, either will
	// do.
	TokenFile string
	// Secured says that the cluster has logins or ACLs. If neither a token nor a certificate is required, other machines
	// then get only health and metrics.
	Secured bool
	// ProxyProtocol may be the zero value.
	ProxyProtocol httpserver.ProxyProtocol
	// Hosts are further names, in lower case, under which browsers may read the pages on loopback; * stands for all.
	Hosts []string
	// Console is nil where none is served. Run closes it.
	Console Console
}

// Server is the admin listener. New, then Run once.
type Server struct {
	options Options
	http    *httpserver.Server

	pageSlots       chan struct{} // a semaphore of pagesAtOnce
	connections     func() int    // how many are open
	consoleRequests atomic.Int64  // requests that the console is answering

	tokenUnusable atomic.Bool // it was logged that the file of the token cannot be used

	blocked, contended *contention
}

// New checks the options. It starts nothing.
func New(o Options) (*Server, error) {
	if len(o.Listeners) == 0 || o.Logger == nil || o.Image == nil || o.Quorum == nil || o.Partitions == nil ||
		o.DiskErr == nil || o.Metrics == nil || o.Changes == nil || o.Groups == nil || o.Host == nil || o.OutOfTouch == nil {
		return nil, errors.New("admin: an option is missing")
	}
	if o.TokenFile != "" {
		if _, err := readToken(o.TokenFile); err != nil {
			return nil, err
		}
	}
	o.TLS = certificateOptional(o.TLS)
	o.ConnectionsMax = cmp.Or(o.ConnectionsMax, connectionsMax)
	s := &Server{
		options: o, pageSlots: make(chan struct{}, pagesAtOnce),
		blocked: blockProfile(), contended: mutexProfile(),
	}
	s.http = httpserver.New(httpserver.Options{
		Name: "admin.addr", Listeners: o.Listeners, TLS: o.TLS, Handler: s.routes(), Logger: o.Logger,
		ConnectionsMax: o.ConnectionsMax, HeaderBytesMax: headerBytesMax, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		Grace: shutdownTimeout, Interrupt: true, ProxyProtocol: o.ProxyProtocol,
	})
	s.connections = s.http.Connections
	return s, nil
}

func (o *Options) full() error {
	if o.Full == nil {
		return nil
	}
	return o.Full()
}

// Run serves until ctx ends. It then cancels the requests in progress, and sends their responses for a moment longer.
// It returns an error only if a listener was closed from outside.
func (s *Server) Run(ctx context.Context) error {
	if s.options.Console != nil {
		closeConsole := sync.OnceFunc(s.options.Console.Close)
		defer closeConsole()
		defer context.AfterFunc(ctx, closeConsole)()
	}
	return s.http.Run(ctx)
}
