package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/gateway/body"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/gateway/records"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/httpserver"
	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl"
)

const (
	// Listener is this listener's name in the audit log.
	Listener = "HTTP"
	// headerBytesMax has room for a large token.
	headerBytesMax = 64 << 10
	readTimeout    = 30 * time.Second
	// writeTimeout has room for a slow body or a long poll, and then for the cluster's answer.
	writeTimeout = 90 * time.Second
	// grace is how long requests in progress may take when the node stops.
	grace = 3 * time.Second
	// connectionBytes is the most that a connection holds besides its account: buffers, a header, and a small body.
	connectionBytes = 128 << 10
	// registryCallBytes is what a request to the registry holds before the size of its response is known.
	registryCallBytes = 4 << 20
)

// Access says who may use the listener.
type Access struct {
	// Anonymous serves requests without credentials, as User:ANONYMOUS.
	Anonymous bool
	// PlaintextLogins takes passwords and tokens from other machines without TLS.
	PlaintextLogins bool
	// MappingRules make users of certificates; nil means the whole subject.
	MappingRules *certificate.MappingRules
	// Proxies name the client for ACLs, the limits by address and the audit log. LoginProxies name it for the count of
	// failed logins, which grants no right.
	Proxies, LoginProxies login.Proxies
}

// addressOf returns the address of a request's client. Behind a proxy, the port is 0.
func (a *Access) addressOf(r *http.Request) netip.AddrPort {
	client, _ := a.Proxies.ClientOf(r)
	if client != login.PeerOf(r) {
		return netip.AddrPortFrom(client, 0)
	}
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the listeners are TCP
	return netip.AddrPortFrom(client, peer.Port())
}

// The services to which a Port can be limited.
const (
	Schemas = "schemas"
	Records = "records"
)

// Port is a bound listener.
type Port struct {
	net.Listener
	// Only is Schemas or Records, or "" if the port serves both.
	Only string
}

// Options is what a Server needs.
type Options struct {
	Access
	// Ports are closed by Run.
	Ports []Port
	// TLS is nil for plain HTTP.
	TLS *tls.Config
	// ProxyProtocol may be the zero value.
	ProxyProtocol httpserver.ProxyProtocol
	// ConnectionsMax bounds the connections. Memory may allow fewer.
	ConnectionsMax int
	Memory         *memory.Budget
	// Brake may be nil.
	Brake *headroom.Brake
	// Authenticator checks passwords and tokens. It is nil if none are taken.
	Authenticator *sasl.Replaceable
	// Registry returns the Schema Registry as a caller sees it.
	Registry func(model.Principal, acl.Claim, netip.AddrPort) rest.Transport
	// Records is closed by Run.
	Records *records.Gateway
	// Audit may be nil.
	Audit  *audit.Log
	Logger *slog.Logger
}

// Server is the listener. New, then Run once.
type Server struct {
	options Options
	http    *httpserver.Server
	// registryCalls bounds the requests that are at the registry.
	registryCalls memory.Turns
	logins        *logins
	requests      [len(services)]counters
}

// New returns a Server. It starts nothing.
func New(o Options) *Server {
	s := &Server{options: o, registryCalls: memory.NewTurns(o.Memory.Count(registryCallBytes))}
	s.logins = newLogins(&s.options)
	var listeners []net.Listener
	for _, port := range o.Ports {
		listeners = append(listeners, port)
	}
	s.http = httpserver.New(httpserver.Options{
		Name: "http.addr", Listeners: listeners, TLS: o.TLS, Handler: http.HandlerFunc(s.serve), Logger: o.Logger,
		ConnectionsMax: s.connectionsMin(), HeaderBytesMax: headerBytesMax,
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, Grace: grace, Brake: o.Brake, ProxyProtocol: o.ProxyProtocol,
	})
	return s
}

// connectionsMin returns how many connections are taken however much memory is in use.
func (s *Server) connectionsMin() int {
	return min(s.options.ConnectionsMax, s.options.Memory.Count(connectionBytes))
}

// FitConnections limits the connections by a measurement of the memory, and reports whether a later call could close any. A nil
// Server has none.
func (s *Server) FitConnections(m headroom.Memory) (hasSurplus bool) {
	if s != nil {
		s.http.FitConnections(m, s.connectionsMin(), s.options.ConnectionsMax)
	}
	return s != nil && s.http.Connections() > s.connectionsMin()
}

// Connections returns how many connections are open; 0 for a nil Server.
func (s *Server) Connections() int {
	if s == nil {
		return 0
	}
	return s.http.Connections()
}

// Run serves until ctx ends, and gives the requests in progress a moment to finish.
func (s *Server) Run(ctx context.Context) error {
	defer s.options.Records.Close()
	return s.http.Run(ctx)
}

func (s *Server) serve(to http.ResponseWriter, r *http.Request) {
	service, contentType := forRegistry, rest.ContentType
	if records.Owns(r.URL.Path) {
		service, contentType = forRecords, "application/json"
	}
	w := &statusWriter{ResponseWriter: to, status: http.StatusOK}
	defer s.requests[service].count(w, time.Now())
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err := s.dispatch(w, r, service); err != nil {
		refusal, ok := errors.AsType[*rest.Error](err)
		if !ok {
			refusal = &rest.Error{Code: http.StatusServiceUnavailable, Message: err.Error()}
		}
		if refusal.Status() == http.StatusUnauthorized {
			s.logins.challenge(w.Header())
		}
		records.WriteJSON(w, refusal.Status(), refusal)
	}
}

// dispatch answers a request, unless it returns an error.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request, service int) error {
	port := httpserver.ListenerOf(r).(Port)
	if err := cmp.Or(refuseWebPages(r), port.refuseOthers(service)); err != nil {
		return err
	}
	from := s.options.addressOf(r)
	who, err := s.logins.identify(w, r, from)
	if err != nil {
		return err
	}
	if who.Principal == model.AnonymousPrincipal() && r.TLS == nil && login.PeerOf(r).IsLoopback() && httpserver.IsOnLoopback(port) {
		if err := refuseForeignHost(r); err != nil {
			return err
		}
	}
	s.http.Attribute(r, who.Principal.String())
	account := s.options.Memory.Account(who.Principal.String())
	defer account.Release()
	content, registry := body.Open(r, account), s.registryFor(who, from)
	if service == forRecords {
		return s.options.Records.Serve(w, r, content, records.Caller{
			Principal: who.Principal, Claim: who.Claim, Address: from.Addr(), LoggedIn: who.Holds, Registry: registry, Memory: account,
		})
	}
	request := rest.Request{Method: r.Method, Target: r.URL.RequestURI(), NewFields: takesNewFields(r)}
	if len(request.Target) > rest.TargetBytesMax {
		return rest.Errorf(http.StatusRequestURITooLong, "The path and the query have more than %d bytes.", rest.TargetBytesMax)
	}
	if r.ContentLength != 0 {
		if request.Body, err = io.ReadAll(content); err != nil {
			return err
		}
	}
	response, refusal := memory.Build(r.Context(), account, &request, func() (response rest.Response, bytes int) {
		response, err = registry(r.Context(), request)
		if r.Method == http.MethodDelete { // which could not be repeated
			return response, 0
		}
		return response, len(response.Body)
	})
	if err = cmp.Or(refusal, err); err != nil {
		return err
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(response.Body)))
	w.WriteHeader(response.Status)
	_, _ = w.Write(response.Body) // an error means that the client has gone
	return nil
}

// registryFor returns the registry as a caller sees it, who has to take turns.
func (s *Server) registryFor(who sasl.Verdict, from netip.AddrPort) rest.Transport {
	registry := s.options.Registry(who.Principal, who.Claim, from)
	return func(ctx context.Context, r rest.Request) (rest.Response, error) {
		waiting, cancel := context.WithTimeout(ctx, turnWaitMax)
		defer cancel()
		release, err := s.registryCalls.Take(waiting, who.Principal.String())
		if err != nil {
			return rest.Response{}, rest.Errorf(http.StatusServiceUnavailable,
				"This node is busy with your other requests to the registry. Try again. Their number follows http.max.bytes.per.user.")
		}
		defer release()
		return registry(ctx, r)
	}
}

// takesNewFields reports whether a client ignores the fields that it does not know. Python's says so only in requests with a
// body, and franz-go's never does. Both need a version's GUID to name it in a record's header.
func takesNewFields(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Confluent-Accept-Unknown-Properties"), "true") ||
		r.Header.Get("Confluent-Client-Version") != "" || r.UserAgent() == "franz-go"
}
