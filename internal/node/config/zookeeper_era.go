package config

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const zooKeeperSetting = "zookeeper.connect"

// ZooKeeperEra is what a node has concluded about its cluster from settings that name only ZooKeeper.
type ZooKeeperEra struct {
	// Connect is zookeeper.connect, and Port follows from it.
	Connect string
	Port    uint16
	// Shared is set if ZooKeeper is on another machine, so that other brokers of it may be too.
	Shared bool
	// Joins is the broker that is expected to begin the cluster, as id@host:port; "" if this node begins it.
	Joins string
	// Remedy says how to name the nodes instead.
	Remedy string
}

const zooKeeperRemedy = "give each broker its own KAFKA_NODE_ID, and all the same KAFKA_CONTROLLER_QUORUM_VOTERS with their ids and host names, " +
	"such as 1@kafka1:9192,2@kafka2:9192; for a single node, leave zookeeper.connect out"

// adaptZooKeeperEra rewrites the settings of a broker that used ZooKeeper, as compose files for Kafka 3 and older have
// them, in the layer l. It applies in the image only.
func (s *sources) adaptZooKeeperEra(l layer) {
	g := merge(s.layers...)
	connect, ok := g.get(zooKeeperSetting)
	if !ok {
		return
	}
	text := strings.TrimSpace(connect.Text)
	// The port follows from ZooKeeper's address, so that a broker of another ZooKeeper does not join.
	era := &ZooKeeperEra{
		Connect: text, Port: uint16(numberedPortMin + crc32.ChecksumIEEE([]byte(text))%numberedPorts), Shared: remoteZooKeeper(text) != "",
		Remedy: zooKeeperRemedy,
	}
	explicit := g.hasAny("peers", "raft.addr", "bootstrap")
	if !explicit && !g.hasAny(votersSetting) {
		s.zooKeeperEra = era
	}
	if sharedZooKeeper(g, text) == "" { // such a single node starts as it is, as in earlier releases
		return
	}
	l.deriveFromHostAndPort(g)
	if explicit {
		return
	}
	g = merge(s.layers...)
	const remedy = ": to decide that yourself, " + zooKeeperRemedy
	outcome := "this node is a cluster of its own" + remedy
	if g.hasAny(votersSetting) {
		outcome = votersSetting + " names the cluster"
	} else if first := l.gatherNumbered(g, connect, era.Port); first != "" {
		if brokerID(g) != "1" {
			era.Joins = first
		}
		outcome = "brokers with numbered host names form a cluster, whose only voter is " + first + remedy
	} else if !isFirstOrOnlyBroker(g) {
		return // unnamedPeers refuses it
	}
	for _, other := range s.layers {
		delete(other, zooKeeperSetting)
	}
	s.warnings = append(s.warnings, connect.Origin+": ZooKeeper is not used, and "+outcome)
}

// deriveFromHostAndPort sets the listeners from the variables that Kafka had for them until version 3.0. Without any, such a broker
// advertises its host name.
func (l layer) deriveFromHostAndPort(g given) {
	listeners, listens := g.get("listeners")
	if g.hasAny("advertised.listeners", "advertised.addr", "kafka.port") ||
		listens && (hasUnknownListener("PLAINTEXT", listeners.Text) || !g.hasAny("advertised.host.name", "advertised.port")) {
		return
	}
	origin := cmp.Or(l["advertised.host.name"].Origin, l["advertised.port"].Origin, l["port"].Origin, "the image")
	take := func(name string) string {
		defer delete(l, name)
		return strings.TrimSpace(l[name].Text)
	}
	port := cmp.Or(take("port"), "9092")
	if !listens {
		l["listeners"] = value{Text: "PLAINTEXT://:" + port, Origin: origin, Rank: fromKafkaVariable}
	}
	advertised := "PLAINTEXT://" + take("advertised.host.name") + ":" + cmp.Or(take("advertised.port"), port)
	l["advertised.listeners"] = value{Text: advertised, Origin: origin, Rank: fromKafkaVariable}
}

// numberedHost matches a listener at a host such as kafka-2, but not one at an IP address.
var numberedHost = regexp.MustCompile(`://([A-Za-z][\w-]*?)(\d+)([.:])`)

// The cluster port of brokers with numbered host names is in this range, in which compose files rarely have listeners.
const numberedPortMin, numberedPorts = 11000, 8000

// gatherNumbered makes a broker whose host name ends in its id, such as kafka2, join kafka1, which begins the cluster. It returns
// that node, or "" if the broker has no such name, or is secured: the cluster port would be a way around that.
func (l layer) gatherNumbered(g given, connect value, port uint16) (first string) {
	id := brokerID(g)
	hosts := numberedHost.FindAllStringSubmatch(g.values["advertised.listeners"].Text, -1)
	own := slices.IndexFunc(hosts, func(host []string) bool { return host[2] == id && host[3] == ":" })
	protocols := strings.ToUpper(g.values["listeners"].Text + g.values["listener.security.protocol.map"].Text)
	if own < 0 || strings.Contains(protocols, "SSL") || strings.Contains(protocols, "SASL") || g.hasAny("authorizer.class.name") {
		return ""
	}
	node := func(id string) string { return fmt.Sprintf("%s@%s%[1]s:%[3]d", id, hosts[own][1], port) }
	set := func(name, text string) { l[name] = value{Text: text, Origin: connect.Origin, Rank: fromKafkaVariable} }
	set("raft.addr", fmt.Sprintf(":%d", port))
	set("peers", strings.Join(slices.Compact([]string{node("1"), node(id)}), ","))
	set("bootstrap", strconv.FormatBool(id == "1"))
	return node("1")
}

// isFirstOrOnlyBroker reports whether nothing in a broker's settings suggests that another broker may start beside it. Of the
// brokers with numbered host names only the one with id 1 passes, so that they do not become separate clusters.
func isFirstOrOnlyBroker(g given) bool {
	id := brokerID(g)
	first := id == "1" || slices.Contains([]string{"", "-1", "0"}, id) && !numberedHost.MatchString(g.values["advertised.listeners"].Text)
	return first && !strings.Contains(g.values[zooKeeperSetting].Text, ",") && askedReplicas(g) == ""
}

// brokerID returns the node's id as it was given, before it is validated.
func brokerID(g given) string {
	return strings.TrimSpace(cmp.Or(g.values["node.id"].Text, g.values["broker.id"].Text))
}

// dropRefusedZooKeeper takes zookeeper.connect off the names that do nothing, if it is the cause of a refusal.
func (u *unknownNames) dropRefusedZooKeeper(g given, refusals []string) {
	if slices.ContainsFunc(refusals, func(r string) bool { return strings.Contains(r, zooKeeperSetting) }) {
		given := foreignName(zooKeeperSetting, g.values[zooKeeperSetting])
		u.foreign = slices.DeleteFunc(u.foreign, func(name string) bool { return name == given })
	}
}
