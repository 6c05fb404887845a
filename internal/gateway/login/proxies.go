package login

import (
	"iter"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/loopback"
)

// Proxies are the networks of the reverse proxies whose entries in X-Forwarded-For are believed.
type Proxies []netip.Prefix

// ClientOf returns the address that a request comes from. It follows X-Forwarded-For from its end, for as long as a
// trusted proxy has written the entry, and so never reaches what the client itself has sent. known is false if that ends
// at a proxy, whose address it then returns.
func (p Proxies) ClientOf(r *http.Request) (client netip.Addr, known bool) {
	client = PeerOf(r)
	if known = !IsForwarded(r); known || !p.has(client) {
		return client, known
	}
	for hop := range hops(r) {
		if !hop.IsValid() {
			return client, false
		}
		client, known = hop, true
		if !p.has(hop) {
			break
		}
	}
	return client, known
}

func (p Proxies) has(address netip.Addr) bool {
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(address) })
}

// hops yields the entries of X-Forwarded-For, the last first. One that cannot be read is invalid.
func hops(r *http.Request) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, list := range slices.Backward(r.Header.Values("X-Forwarded-For")) {
			for end := len(list); end >= 0; {
				comma := strings.LastIndexByte(list[:end], ',')
				text := strings.TrimSpace(list[comma+1 : end])
				hop, err := netip.ParseAddr(text)
				if err != nil { // some proxies add the port
					withPort, _ := netip.ParseAddrPort(text)
					hop = withPort.Addr()
				}
				if !yield(hop.Unmap().WithZone("")) {
					return
				}
				end = comma
			}
		}
	}
}

// IsForwarded detects a proxy by its headers, or by HTTP/1.0, which nginx uses and browsers do not.
func IsForwarded(r *http.Request) bool {
	return !r.ProtoAtLeast(1, 1) || slices.ContainsFunc([]string{
		"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip",
	},
		func(name string) bool { return len(r.Header[name]) > 0 })
}

// IsLocal reports whether a request comes directly from this machine, under a loopback host name. That excludes a proxy on
// this machine, and a web page that has pointed its own name here.
func IsLocal(r *http.Request) bool {
	return PeerOf(r).IsLoopback() && loopback.Is(strings.ToLower((&url.URL{Host: r.Host}).Hostname())) && !IsForwarded(r)
}

// PeerOf returns the address at the other end of a request's connection.
func PeerOf(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is not on loopback
	return peer.Addr().Unmap().WithZone("")
}
