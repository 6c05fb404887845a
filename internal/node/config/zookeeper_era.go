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

// adaptZooKeeperEra rewrites the settings of a broker that used ZooKeeper, as compose files for Kafka 3 and older have
// them, in the layer l. It applies in the image only. It refuses a new node that may be one of several, unless they are named.
func (s *sources) adaptZooKeeperEra(l layer, hasData bool) error {
	g := merge(s.layers...)
	connect, ok := g.get(zooKeeperSetting)
	if !ok {
		return nil
	}
	if sharedZooKeeper(g, connect.Text) != "" { // otherwise the image's default address fits
		l.deriveFromHostAndPort(g)
	}
	g = merge(s.layers...)
	switch why := whyNotAlone(g); {
	case g.hasAny("peers", "raft.addr", "bootstrap"):
		return nil
	case g.hasAny(votersSetting):
	case hasData: // the directory says which cluster the node belongs to
		l.rejoinNumbered(g, connect)
	case why != "":
		return fmt.Errorf("%s: ZooKeeper is not used, and this broker may be one of several, since %s. If there are several, give each its "+
			"own KAFKA_BROKER_ID, and add the same line to all, with the id and host of each, such as "+
			"%s=1@kafka1:9192,2@kafka2:9192,3@kafka3:9192; if one has started alone meanwhile, then run chronik node join with the ids of the "+
			"others. If this is the only one, add %[3]s=%s@localhost:9192",
			connect.Origin, why, kafkaPrefix+"CONTROLLER_QUORUM_VOTERS", cmp.Or(strings.TrimPrefix(brokerID(g), "-1"), "1"))
	}
	for _, other := range s.layers {
		delete(other, zooKeeperSetting)
	}
	s.ignored = append(s.ignored, Ignored{Reason: "chronik does not use ZooKeeper", Names: []string{connect.Origin}})
	return nil
}

// whyNotAlone returns why a broker may have others beside it, or "" if it plainly has none. Of the brokers of one ZooKeeper at
// most one passes, since only one can have the id 1 or, in a file without ids, the address localhost:9092.
func whyNotAlone(g given) string {
	advertised := strings.TrimSpace(g.values["advertised.listeners"].Text)
	if advertised == "" && !g.hasAny("listeners", "advertised.addr", "kafka.port") {
		advertised = imageAddress
	}
	addresses, _ := parseEndpoints("advertised.listeners", items(advertised)) // an invalid one is reported later
	switch id := brokerID(g); {
	case id == "" || id == "-1":
		if !slices.ContainsFunc(addresses, func(e endpoint) bool { return isLocalOnly(e.host) && e.port == 9092 }) {
			return "it has no id, and does not advertise localhost:9092"
		}
	case id != "1":
		return "its id is " + id
	}
	if strings.Contains(g.values[zooKeeperSetting].Text, ",") {
		return "it names several servers of ZooKeeper"
	}
	for _, e := range addresses {
		// Kafka's default of 3 replicas needs several brokers, so a file for one sets this.
		isForOne := g.hasAny("offsets.topic.replication.factor")
		isRouted := strings.ContainsAny(e.host, ".:") && !isLocalOnly(e.host) && !strings.HasSuffix(e.host, ".docker.internal")
		if _, number := numberedHost(e.host); (number != "" || isRouted) && !isForOne {
			return "it advertises " + e.host
		}
	}
	return askedReplicas(g)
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

var (
	hostAndNumber = regexp.MustCompile(`^([A-Za-z][\w-]*?)(\d+)(\.|$)`)
	// containerID matches the host name that a container has by default.
	containerID = regexp.MustCompile(`^[0-9a-f]{12}$`)
)

// numberedHost splits a host name such as kafka-2 into kafka- and 2. It returns nothing for other hosts.
func numberedHost(host string) (stem, number string) {
	if m := hostAndNumber.FindStringSubmatch(host); m != nil && !containerID.MatchString(host) {
		return m[1], m[2]
	}
	return "", ""
}

// rejoinNumbered names the cluster of a node whose data is from release 0.7 or earlier. There, unsecured brokers such as kafka2
// joined kafka1, at a port that follows from ZooKeeper's address. The cluster's metadata has those addresses.
func (l layer) rejoinNumbered(g given, connect value) {
	id := brokerID(g)
	addresses, _ := parseEndpoints("advertised.listeners", items(g.values["advertised.listeners"].Text)) // it is reported later
	protocols := strings.ToUpper(g.values["listeners"].Text + g.values[protocolMapSetting].Text)
	if sharedZooKeeper(g, connect.Text) == "" || strings.Contains(protocols, "SSL") || strings.Contains(protocols, "SASL") ||
		g.hasAny(authorizerSetting) {
		return
	}
	const portMin, ports = 11000, 8000
	port := portMin + crc32.ChecksumIEEE([]byte(strings.TrimSpace(connect.Text)))%ports
	for _, e := range addresses {
		if stem, number := numberedHost(e.host); number != "" && stem+id == e.host {
			node := func(id string) string { return fmt.Sprintf("%s@%s%[1]s:%[3]d", id, stem, port) }
			l.setFor(connect.Origin, "raft.addr", fmt.Sprintf(":%d", port))
			l.setFor(connect.Origin, "peers", strings.Join(slices.Compact([]string{node("1"), node(id)}), ","))
			l.setFor(connect.Origin, "bootstrap", strconv.FormatBool(id == "1"))
			return
		}
	}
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
