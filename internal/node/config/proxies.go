package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/security/proxy"
)

const consoleProxies, httpProxies = "console.trusted.proxies", "http.trusted.proxies"

// parseProxies returns the networks of the trusted proxies. An address is a network of one.
func parseProxies(g given, setting string) (proxies login.Proxies, _ error) {
	v, _ := g.get(setting)
	for text := range strings.FieldsSeq(strings.ReplaceAll(v.Text, ",", " ")) {
		network, err := netip.ParsePrefix(text)
		if address, notOne := netip.ParseAddr(text); notOne == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %q is not an address such as 127.0.0.1, or a network such as 10.0.0.0/24",
				v.Origin, setting, text)
		}
		proxies = append(proxies, network)
	}
	return proxies, nil
}

// proxyProtocol returns the proxies from which a listener takes the PROXY protocol. It warns if that is everybody.
func (s *security) proxyProtocol(setting string) (proxy.Trusted, error) {
	networks, err := parseProxies(s.given, setting)
	if slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Bits() == 0 }) {
		s.warn("%s set to every address: whoever reaches the port can claim any address, past host ACLs and the limits by address; "+
			"list only your proxies", namedAt(s.given, []string{setting}))
	}
	return proxy.Trusted(networks), err
}
