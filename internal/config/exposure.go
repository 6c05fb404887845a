package config

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
)

// authenticates reports whether every client of a listener has to show who it is.
func authenticates(l Listener) bool {
	return l.SASL != nil || l.TLS != nil && l.TLS.ClientAuth == tls.RequireAndVerifyClientCert
}

// openWarning names the listeners that other machines reach, and where clients need not
// show who they are.
func openWarning(_ given, c *Config) string {
	open := openListeners(c, func(l Listener) bool { return !authenticates(l) })
	if open == "" {
		return ""
	}
	may := "read, write and delete everything"
	if c.Authorizer != nil {
		may = "do all that User:ANONYMOUS may"
	}
	return fmt.Sprintf("clients of other machines need not show who they are, and may %s, at %s: listen on localhost, or speak SASL_SSL, or SSL with ssl.client.auth=required (chronik-server init sets that up)", may, open)
}

// clearWarning names the listeners at which other machines log in without TLS. SCRAM sends no
// password, but enough to try guesses against.
func clearWarning(_ given, c *Config) string {
	open := openListeners(c, func(l Listener) bool { return l.SASL != nil && l.TLS == nil })
	if open == "" {
		return ""
	}
	return fmt.Sprintf("logins cross the network without TLS at %s: whoever listens reads records, passwords of PLAIN and tokens, and can try out those of SCRAM; speak SASL_SSL", open)
}

// openListeners lists those of a kind that other machines reach.
func openListeners(c *Config, ofKind func(Listener) bool) string {
	var open []string
	for _, l := range c.Listeners {
		if ofKind(l) && slices.ContainsFunc(l.Binds, isOpen) {
			open = append(open, l.Name+" ("+l.Binds[0]+")")
		}
	}
	return strings.Join(open, ", ")
}

// pagesWarning is for metrics and debug pages that other machines reach.
func pagesWarning(_ given, c *Config) string {
	switch a := c.Admin; {
	case a.Addr == "" || !isOpen(a.Addr):
	case a.TokenFile == "" && (a.TLS == nil || !a.TLS.Trust.Given()):
		return fmt.Sprintf("metrics and debug pages at %s are open to other machines: set admin.token.file or admin.ssl.truststore.location, or have admin.addr on localhost", a.Addr)
	case a.TLS == nil:
		return fmt.Sprintf("the token of admin.token.file crosses the network without TLS at %s: set admin.ssl.keystore.location", a.Addr)
	}
	return ""
}

// nodesWarning is for a cluster port without certificates. A private network is good enough only
// for a cluster that trusts all its clients, too.
func nodesWarning(_ given, c *Config) string {
	if c.Cluster == nil || c.Cluster.TLS != nil {
		return ""
	}
	bind, files := c.Cluster.Bind[0], strings.Join(tlsSettings[:], ", ")
	switch {
	case isOpen(bind) && c.hasSecurity():
		return fmt.Sprintf("THE CLUSTER IS NOT SECURED: the cluster port %s is open to other machines without certificates, and whoever reaches it can read and change everything, past all passwords and ACLs; set %s (chronik-server init makes them)", bind, files)
	case !isPrivate(hostOf(bind)):
		return fmt.Sprintf("the cluster port %s is open to the network without TLS: whoever reaches it can read and change everything; set %s, or bind it to a private address with raft.addr", bind, files)
	}
	return ""
}

// isOpen reports whether other machines reach an address to open, host:port.
func isOpen(bind string) bool { return !isLoopback(hostOf(bind)) }

// hostOf is the host of host:port; "" of anything else.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}
