package config

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/node/httpapi"
)

// translateAddresses sets the listeners and the cluster from Redpanda's flags.
func (o redpandaOptions) translateAddresses(l layer, s Surroundings) (err error) {
	// endpoints parses a flag's list of [NAME://]host[:port], or returns what stands for an absent one.
	endpoints := func(flag, port string, absent ...endpoint) (all []endpoint) {
		for _, item := range items(strings.ReplaceAll(o.take(flag), "|none", "")) {
			if !strings.Contains(item, "://") {
				item = "PLAINTEXT://" + item
			}
			if strings.LastIndexByte(item, ':') <= max(strings.IndexByte(item, '/'), strings.IndexByte(item, ']')) {
				item += ":" + port
			}
			e, wrong := parseEndpoint(item)
			if wrong != nil {
				err = fmt.Errorf("%s: %w", flag, wrong)
			}
			all = append(all, e)
		}
		if all == nil {
			return absent
		}
		return all
	}
	advertised := endpoints("--advertise-kafka-addr", "9092")
	bound := endpoints("--kafka-addr", "9092", endpoint{name: append(advertised, endpoint{name: "PLAINTEXT"})[0].name, port: 9092})
	var addresses []string
	serve := func(only string, at []endpoint) {
		for _, e := range at {
			e.name = only
			if !slices.Contains(addresses, e.String()) {
				addresses = append(addresses, e.String())
			}
		}
	}
	serve(httpapi.Schemas, endpoints("--schema-registry-addr", "8081", endpoint{port: 8081}))
	serve(httpapi.Records, endpoints("--pandaproxy-addr", "8082"))
	rpc := endpoints("--rpc-addr", "33145", endpoint{port: 33145})[0]
	own, seeds := endpoints("--advertise-rpc-addr", "33145", rpc)[0], endpoints("--seeds", "33145")
	if err != nil {
		return err
	}
	var protocols []string
	for _, e := range bound {
		protocols = append(protocols, e.name+":PLAINTEXT") // for Redpanda, a name says nothing of the protocol
		if !slices.ContainsFunc(advertised, func(a endpoint) bool { return a.name == e.name }) {
			advertised = append(advertised, e)
		}
	}
	host, _ := s.hostname() // without one, only the flags say which seed this node is
	hosts := []string{host}
	for i, e := range advertised {
		advertised[i].host, hosts = unlessWildcard(e.host, "localhost"), append(hosts, e.host)
	}
	l.setFor("--kafka-addr", "listeners", joinEndpoints(bound))
	l.setFor("--kafka-addr", protocolMapSetting, strings.Join(protocols, ","))
	l.setFor("--advertise-kafka-addr", "advertised.listeners", joinEndpoints(advertised))
	l.setFor("--schema-registry-addr", httpSetting, strings.Join(addresses, ","))
	if i := slices.IndexFunc(seeds, func(e endpoint) bool { return slices.Contains(hosts, e.host) }); i >= 0 && isUnshared(own) {
		own = seeds[i]
	}
	if isUnshared(own) && (len(seeds) == 0 || len(seeds) == 1 && isUnshared(seeds[0]) && seeds[0].port == own.port) {
		l.setFor("--node-id", "node.id", cmp.Or(o.take("--node-id"), "0"))
		return nil
	}
	l.setFor("--rpc-addr", "raft.addr", net.JoinHostPort("", strconv.Itoa(int(rpc.port))))
	if o["--node-id"] == idOfHost(own) {
		o.take("--node-id")
	}
	return l.joinSeeds(own, seeds)
}

// isUnshared reports whether no other container can connect to an address.
func isUnshared(e endpoint) bool { return isWildcard(e.host) || isLocalOnly(e.host) }

// hostNumber matches the number that the first label of a host name, or an IPv4 address, ends in.
var hostNumber = regexp.MustCompile(`^(?:\d+\.\d+\.\d+\.|[^.]*?)0*(\d{1,9})(?:\.|$)`)

// idOfHost returns the id of the node at an address: the number that its host ends in, or else 0. A node has to know
// the ids of its seeds, and Redpanda's flags do not name them.
func idOfHost(e endpoint) string {
	if m := hostNumber.FindStringSubmatch(e.host); m != nil {
		return m[1]
	}
	return "0"
}

// joinSeeds makes a node part of the cluster of its seeds. As in Redpanda, it begins a cluster alone only if it has no
// other seed. Several seeds begin one together, and any other node joins.
func (l layer) joinSeeds(own endpoint, seeds []endpoint) error {
	all := seeds
	isSeed := slices.ContainsFunc(seeds, func(e endpoint) bool { return e.address() == own.address() })
	if !isSeed {
		all = append(seeds, own)
	}
	nodes, ids := make([]string, len(all)), make(map[string]bool)
	for i, e := range all {
		if isUnshared(e) || ids[idOfHost(e)] {
			return fmt.Errorf("--seeds: chronik takes a node's id from the end of its host name, and finds no distinct one for %s: give each "+
				"node a name such as redpanda-0, redpanda-1 and redpanda-2, with --advertise-rpc-addr NAME:33145, and "+
				"--seeds redpanda-0:33145 on all of them; or leave --seeds out for a single node", e.address())
		}
		nodes[i], ids[idOfHost(e)] = idOfHost(e)+"@"+e.address(), true
	}
	l.setFor("--advertise-rpc-addr", "node.id", idOfHost(own))
	if isSeed && len(seeds) > 1 {
		l.setFor("--seeds", votersSetting, strings.Join(nodes, ","))
		return nil
	}
	l.setFor("--seeds", "peers", strings.Join(nodes, ","))
	l.setFor("--seeds", "bootstrap", strconv.FormatBool(len(nodes) == 1))
	return nil
}
