package config

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/proxy"
)

// authenticates reports whether every client of a listener must authenticate.
func authenticates(l Listener) bool {
	return l.SASL != nil || requiresCertificate(&l)
}

// unauthenticatedWarning names the listeners that other machines can use without authentication.
func unauthenticatedWarning(_ given, c *Config) string {
	open := exposedListeners(c, func(l Listener) bool { return !authenticates(l) })
	if open == "" {
		return ""
	}
	may := "read, write and delete everything"
	if c.Authorizer != nil {
		may = "do all that User:ANONYMOUS may"
	}
	local := "listen on localhost"
	if c.InImage { // no published port reaches a container's loopback
		local = "publish the port on 127.0.0.1 only"
	}
	return fmt.Sprintf("clients on other machines need not authenticate, and may %s, at %s: %s, or use SASL_SSL, "+
		"or SSL with ssl.client.auth=required (chronik-server init sets that up)", may, open, local)
}

// plaintextLoginWarning names the listeners on which other machines log in without TLS. SCRAM sends no password, but
// enough for an offline guessing attack.
func plaintextLoginWarning(_ given, c *Config) string {
	open := exposedListeners(c, func(l Listener) bool { return l.SASL != nil && l.TLS == nil })
	if open == "" {
		return ""
	}
	return fmt.Sprintf("logins cross the network without TLS at %s: an eavesdropper can read records, PLAIN passwords and tokens, "+
		"and guess SCRAM passwords; use SASL_SSL", open)
}

// exposedListeners lists the matching listeners that other machines can reach.
func exposedListeners(c *Config, ofKind func(Listener) bool) string {
	var open []string
	for _, l := range c.Listeners {
		if ofKind(l) && slices.ContainsFunc(l.Binds, func(bind string) bool { return isReachable(bind, l.Proxies) }) {
			open = append(open, l.Name+" ("+l.Binds[0]+")")
		}
	}
	return strings.Join(open, ", ")
}

// adminWarning warns if other machines can reach an admin listener that lacks authentication or TLS.
func adminWarning(_ given, c *Config) string {
	switch a := c.Admin; {
	case a.Addr == "" || !isReachable(a.Addr, a.ProxyProtocol):
	case a.TokenFile == "" && (a.TLS == nil || !a.TLS.Trust.Given()):
		open := "metrics and debug pages"
		if c.ClosesDebugPages() {
			open = "metrics"
		}
		return fmt.Sprintf("%s at %s are open to other machines: set admin.token.file or "+
			"admin.ssl.truststore.location, or have admin.addr on localhost", open, a.Addr)
	case a.TLS == nil:
		return fmt.Sprintf("the token of admin.token.file crosses the network without TLS at %s: set admin.ssl.keystore.location", a.Addr)
	}
	return ""
}

// clusterPortWarning warns of a cluster port that admits anybody. A private network is good enough only for a cluster that also
// trusts all its clients. For any other, only cluster.ssl.required=false gets this far.
func clusterPortWarning(_ given, c *Config) string {
	switch {
	case c.Cluster == nil || !c.Cluster.admitsAnybody():
	case c.Cluster.Open && isExposed(c.Cluster.Bind[0]) && (c.HasSecurity() || c.Cluster.TLS != nil || c.Cluster.Secrets != nil):
		return fmt.Sprintf("THE CLUSTER IS NOT SECURED: %s=false keeps the cluster port %s open, and whoever reaches it can read and "+
			"change everything, past all passwords and ACLs; leave that out once every node has %s, or the cluster.ssl.* files",
			tlsRequiredSetting, c.Cluster.Bind[0], secretSetting)
	case !c.HasSecurity() && !isPrivate(hostOf(c.Cluster.Bind[0])):
		return fmt.Sprintf("the cluster port %s is open to the network without TLS: whoever reaches it can read and change everything; "+
			"give all nodes the same %s, or bind it to a private address with raft.addr", c.Cluster.Bind[0], secretSetting)
	}
	return ""
}

// isExposed reports whether other machines can reach a bind address, host:port.
func isExposed(bind string) bool { return !isLocalOnly(hostOf(bind)) }

// isReachable reports whether other machines can reach a bind address, directly or through a proxy.
func isReachable(bind string, proxies proxy.Trusted) bool { return isExposed(bind) || len(proxies) > 0 }

// hostOf returns the host of host:port, or "" if the address has another form.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}
