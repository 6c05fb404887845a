// Package httpserver is what a node's HTTP listeners have in common: TLS, the limits of connections and of time, the
// handling of panics, and an orderly stop. It knows only an http.Handler.
//
// Run owns one goroutine per listener and one per connection, and returns when they have ended.
package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
)

const (
	// headerTimeout bounds a TLS handshake, and the arrival of a request's header.
	headerTimeout = 5 * time.Second
	// idleTimeout is longer than the interval between two scrapes of Prometheus.
	idleTimeout = 3 * time.Minute
)

// headerLinesMax bounds the lines of a request's header. Parsed, a short line takes twenty times its bytes.
const headerLinesMax = 500

// Options configures a Server. All are required unless their comment says otherwise.
type Options struct {
	// Name is the listener's name in the log, such as "admin.addr".
	Name string
	// Listeners are bound; Run closes them.
	Listeners []net.Listener
	// TLS is nil for plain HTTP.
	TLS     *tls.Config
	Handler http.Handler
	Logger  *slog.Logger
	// ProxyProtocol may be the zero value.
	ProxyProtocol ProxyProtocol
	// Brake keeps connections from growing faster than the memory is measured. It may be nil.
	Brake *headroom.Brake

	ConnectionsMax, HeaderBytesMax int
	// ReadTimeout bounds the arrival of a request, and WriteTimeout the time from its header to the end of the response.
	ReadTimeout, WriteTimeout time.Duration
	// Grace is how long requests in progress may take when the server stops.
	Grace time.Duration
	// Interrupt cancels their contexts at the beginning of that time, and not at its end.
	Interrupt bool
}

// Server is an HTTP listener. New, then Run once.
type Server struct {
	options     Options
	connections *connections
}

// New returns a Server. It starts nothing.
func New(o Options) *Server {
	return &Server{options: o, connections: newConnections(o.ConnectionsMax, o.Logger.With("listener", o.Name))}
}

// Connections returns how many connections are open.
func (s *Server) Connections() int { return s.connections.count() }

// FitConnections replaces Options.ConnectionsMax by what a measurement of the memory allows, within bounds.
func (s *Server) FitConnections(m headroom.Memory, least, most int) {
	s.connections.fit(m, least, most)
}

// connKey finds the connection in a request's context.
type connKey struct{}

// listenerKey finds the listener in a request's context.
type listenerKey struct{}

// ListenerOf returns the one of Options.Listeners at which a request has arrived.
func ListenerOf(r *http.Request) net.Listener {
	return r.Context().Value(listenerKey{}).(listener).Listener
}

// Attribute says whose request it is. If a request must make room for a new connection, it is one of the user who has the most.
func (s *Server) Attribute(r *http.Request, user string) {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	s.connections.attribute(conn, user)
}

// ServeHTTP passes a request to the handler, and turns its panic into a 500 response and a log line.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer func() {
		if p := recover(); p != nil {
			s.options.Logger.Error("panic in an HTTP request", "listener", s.options.Name, "path", r.URL.Path, "panic", p,
				"stack", string(debug.Stack()))
			http.Error(w, "this page has a bug; the log has more", http.StatusInternalServerError)
		}
	}()
	s.options.Handler.ServeHTTP(w, r)
}

// Run serves until ctx ends. It returns an error only if a listener was closed from outside.
func (s *Server) Run(ctx context.Context) error {
	o := &s.options
	requests, endRequests := context.WithCancel(context.WithoutCancel(ctx))
	defer endRequests()
	server := http.Server{
		Handler: s, ConnState: s.connections.changed,
		BaseContext:       func(l net.Listener) context.Context { return context.WithValue(requests, listenerKey{}, l) },
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		ReadHeaderTimeout: headerTimeout, ReadTimeout: o.ReadTimeout, WriteTimeout: o.WriteTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: o.HeaderBytesMax, MaxHeaderValueCount: headerLinesMax,
		// Anybody can send bad requests, so they are logged at debug level.
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var serving sync.WaitGroup
	errs := make([]error, len(o.Listeners))
	for i, l := range o.Listeners {
		serving.Go(func() {
			defer stop()
			if err := server.Serve(listener{l, o.TLS, o.Logger, o.Brake, &o.ProxyProtocol}); !errors.Is(err, http.ErrServerClosed) {
				errs[i] = err
			}
		})
	}
	<-ctx.Done()
	if o.Interrupt {
		endRequests()
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.Grace)
	defer cancel()
	if server.Shutdown(grace) != nil {
		_ = server.Close() // responses that are still unread are cut off
	}
	endRequests()
	serving.Wait()
	s.connections.served.Wait()
	return errors.Join(errs...)
}
