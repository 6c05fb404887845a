package httpserver

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// IsOnLoopback reports whether only this machine can connect to a listener.
func IsOnLoopback(l net.Listener) bool {
	bound, _ := netip.ParseAddrPort(l.Addr().String()) // the zero value is not on loopback
	return bound.Addr().IsLoopback()
}

// ForeignHost returns a request's host name if another site may have pointed it at this machine (DNS rebinding), or else
// "". No site can have an address, a name without a dot, or one below .localhost or .internal. own has further names in
// lower case, where * stands for all.
func ForeignHost(r *http.Request, own []string) string {
	host := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	if _, err := netip.ParseAddr(host); err == nil || slices.Contains(own, host) || slices.Contains(own, "*") ||
		!strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost") || strings.HasSuffix(host, ".internal") {
		return ""
	}
	return host
}
