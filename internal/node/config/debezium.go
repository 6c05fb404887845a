package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
)

// adaptDebezium adds the settings that Debezium's image derives from its variables, unless a layer has them.
// all has every layer, including l.
func (l layer) adaptDebezium(s Surroundings, all ...layer) error {
	g := merge(all...)
	first := func(variables ...string) value {
		for _, variable := range variables {
			if text := strings.TrimSpace(lookupEnvironment(s.Environ, variable)); text != "" {
				return value{Text: text, Origin: variable, Rank: fromKafkaVariable}
			}
		}
		return value{}
	}
	// Other software has variables with these names too.
	id, role, connect := first("NODE_ID", "BROKER_ID"), first("NODE_ROLE"), first("ZOOKEEPER_CONNECT")
	if !slices.Contains([]string{"combined", "broker", "controller"}, role.Text) {
		role = value{}
	}
	sign := role
	if !g.hasAny(zooKeeperSetting) {
		sign = cmp.Or(connect, role)
	}
	if sign.Text == "" && !g.hasAny("node.id", "broker.id") {
		sign = first("NODE_ID", "BROKER_ID", "ADVERTISED_HOST_NAME", "HOST_NAME", debeziumTopicsVariable)
	}
	if sign.Text == "" {
		return nil
	}
	set := func(name, text string, from value, synonyms ...string) {
		if text != "" && !g.hasAny(append(synonyms, name)...) {
			l[name] = value{Text: text, Origin: cmp.Or(from.Origin, sign.Origin), Rank: fromKafkaVariable}
		}
	}
	dir := s.defaultData(id.Text)
	if g.hasAny("log.dir", "log.dirs") {
		dir = dataDir(g)
	}
	if owner := s.storedIn(dir, "node.id"); owner != "" && id.Text != "" && owner != id.Text && !g.hasAny("node.id", "broker.id") {
		return fmt.Errorf("%s is %s, and %s has the data of node %s: to keep that data, set %[1]s=%[4]s; for another node, use an empty volume",
			id.Origin, id.Text, dir, owner)
	}
	if connect.Text != "" && !g.hasAny(zooKeeperSetting) {
		id.Text = cmp.Or(id.Text, "1") // that image gives no broker an id by itself
	}
	set("node.id", id.Text, id, "broker.id")
	set("process.roles", strings.Replace(role.Text, "combined", "broker,controller", 1), role)
	set("log.level", levelOfLog4j(first("LOG_LEVEL").Text), first("LOG_LEVEL"))
	listeners := []string{"PLAINTEXT://:" + cmp.Or(first("PORT").Text, "9092")}
	if g.hasAny(votersSetting, bootstrapServers) || role.Text != "" {
		set("controller.listener.names", "CONTROLLER", role)
		listeners = append(listeners, "CONTROLLER://:"+cmp.Or(first("CONTROLLER_PORT").Text, "9093"))
	} else {
		set(zooKeeperSetting, connect.Text, connect)
	}
	if role.Text == "controller" {
		set("listeners", listeners[1], role)
		return nil
	}
	if g.hasAny("advertised.addr", "kafka.port") || hasUnknownListener(g.values["advertised.listeners"].Text, listeners[0]) {
		return nil
	}
	set("listeners", strings.Join(listeners, ","), sign)
	host := first("KAFKA_ADVERTISED_HOST_NAME", "ADVERTISED_HOST_NAME", "HOST_NAME")
	if own, listens := g.get("listeners"); listens && (isWildcard(host.Text) || hasUnknownListener(listeners[0], own.Text)) {
		return nil
	}
	// Without a host, that image advertises the container's address, as auto does.
	port := cmp.Or(first("KAFKA_ADVERTISED_PORT", "ADVERTISED_PORT").Text, "9092")
	set("advertised.listeners", "PLAINTEXT://"+net.JoinHostPort(unlessWildcard(host.Text, "auto"), port), host)
	delete(l, "advertised.host.name")
	delete(l, "advertised.port")
	return nil
}

// unlessWildcard returns a host, or another one in place of an address that nobody can connect to.
func unlessWildcard(host, other string) string {
	if isWildcard(host) {
		return other
	}
	return host
}
