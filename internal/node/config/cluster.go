package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Cluster is what a node knows about its cluster at startup.
type Cluster struct {
	// Bind lists the addresses to open for other nodes, as in Listener.Binds.
	Bind []string
	// Advertised is the host:port that other nodes are told to connect to; "" means Bind.
	Advertised string
	// Derived is set if no setting gives the cluster port, so that it lies beside the listener between brokers. Advertised then has
	// that listener's host, which may lead to a published port instead of this machine.
	Derived bool
	// ControllerOnly is process.roles=controller. A node that has been a broker, and has listeners for clients, is refused.
	ControllerOnly bool
	// Open is cluster.ssl.required=false: the cluster port also takes nodes that lack a proof.
	Open bool
	// Peers lists other nodes, sorted by id: all voters of a new cluster, or any nodes of an existing one. It may be empty.
	Peers []Peer
	// Bootstrap starts a new cluster of this node and its peers, if the data directory is empty.
	Bootstrap bool
	// Agreement starts a new cluster once all peers confirm that their data directories are empty too, and that they
	// have the same list of nodes.
	Agreement bool
	// Exists is no setting. It is set for the next run of a node with an empty data directory, which a node of its cluster has called.
	Exists bool
	// AutoJoin lets a voter that has lost its data directory join again without an operator.
	AutoJoin bool
	// Absent lists the brokers of an adopted Kafka cluster that its first start does not wait for.
	Absent []model.NodeID
	// Command is set if the node was started by raft-cluster, which has flags for these settings.
	Command bool
	// PeersSetting names the source of Peers: peers or controller.quorum.voters.
	PeersSetting string
	// TLS and Secrets are the proofs of nodes. If both are nil, nodes talk to each other in plaintext.
	TLS     *ClusterTLS
	Secrets *ClusterSecrets
	// Heartbeat is the interval of this node's heartbeats, and Session the controller's timeout for them: at least
	// three intervals.
	Heartbeat, Session time.Duration
}

// ClusterTLS names the files with which nodes authenticate each other.
type ClusterTLS struct {
	CertificateFile, KeyFile, CAFile       string
	StorePassword, KeyPassword, CAPassword string
	// AnyHost takes the certificate of a dialed node for whatever host it is, as an empty ssl.endpoint.identification.algorithm asks.
	AnyHost bool
	// Stores, if not nil, replaces the files.
	Stores *NodeStores
}

const (
	votersSetting = "controller.quorum.voters"

	aloneReason      = "this is a single node: neither raft-cluster nor peers makes it part of a cluster"
	votersReason     = "peers is set, and names the nodes of the cluster instead"
	controllerReason = "chronik's nodes use their own protocol between each other, at raft.addr; no listener is opened for controllers"
)

// clusterDecision is the result of decideCluster.
type clusterDecision struct {
	cluster  *Cluster // nil for a single node
	ignored  []Ignored
	warnings []string
	refusals []string
	ifAlone  error // see Config.IfAlone
}

// decideCluster determines the other nodes and the cluster port. The node is part of a cluster if the command line
// asks for it, if peers is set, or if controller.quorum.voters names other nodes, as it does in a Kafka cluster's
// files. It is a single node only if nothing suggests that there are others, since two nodes that do not know of each
// other would both accept records.
func decideCluster(g given, asked bool, l listenerDecision) (clusterDecision, error) {
	nodes, from, err := clusterNodes(g)
	switch {
	case err != nil:
		return clusterDecision{}, err
	case !asked && from.Origin == "" && isControllerOnly(g) && len(l.bound) == 0:
		return soleController(g, l)
	case !asked && from.Origin == "":
		return clusterDecision{ignored: clusterOnlyIgnored(g, l), refusals: unnamedPeers(g, l)}, nil
	case !asked && len(nodes) == 1 && !g.hasAny("peers") && len(l.bound) > 0:
		return joinVoter(g, nodes, from, l)
	}
	return formClusterWithID(g, nodes, from, l, asked)
}

// soleController handles a dedicated controller whose settings name no other node. It begins a cluster if it is the only voter.
func soleController(g given, l listenerDecision) (clusterDecision, error) {
	v, named := g.get(votersSetting)
	if !named {
		return clusterDecision{}, errors.New(strings.Join(unnamedPeers(g, l), "; "))
	}
	nodes, _ := parseNodeAddresses(votersSetting, v.Text) // none if its address is a wildcard
	decided, err := formCluster(g, nodes, v, l, false)
	if err == nil {
		decided.cluster.Bootstrap = true
	}
	return decided, err
}

// joinVoter handles a node whose controller.quorum.voters names only one other node.
func joinVoter(g given, nodes []nodeAddress, from value, l listenerDecision) (clusterDecision, error) {
	c, err := formClusterWithID(g, nodes, from, l, false)
	c.ifAlone = fmt.Errorf("%s: %s names node %s, but the data directory belongs to a single-node cluster that the voter "+
		"does not know: to join, use a new data directory, and keep this one; to stay a single node, leave %s out",
		from.Origin, votersSetting, nodes[0], votersSetting)
	return c, err
}

// formClusterWithID is formCluster for a node that must have an explicit id.
func formClusterWithID(g given, nodes []nodeAddress, from value, l listenerDecision, asked bool) (clusterDecision, error) {
	if !g.hasAny("node.id") && integer(g, "broker.id") < 0 {
		return clusterDecision{}, errors.New("a node of a cluster needs a number that no other has: set --node-id (node.id)")
	}
	return formCluster(g, nodes, from, l, asked)
}

// clusterNodes returns the configured nodes, and the setting that names them. It returns none if the only voter is this node.
func clusterNodes(g given) ([]nodeAddress, value, error) {
	for _, name := range [...]string{"peers", votersSetting} {
		v, ok := g.get(name)
		if !ok || name == votersSetting && isOwnWildcard(g, v.Text) {
			continue
		}
		nodes, err := parseNodeAddresses(name, v.Text)
		if err != nil {
			return nil, value{}, fmt.Errorf("%s: %w", v.Origin, err)
		}
		if name == "peers" || len(nodes) > 1 || len(nodes) == 1 && nodes[0].node != nodeID(g) {
			return nodes, v, nil
		}
	}
	return nil, value{}, nil
}

// isOwnWildcard reports whether a list of voters is only this node, at an address such as 0.0.0.0:9093. Nobody has to connect to that.
func isOwnWildcard(g given, voters string) bool {
	address, own := strings.CutPrefix(strings.TrimSpace(voters), fmt.Sprint(nodeID(g), "@"))
	e, err := parseAddress(voters, address, "id@host:port")
	return own && err == nil && isWildcard(e.host)
}

// formCluster builds the cluster configuration from the nodes that the setting from names.
func formCluster(g given, nodes []nodeAddress, from value, l listenerDecision, asked bool) (clusterDecision, error) {
	own := nodeID(g)
	self := slices.IndexFunc(nodes, func(n nodeAddress) bool { return n.node == own })
	peersGiven := g.hasAny("peers")
	if len(nodes) > 0 && !peersGiven && self < 0 && boolean(g, "bootstrap") {
		return clusterDecision{}, fmt.Errorf("%s: %s does not name this node, whose node.id is %d; a node that bootstraps a cluster "+
			"must be one of its voters: correct it, or leave bootstrap out to have the node join", from.Origin, votersSetting, own)
	}
	bind, origin, err := clusterEndpoint(g, nodes, self, l, asked)
	if err != nil {
		return clusterDecision{}, err
	}
	c := &Cluster{Bind: bind.binds(), Bootstrap: boolean(g, "bootstrap"), Command: asked, PeersSetting: "peers",
		Heartbeat: duration(g, "broker.heartbeat.interval.ms"), Session: duration(g, "broker.session.timeout.ms"),
		AutoJoin: boolean(g, "controller.quorum.auto.join.enable")}
	c.ControllerOnly = isControllerOnly(g)
	if len(nodes) > 0 && !peersGiven {
		c.PeersSetting = votersSetting
	}
	c.Agreement = !c.Bootstrap && !peersGiven && self >= 0 && len(nodes) > 1
	others := nodes
	if self >= 0 {
		c.Advertised = nodes[self].address.address()
		others = slices.Delete(slices.Clone(nodes), self, self+1)
	}
	c.Derived = origin == derivedOrigin
	if c.Derived {
		c.Advertised = endpoint{host: l.listeners[interBrokerListener(g, l.listeners)].AdvertisedHost, port: bind.port}.address()
	}
	for _, n := range others {
		if self < 0 && origin == controllerOrigin && n.address.port == bind.port && !isLocalOnly(n.address.host) && l.isOwnHost(n.address.host, bind) {
			return clusterDecision{}, fmt.Errorf("%s: %s has this node's own address, and its node.id is %d: make the two ids the same",
				from.Origin, n, own)
		}
		if err := checkPeer(n, bind, origin, from, asked); err != nil {
			return clusterDecision{}, err
		}
		c.Peers = append(c.Peers, Peer{Node: n.node, Address: n.address.address()})
	}
	slices.SortFunc(c.Peers, func(a, b Peer) int { return cmp.Compare(a.Node, b.Node) })
	if c.TLS, err = clusterTLS(g); err != nil {
		return clusterDecision{}, err
	}
	if c.Absent, err = absentBrokers(g); err != nil {
		return clusterDecision{}, err
	}
	decided := clusterDecision{cluster: c, warnings: clusterWarnings(others, l)}
	if peersGiven && g.hasAny(votersSetting) {
		decided.ignored = addIgnored(decided.ignored, []Ignored{{Reason: votersReason, Names: []string{votersSetting}}})
	}
	if self >= 0 && origin == controllerOrigin && nodes[self].address.port != bind.port {
		decided.warnings = append(decided.warnings, fmt.Sprintf("%s: the other nodes look for this one at %s, and it listens at port %d: "+
			"unless that port is forwarded, they wait for ever; name port %[3]d there", from.Origin, nodes[self], bind.port))
	}
	if origin != controllerOrigin {
		decided.ignored = addIgnored(decided.ignored, controllersIgnored(l))
	}
	return decided, c.check()
}

// clusterOnlyIgnored lists the given settings that have no effect on a single node.
func clusterOnlyIgnored(g given, l listenerDecision) []Ignored {
	var names []string
	for _, name := range slices.Concat([]string{absentSetting, "auto.leader.rebalance.enable",
		"balancer.check.interval.seconds", "balancer.enable", "balancer.max.bytes.per.second", "bootstrap",
		"broker.heartbeat.interval.ms", "broker.session.timeout.ms", "controller.quorum.auto.join.enable",
		"leader.imbalance.check.interval.seconds", votersSetting, "raft.addr", "unclean.leader.election.enable",
		secretSetting, previousSecretSetting},
		tlsSettings[:], tlsDetails[:]) {
		if g.hasAny(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return controllersIgnored(l)
	}
	slices.Sort(names)
	return addIgnored([]Ignored{{Reason: aloneReason, Names: names}}, controllersIgnored(l))
}

func controllersIgnored(l listenerDecision) []Ignored {
	var names []string
	for _, e := range l.controllers {
		names = append(names, e.name)
	}
	if len(names) == 0 {
		return nil
	}
	return []Ignored{{Reason: controllerReason, Names: names}}
}

// heartbeatsPerSession is the minimum number of heartbeats per session: one may be lost and one late.
const heartbeatsPerSession = 3

func (c *Cluster) check() error {
	if c.Session < heartbeatsPerSession*c.Heartbeat {
		return fmt.Errorf("broker.session.timeout.ms (%d) is below three times broker.heartbeat.interval.ms (%d); "+
			"raise the one or lower the other",
			c.Session.Milliseconds(), c.Heartbeat.Milliseconds())
	}
	return nil
}
