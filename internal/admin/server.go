package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/doctor/host"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/metrics"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/quorum"
)

const (
	// connectionsMax is how many connections are open at most, where nobody says otherwise;
	// further ones are closed. A Prometheus needs one, a person a few.
	connectionsMax = 64
	// refusedEvery is how often it is logged that connections were closed for that.
	refusedEvery = 10 * time.Second
	// pagesAtOnce is how many of the pages that look at every partition are made at a
	// time, and so in memory; others wait.
	pagesAtOnce = 4
	// headerTimeout and readTimeout bound how long a request may take to arrive.
	headerTimeout = 5 * time.Second
	readTimeout   = 10 * time.Second
	// writeTimeout bounds how long an answer may take to be made and read; profiles
	// get the time that they measure for on top.
	writeTimeout = 30 * time.Second
	// idleTimeout is longer than Prometheus lets pass between two scrapes.
	idleTimeout = 3 * time.Minute
	// headerBytesMax bounds a request, which has no body to speak of.
	headerBytesMax = 16 << 10
	// stopMax is how long answers in progress may take when the node stops: whoever
	// asked can ask again.
	stopMax = 250 * time.Millisecond
)

// Options is what a Server shows. All of it is needed; the functions are called for
// each request that needs them, from several goroutines.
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
	// DiskErr is why the data directory is fenced; nil where it is not.
	DiskErr func() error
	// Full is why producers are refused, for a disk that is full; nil where none is. It may
	// be nil itself.
	Full    func() error
	Metrics *metrics.Metrics
	// ConnectionsMax bounds the connections that are open; 0: 64.
	ConnectionsMax int
	// Changes are api.Handler's.
	Changes func() []slog.Record
	// Host is what the node knows of itself and its machine.
	Host func() host.Page
	// TLS, if not nil, is spoken on the listeners. With a ClientAuth, the pages ask for a
	// certificate that it verifies.
	TLS *tls.Config
	// TokenFile, if not empty, has a bearer token that the pages ask for. Where they ask for a
	// certificate too, either will do.
	TokenFile string
	// Console is nil where none is served. Run closes it.
	Console Console
}

// Server is the admin listener. New, then Run once.
type Server struct {
	options Options
	http    http.Server

	turns       chan struct{}  // capacity pagesAtOnce: those being made
	open        sync.WaitGroup // connections
	connections atomic.Int64
	browsing    atomic.Int64 // requests that the console is answering
	refused     atomic.Int64 // when it was last logged that one was; Unix nanoseconds

	tokenUnusable atomic.Bool // it was logged that the file of the token cannot be used

	blocked, contended *contention
}

// New checks the options. It starts nothing.
func New(o Options) (*Server, error) {
	if len(o.Listeners) == 0 || o.Logger == nil || o.Image == nil || o.Quorum == nil || o.Partitions == nil ||
		o.DiskErr == nil || o.Metrics == nil || o.Changes == nil || o.Groups == nil || o.Host == nil {
		return nil, errors.New("admin: an option is missing")
	}
	if o.TokenFile != "" {
		if _, err := readToken(o.TokenFile); err != nil {
			return nil, err
		}
	}
	o.TLS = certificateOptional(o.TLS)
	o.ConnectionsMax = cmp.Or(o.ConnectionsMax, connectionsMax)
	s := &Server{options: o, turns: make(chan struct{}, pagesAtOnce), blocked: blocked(), contended: contended()}
	s.http = http.Server{
		Handler:           s.routes(),
		ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: headerBytesMax,
		ConnState:      s.connState,
		// Bad requests of strangers are not worth more than debug level.
		ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}
	return s, nil
}

func (o *Options) full() error {
	if o.Full == nil {
		return nil
	}
	return o.Full()
}

// connState counts connections. The server tells of a new one before it serves it, so
// that after the last listener is closed the count only falls.
func (s *Server) connState(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		s.open.Add(1)
		if s.connections.Add(1) > int64(s.options.ConnectionsMax) {
			s.tellRefused(c)
			_ = c.Close() // its first read fails then
		}
	case http.StateClosed, http.StateHijacked:
		s.connections.Add(-1)
		s.open.Done()
	case http.StateActive, http.StateIdle:
	}
}

func (s *Server) tellRefused(c net.Conn) {
	last, now := s.refused.Load(), time.Now().UnixNano()
	if last != 0 && now-last < int64(refusedEvery) || !s.refused.CompareAndSwap(last, now) {
		return
	}
	s.options.Logger.Warn("refused a connection to the admin listener: there are too many", "remote", c.RemoteAddr().String(),
		"max", s.options.ConnectionsMax, "advice", "see who keeps connections open there; a thirty-second of the process's open files (ulimit -n) are for them, and 64 at most")
}

// Run serves until ctx ends; then the requests in progress are told so by their
// contexts, and what they answer is still sent for a moment. It returns an error only
// where a listener was closed under it.
func (s *Server) Run(ctx context.Context) error {
	requests, endRequests := context.WithCancel(context.WithoutCancel(ctx))
	defer endRequests()
	s.http.BaseContext = func(net.Listener) context.Context { return requests }

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var serving sync.WaitGroup
	errs := make([]error, len(s.options.Listeners))
	for i, l := range s.options.Listeners {
		if s.options.TLS != nil {
			l = tls.NewListener(l, s.options.TLS)
		}
		serving.Go(func() {
			defer stop()
			if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				errs[i] = err
			}
		})
	}
	<-ctx.Done()
	endRequests()
	if s.options.Console != nil {
		s.options.Console.Close()
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopMax)
	defer cancel()
	if s.http.Shutdown(grace) != nil {
		_ = s.http.Close() // who has not read the answer by now does not get it
	}
	serving.Wait()
	s.open.Wait()
	return errors.Join(errs...)
}
