package config

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
)

// The origins of the cluster port's address, other than the place where a setting was given.
const (
	controllerOrigin = "controller.listener.names"
	defaultOrigin    = "the default of raft.addr"
	derivedOrigin    = "the listener between brokers"
)

// clusterEndpoint returns the address of the cluster port: raft.addr, or else its equivalent among Kafka's settings.
func clusterEndpoint(g given, nodes []nodeAddress, self int, l listenerDecision, asked bool) (bind endpoint, origin string, err error) {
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
	case len(nodes) > 0 && !g.hasAny("peers"): // a Kafka broker that is not a voter; a machine may have several
		bind, origin = endpoint{host: "localhost", port: defaultClusterPort(l.bound[0].port)}, defaultOrigin
		between := l.bound[interBrokerListener(g, l.listeners)]
		if !isLocalOnly(between.host) && slices.ContainsFunc(nodes, func(n nodeAddress) bool { return !isLocalOnly(n.address.host) }) {
			bind, origin = endpoint{host: between.host, port: defaultClusterPort(between.port)}, derivedOrigin
		}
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
			return endpoint{}, "", fmt.Errorf(
				"the cluster port %s (raft.addr) and listener %s share port %d; give each a port of its own with %s or --kafka-port",
				bind.address(), e.name, e.port, option("raft.addr", asked))
		}
	}
	return bind, origin, nil
}

// clusterPortOffset is how far the default cluster port is above the client port: 9192 for 9092.
const clusterPortOffset = 100

func defaultClusterPort(port uint16) uint16 {
	if port == 0 || port > math.MaxUint16-clusterPortOffset {
		return 0
	}
	return port + clusterPortOffset
}

// Option returns how to give a cluster setting to this node, for messages: as a flag if it was started by
// raft-cluster, and otherwise by the setting's name.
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

// checkPeer rejects a peer that has this node's own address, or that cannot reach this node.
func checkPeer(n nodeAddress, bind endpoint, origin string, from value, asked bool) error {
	local := isLocalOnly(n.address.host)
	if local && n.address.port == bind.port && (isLocalOnly(bind.host) || isWildcard(bind.host)) {
		return fmt.Errorf("%s: %s is the address of this node's own cluster port (raft.addr, %s); "+
			"on one machine each node needs a port of its own",
			from.Origin, n, bind.address())
	}
	if !local && origin == defaultOrigin {
		return fmt.Errorf("%s: node %s is on another machine, which cannot reach this one at %s; set %s to an address that it reaches, "+
			"such as 0.0.0.0:%d",
			from.Origin, n, bind.address(), option("raft.addr", asked), bind.port)
	}
	return nil
}

// tlsSettings enable TLS between nodes. They must be given together.
var tlsSettings = [...]string{"cluster.ssl.certificate.file", "cluster.ssl.key.file", "cluster.ssl.ca.file"}

// tlsDetails are the optional settings of TLS between nodes.
var tlsDetails = [...]string{"cluster.ssl.key.password", "cluster.ssl.keystore.password", "cluster.ssl.truststore.password",
	tlsRequiredSetting}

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
			CAPassword: g.text("cluster.ssl.truststore.password"),
		}, nil
	case g.hasAny(tlsSettings[:]...):
		return nil, fmt.Errorf("%s is missing; %s are given together, or none of them", missing, strings.Join(tlsSettings[:], ", "))
	}
	return nil, nil
}

func clusterWarnings(others []nodeAddress, l listenerDecision) []string {
	var all []string
	elsewhere := slices.IndexFunc(others, func(n nodeAddress) bool { return !isLocalOnly(n.address.host) })
	for _, advertisedAs := range l.listeners {
		if elsewhere >= 0 && isLocalOnly(advertisedAs.AdvertisedHost) {
			all = append(all, fmt.Sprintf("node %s is on another machine, and clients of listener %s are told to find this one at %s: "+
				"those of other machines will not; set --advertised-addr or advertised.listeners",
				others[elsewhere], advertisedAs.Name, advertisedAs.AdvertisedHost))
		}
	}
	return all
}

// isPrivate reports whether a host is a loopback, private or link-local address.
func isPrivate(host string) bool {
	if isLocalOnly(host) {
		return true
	}
	a, err := netip.ParseAddr(host)
	return err == nil && (a.Unmap().IsPrivate() || a.Unmap().IsLinkLocalUnicast())
}
