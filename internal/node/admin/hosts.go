package admin

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/node/httpserver"
)

// refuseForeignHosts keeps a web page from reading the pages through DNS rebinding, where nothing but loopback protects
// them. With TLS, the browser would refuse the certificate.
func (s *Server) refuseForeignHosts(pages http.Handler) http.Handler {
	o := &s.options
	if o.TLS != nil || o.TokenFile != "" || !httpserver.IsOnLoopback(o.Listeners[0]) {
		return pages
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch host := httpserver.ForeignHost(r, o.Hosts); {
		case host == "" || !mayBeBrowser(r):
			pages.ServeHTTP(w, r)
		case isProbe(r):
			pages.ServeHTTP(statusOnly{w}, r)
		default:
			text(w, http.StatusForbidden, fmt.Sprintf("admin.addr is on loopback, so it does not answer what may be a browser for the "+
				"host %.100q; use localhost, or add the name to admin.allowed.hosts\n", host))
		}
	})
}

// mayBeBrowser reports whether a request may come straight from a browser. A page can choose User-Agent and
// X-Forwarded-For, but not the header Connection, which its browser always sends as below. Without that header, a proxy and
// a program that names itself are taken at their word.
func mayBeBrowser(r *http.Request) bool {
	switch agent := r.UserAgent(); {
	case !r.ProtoAtLeast(1, 1) || r.Header.Get("Via") != "": // nor can a page choose these
		return false
	case r.Header.Get("Connection") == "keep-alive": // Apache's proxy and wget write Keep-Alive
		return true
	default:
		return !login.IsForwarded(r) && (agent == "" || strings.HasPrefix(agent, "Mozilla/"))
	}
}
