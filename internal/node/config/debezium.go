package config

import (
	"cmp"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/properties"
)

// adaptDebezium adds the settings that Debezium's image derives from its variables, unless a layer has them, and returns
// warnings. all has every layer, including l.
func (l layer) adaptDebezium(s Surroundings, all ...layer) []string {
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
	if owner := s.dataOwner(dir); owner != "" && id.Text != "" && owner != id.Text && !strings.HasPrefix(dir, debeziumData) {
		return []string{fmt.Sprintf("%s and the other variables of Debezium's image are ignored, since %s has the data of node %s: "+
			"to have them apply, start with an empty volume", id.Origin, dir, owner)} // an earlier release did not read them
	}
	if s.isMounted(debeziumData) && !strings.HasPrefix(dir, debeziumData) && s.dataOwner(dir) == "" {
		delete(l, "log.dirs") // that image overrides it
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

// dataOwner returns the id of the node whose data a directory has, or "".
func (s Surroundings) dataOwner(dir string) string {
	if s.Root == nil {
		return ""
	}
	text, _ := fs.ReadFile(s.Root, strings.TrimPrefix(path.Join(dir, dataMark), "/")) // the node reports a file that is unusable
	all, _ := properties.Parse(text)
	if i := slices.IndexFunc(all, func(p properties.Property) bool { return p.Name == "node.id" }); i >= 0 {
		return all[i].Value
	}
	return ""
}

// unlessWildcard returns a host, or another one in place of an address that nobody can connect to.
func unlessWildcard(host, other string) string {
	if isWildcard(host) {
		return other
	}
	return host
}
