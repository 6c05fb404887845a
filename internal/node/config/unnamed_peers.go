package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

const bootstrapServers = "controller.quorum.bootstrap.servers"

// nameVotersHint tells the operator how to name the nodes of a cluster.
const nameVotersHint = "give each node its own node.id, and name all nodes in controller.quorum.voters, as id@host:port " +
	"(the same list on each, such as 1@kafka1:9192,2@kafka2:9192,3@kafka3:9192; with dedicated controllers, only those; " +
	"a node with a controller listener has that port there)"

// unnamedPeers refuses settings that suggest a multi-node cluster, in a configuration that does not name the other
// nodes. Started as a single node, this one would accept records that the others never see.
func unnamedPeers(g given, l listenerDecision) []string {
	var all []string
	if v, ok := g.get(zooKeeperSetting); ok {
		if why := sharedZooKeeper(g, v.Text); why != "" {
			all = append(all, fmt.Sprintf("%s: zookeeper.connect: ZooKeeper is gone, and %s, so that this may be one node of several: "+
				"%s, or leave zookeeper.connect out for a single node",
				v.Origin, why, nameVotersHint))
		}
	}
	if v, ok := g.get(bootstrapServers); ok {
		if other := otherServer(v.Text, l); other != "" {
			all = append(all, fmt.Sprintf("%s: %s names %s, and chronik's nodes find each other by their ids: %s, "+
				"or leave %s out for a single node",
				v.Origin, bootstrapServers, other, nameVotersHint, bootstrapServers))
		}
	}
	if v, ok := g.get("process.roles"); ok && len(settings.SplitList(v.Text)) == 1 && len(all) == 0 { // otherwise a refusal already says so
		all = append(all, fmt.Sprintf("%s: process.roles=%s makes this one node of several, and nothing names the others: %s, "+
			"or write process.roles=broker,controller for a single node",
			v.Origin, strings.TrimSpace(v.Text), nameVotersHint))
	}
	return all
}

// sharedZooKeeper returns why a ZooKeeper-era configuration may belong to a multi-node cluster, or "" if it must be a
// single node's. That is so if ZooKeeper is on the same machine and this is the first broker, as in Kafka's sample
// file: further brokers on that machine have ids from 1 on.
func sharedZooKeeper(g given, connect string) string {
	if why := remoteZooKeeper(connect); why != "" {
		return why
	}
	id, _ := strconv.Atoi(brokerID(g)) // it may not have been validated yet
	if id > 0 {
		return fmt.Sprint("its id is ", id)
	}
	return askedReplicas(g)
}

// remoteZooKeeper returns why brokers on other machines may use a ZooKeeper too, or "".
func remoteZooKeeper(connect string) string {
	connect, _, _ = strings.Cut(connect, "/")
	servers := settings.SplitList(connect)
	if len(servers) > 1 {
		return fmt.Sprintf("%d servers of it are named", len(servers))
	}
	for _, server := range servers {
		host, _, err := net.SplitHostPort(server)
		if err != nil {
			host = server
		}
		if !isLocalOnly(strings.Trim(host, "[]")) {
			return server + " may be shared with other brokers"
		}
	}
	return ""
}

// askedReplicas describes a setting that needs several nodes, or returns "".
func askedReplicas(g given) string {
	for _, name := range [...]string{"default.replication.factor", "offsets.topic.replication.factor", "min.insync.replicas",
		"transaction.state.log.replication.factor", "transaction.state.log.min.isr"} {
		if v, ok := g.get(name); ok && strings.TrimSpace(v.Text) != "1" {
			return fmt.Sprintf("%s is %s", name, strings.TrimSpace(v.Text))
		}
	}
	return ""
}

// otherServer returns an entry of controller.quorum.bootstrap.servers that does not match this node's listeners, or "".
func otherServer(text string, l listenerDecision) string {
	for _, server := range settings.SplitList(text) {
		at, err := parseAddress(server, server, "host:port")
		if err != nil || !slices.ContainsFunc(l.controllers,
			func(own endpoint) bool { return own.port == at.port && l.isOwnHost(at.host, own) }) {
			return server
		}
	}
	return ""
}

// isOwnHost reports whether a host is loopback, the host of the listener own, or one that this node advertises.
func (l *listenerDecision) isOwnHost(host string, own endpoint) bool {
	return isLocalOnly(host) || strings.EqualFold(host, own.host) ||
		slices.ContainsFunc(l.listeners, func(advertisedAs Listener) bool { return strings.EqualFold(host, advertisedAs.AdvertisedHost) })
}
