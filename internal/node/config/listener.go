package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/server"
)

// listenerDecision is the result of decideListeners.
type listenerDecision struct {
	listeners []Listener
	// bound lists the endpoints that are opened for clients, and controllers those that Kafka reserves for controllers.
	bound, controllers []endpoint
	// static holds the equivalent values of listeners and advertised.listeners.
	static map[string]string
}

// ports returns the listeners for clients, or those of a dedicated controller, which may have no others.
func (l *listenerDecision) ports() []endpoint {
	if len(l.bound) == 0 {
		return l.controllers
	}
	return l.bound
}

// decideListeners determines the addresses to bind and to advertise:
//
//   - listeners and advertised.listeners mean the same as in Kafka.
//   - advertised.addr and kafka.port are short for one listener called PLAINTEXT. It binds to loopback if the
//     advertised host is loopback, and otherwise to every interface.
//   - If both forms are given, the short one must be in a higher layer, and there must be only one listener.
//   - The advertised host auto stands for the address that each client connected to.
func decideListeners(g given, hostname func() (string, error)) (listenerDecision, error) {
	if err := checkAdvertisedAddr(g); err != nil {
		return listenerDecision{}, err
	}
	bound, controllers, err := boundEndpoints(g)
	if err != nil {
		return listenerDecision{}, err
	}
	advertised, err := advertisedEndpoints(g, bound, controllers, hostname)
	if err != nil {
		return listenerDecision{}, err
	}
	protocols, err := protocols(g, bound)
	if err != nil {
		return listenerDecision{}, err
	}
	l := listenerDecision{bound: bound, controllers: controllers, static: map[string]string{}}
	for i, e := range bound {
		advertisedAs := advertised[i]
		auto := isAuto(advertisedAs.host)
		if auto {
			advertisedAs.host = ""
		}
		l.listeners = append(l.listeners, Listener{Name: e.name, Protocol: protocols[i], Binds: e.binds(),
			AdvertisedHost: advertisedAs.host, AdvertisedPort: advertisedAs.port, AdvertiseAuto: auto})
	}
	if len(bound) > 0 && g.hasAny("listeners", "advertised.listeners", "advertised.addr", "kafka.port") {
		l.static["listeners"] = joinEndpoints(bound)
		l.static["advertised.listeners"] = joinEndpoints(advertised)
	}
	return l, nil
}

func joinEndpoints(endpoints []endpoint) string {
	texts := make([]string, len(endpoints))
	for i, e := range endpoints {
		texts[i] = e.String()
	}
	return strings.Join(texts, ",")
}

// checkAdvertisedAddr checks advertised.addr, which must not have a port.
func checkAdvertisedAddr(g given) error {
	v, ok := g.get("advertised.addr")
	if !ok {
		return nil
	}
	host := shortHost(v.Text)
	switch {
	case isWildcard(host):
		return fmt.Errorf("%s: clients cannot connect to %s; name a host or address they can reach", v.Origin, v.Text)
	case !isHost(host):
		return fmt.Errorf("%s: %q is neither a host name nor an address; the port goes into kafka.port or advertised.listeners",
			v.Origin, v.Text)
	}
	return nil
}

func shortHost(text string) string {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		return text[1 : len(text)-1]
	}
	return text
}

// boundEndpoints returns the listeners to open, and those that Kafka reserves for controllers.
func boundEndpoints(g given) (bound, controllers []endpoint, err error) {
	given, ok := g.get("listeners")
	if !ok {
		return []endpoint{shortEndpoint(g)}, nil, nil
	}
	all, err := parseEndpoints("listeners", settings.SplitList(given.Text))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", given.Origin, err)
	}
	names := settings.SplitList(strings.ToUpper(g.text("controller.listener.names")))
	for _, e := range all {
		if isAuto(e.host) {
			return nil, nil, fmt.Errorf("%s: listeners: auto is for advertised.listeners; to listen at every address, write %s://:%d",
				given.Origin, e.name, e.port)
		}
		if slices.Contains(names, e.name) {
			controllers = append(controllers, e)
		} else {
			bound = append(bound, e)
		}
	}
	if len(bound) == 0 && len(controllers) > 0 && isControllerOnly(g) {
		return nil, controllers, nil
	}
	if len(bound) == 0 {
		return nil, nil, fmt.Errorf("%s: listeners leaves none for clients; add one, such as PLAINTEXT://:9092", given.Origin)
	}
	if err := applyPort(g, given, bound); err != nil {
		return nil, nil, err
	}
	return bound, controllers, distinctPorts(given, bound)
}

// shortEndpoint returns the listener that advertised.addr and kafka.port describe.
func shortEndpoint(g given) endpoint {
	e := endpoint{name: "PLAINTEXT", host: "localhost", port: port(g)}
	if v, ok := g.get("advertised.addr"); ok && !isLocalOnly(shortHost(v.Text)) {
		e.host = ""
	}
	if v, ok := g.get("advertised.listeners"); ok && !onlyLoopback(v) {
		e.host = ""
	}
	return e
}

// onlyLoopback reports whether advertised.listeners names only loopback hosts. An invalid value is rejected later.
func onlyLoopback(v value) bool {
	all, err := parseEndpoints("advertised.listeners", settings.SplitList(v.Text))
	return err != nil || !slices.ContainsFunc(all, func(e endpoint) bool { return !isLocalOnly(e.host) })
}

// port returns kafka.port, which is already validated.
func port(g given) uint16 { return uint16(integer(g, "kafka.port")) }

// applyPort lets kafka.port in a higher layer override the port of listeners.
func applyPort(g given, listeners value, bound []endpoint) error {
	v, ok := g.get("kafka.port")
	if !ok {
		return nil
	}
	if v.Rank <= listeners.Rank || len(bound) > 1 {
		return fmt.Errorf("%s and %s (listeners) both say which port to listen on; leave one of them out", v.Origin, listeners.Origin)
	}
	bound[0].port = port(g)
	return nil
}

// distinctPorts rejects colliding listeners, with a clearer message than the operating system's.
func distinctPorts(given value, bound []endpoint) error {
	for i, e := range bound {
		for _, other := range bound[:i] {
			if e.collides(other) {
				return fmt.Errorf("%s: listeners %s and %s share port %d; give each a port of its own",
					given.Origin, other.name, e.name, e.port)
			}
		}
	}
	return nil
}

// advertisedEndpoints returns the advertised address of each bound listener.
func advertisedEndpoints(g given, bound []endpoint, controllers []endpoint, hostname func() (string, error)) ([]endpoint, error) {
	byName := make(map[string]endpoint)
	list, hasList := g.get("advertised.listeners")
	short, hasShort := g.get("advertised.addr")
	if hasList {
		all, err := parseEndpoints("advertised.listeners", settings.SplitList(list.Text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", list.Origin, err)
		}
		if err := checkAdvertised(list, all, bound, controllers); err != nil {
			return nil, err
		}
		for _, e := range all {
			byName[e.name] = e
		}
	}
	if hasShort && hasList && (short.Rank <= list.Rank || len(bound) > 1) {
		return nil, fmt.Errorf("%s and %s (advertised.listeners) both set the advertised address; leave one of them out",
			short.Origin, list.Origin)
	}
	advertised := make([]endpoint, len(bound))
	for i, e := range bound {
		if a, ok := byName[e.name]; ok {
			e = a
		}
		if hasShort {
			e.host = shortHost(short.Text)
		}
		if isWildcard(e.host) {
			name, err := hostname()
			if err != nil || name == "" {
				return nil, errors.New("this machine has no host name to tell clients; set advertised.listeners or --advertised-addr")
			}
			e.host = name
		}
		advertised[i] = e
	}
	return advertised, nil
}

func checkAdvertised(given value, all, bound, controllers []endpoint) error {
	for _, e := range all {
		named := func(other endpoint) bool { return other.name == e.name }
		if slices.ContainsFunc(controllers, named) {
			continue
		}
		if !slices.ContainsFunc(bound, named) {
			return fmt.Errorf("%s: advertised.listeners names %s, which listeners does not have", given.Origin, e.name)
		}
		if e.host != "" && isWildcard(e.host) { // no host means the host name, as in Kafka
			return fmt.Errorf("%s: advertised.listeners: clients cannot connect to %s; name a host or address they can reach",
				given.Origin, e)
		}
	}
	return nil
}

// protocols returns the protocol of each listener. A listener that is not in the map uses its name as its protocol.
func protocols(g given, bound []endpoint) ([]server.Protocol, error) {
	byName := make(map[string]string)
	origin := "listener.security.protocol.map"
	if v, ok := g.get(origin); ok {
		origin = v.Origin + ": " + origin
	}
	for _, item := range settings.SplitList(g.text("listener.security.protocol.map")) {
		name, protocol, ok := strings.Cut(item, ":")
		if !ok || !isListenerName(name) {
			return nil, fmt.Errorf("%s: %q is not of the form NAME:PROTOCOL", origin, item)
		}
		// Each entry is checked, since that of a controller's listener says what protects the cluster port.
		name, protocol = strings.ToUpper(name), strings.ToUpper(protocol)
		if err := checkProtocol(name, protocol, true); err != nil {
			return nil, err
		}
		byName[name] = protocol
	}
	all := make([]server.Protocol, len(bound))
	for i, e := range bound {
		protocol, ok := byName[e.name]
		if !ok {
			protocol = e.name
		}
		if err := checkProtocol(e.name, protocol, ok); err != nil {
			return nil, err
		}
		all[i] = server.Protocol(protocol)
	}
	return all, nil
}

func checkProtocol(name, protocol string, mapped bool) error {
	switch server.Protocol(protocol) {
	case server.Plaintext, server.SSL, server.SASLPlaintext, server.SASLSSL:
		return nil
	}
	if !mapped {
		return fmt.Errorf("listener %s has no protocol; add %[1]s:PLAINTEXT, %[1]s:SSL or %[1]s:SASL_SSL to listener.security.protocol.map",
			name)
	}
	return fmt.Errorf("listener %s: %s is not a protocol; use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", name, protocol)
}
