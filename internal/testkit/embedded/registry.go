package embedded

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
)

// registry is the one address of the Schema Registry. It picks a node for each request, so a client's connection
// outlasts the nodes.
type registry struct {
	listener net.Listener
	server   http.Server
}

func newRegistry(target func() string) (*registry, error) {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", anyLoopbackPort)
	if err != nil {
		return nil, err
	}
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			if to, err := url.Parse(target()); err == nil {
				r.Out.URL.Scheme, r.Out.URL.Host = to.Scheme, to.Host
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprint(w, `{"error_code":503,"message":"No node answers at its http.addr; restart the nodes, or heal the network"}`)
		},
	}
	return &registry{listener: listener, server: http.Server{Handler: proxy, ReadHeaderTimeout: waitMax}}, nil
}

// serve returns after close. The errors of both say only that the listener is closed.
func (r *registry) serve() { _ = r.server.Serve(r.listener) }
func (r *registry) close() { _ = r.server.Close() }

// RegistryURL returns the URL of the Schema Registry and of records over HTTP.
func (c *Cluster) RegistryURL() string { return "http://" + c.registry.listener.Addr().String() }

// httpURL returns the HTTP listener of a node that serves and is not cut off, or "".
func (c *Cluster) httpURL() string {
	cutOff := c.cutOff()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.process != nil && n.process.Serving() && !slices.Contains(cutOff, n) {
			return n.process.Broker.HTTPURL()
		}
	}
	return ""
}
