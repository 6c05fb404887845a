package config

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
)

// The origins of the cluster port's address that are not where a setting was given.
const (
	controllerOrigin = "controller.listener.names"
	defaultOrigin    = "the default of raft.addr"
)

// clusterEndpoint is where the other nodes connect to: raft.addr, or else what says
// the same in Kafka's terms.
func clusterEndpoint(g given, nodes []nodeAddress, self int, l listening, asked bool) (bind endpoint, origin string, err error) {
	v, ok := g.get("raft.addr")
	switch {
	case ok:
		text := strings.TrimSpace(v.Text)
		bind, err = parseAddress(text, text, "host:port")
		if err != nil {
			return endpoint{}, "", fmt.Errorf("%s: raft.addr: %w", v.Origin, err)
		}
		origin = v.Origin
	case len(l.controllers) > 0:
		bind, origin = l.controllers[0], controllerOrigin
	case self >= 0 && !g.hasAny("peers"):
		bind, origin = nodes[self].address, votersSetting
	case len(nodes) > 0 && !g.hasAny("peers"): // one of Kafka's brokers, of which a machine may have several
		bind, origin = endpoint{host: "localhost", port: besideClients(l.bound[0].port)}, defaultOrigin
	default:
		text := g.text("raft.addr")
		bind, err = parseAddress(text, text, "host:port")
		if err != nil {
			panic("config: BUG: the default of raft.addr: " + err.Error())
		}
		origin = defaultOrigin
	}
	for _, e := range l.bound {
		if bind.collides(e) {
			return endpoint{}, "", fmt.Errorf("the cluster port %s (raft.addr) and listener %s share port %d; give each a port of its own with %s or --kafka-port",
				bind.address(), e.name, e.port, option("raft.addr", asked))
		}
	}
	return bind, origin, nil
}

// clusterPortAbove is how far the cluster port lies above that of clients, where nothing
// says where it is: 9192 beside 9092.
const clusterPortAbove = 100

func besideClients(port uint16) uint16 {
	if port == 0 || port > math.MaxUint16-clusterPortAbove {
		return 0
	}
	return port + clusterPortAbove
}

// Option is how a setting of the cluster is given to a node that was started as this one:
// the flags that raft-cluster has do not exist without it.
func (c *Cluster) Option(setting string) string {
	if setting == "peers" && !c.Command {
		return c.PeersSetting
	}
	return option(setting, c.Command)
}

func option(setting string, command bool) string {
	if flag, ok := FlagOf(setting); ok && command {
		return "--" + flag
	}
	return setting
}

// checkPeer refuses a peer that could not be, or could not find, another node.
func checkPeer(n nodeAddress, bind endpoint, origin string, from value, asked bool) error {
	local := isLoopback(n.address.host)
	if local && n.address.port == bind.port && (isLoopback(bind.host) || isEverywhere(bind.host)) {
		return fmt.Errorf("%s: %s is the address of this node's own cluster port (raft.addr, %s); on one machine each node needs a port of its own",
			from.Origin, n, bind.address())
	}
	if !local && origin == defaultOrigin {
		return fmt.Errorf("%s: node %s is on another machine, which cannot reach this one at %s; set %s to an address that it reaches, such as 0.0.0.0:%d",
			from.Origin, n, bind.address(), option("raft.addr", asked), bind.port)
	}
	return nil
}

// tlsSettings are given together, or not at all.
var tlsSettings = [...]string{"cluster.ssl.certificate.file", "cluster.ssl.key.file", "cluster.ssl.ca.file"}

// tlsDetails say more of TLS between nodes.
var tlsDetails = [...]string{"cluster.ssl.key.password", "cluster.ssl.keystore.password", "cluster.ssl.truststore.password", tlsRequiredSetting}

const tlsRequiredSetting = "cluster.ssl.required"

func clusterTLS(g given) (*ClusterTLS, error) {
	missing := ""
	for _, name := range tlsSettings {
		if !g.hasAny(name) {
			missing = name
		}
	}
	switch {
	case missing == "":
		return &ClusterTLS{
			CertificateFile: g.text(tlsSettings[0]), KeyFile: g.text(tlsSettings[1]), CAFile: g.text(tlsSettings[2]),
			KeyPassword: g.text("cluster.ssl.key.password"), StorePassword: g.text("cluster.ssl.keystore.password"),
			CAPassword: g.text("cluster.ssl.truststore.password"), Optional: !truth(g, tlsRequiredSetting),
		}, nil
	case g.hasAny(tlsSettings[:]...):
		return nil, fmt.Errorf("%s is missing; %s are given together, or none of them", missing, strings.Join(tlsSettings[:], ", "))
	}
	return nil, nil
}

func clusterWarnings(others []nodeAddress, l listening) []string {
	var all []string
	elsewhere := slices.IndexFunc(others, func(n nodeAddress) bool { return !isLoopback(n.address.host) })
	for _, told := range l.listeners {
		if elsewhere >= 0 && isLoopback(told.AdvertisedHost) {
			all = append(all, fmt.Sprintf("node %s is on another machine, and clients of listener %s are told to find this one at %s: those of other machines will not; set --advertised-addr or advertised.listeners",
				others[elsewhere], told.Name, told.AdvertisedHost))
		}
	}
	return all
}

// isPrivate reports whether a host is an address that the internet does not reach.
func isPrivate(host string) bool {
	if isLoopback(host) {
		return true
	}
	a, err := netip.ParseAddr(host)
	return err == nil && (a.Unmap().IsPrivate() || a.Unmap().IsLinkLocalUnicast())
}
