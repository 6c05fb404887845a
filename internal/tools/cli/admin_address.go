package cli

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

const (
	adminSetting = "advertised.admin.url"
	// anyNode is the map key for an address in --admin that has no "node=" prefix.
	anyNode = -1
)

// adminAddress is where a node's admin listener can be reached from this machine.
type adminAddress struct {
	url        string // without a trailing slash
	serverName string // the host name to expect in its certificate; "" means the host of the URL
}

// parseAdminURL parses the address of an admin listener, and reports whether it is valid. The scheme defaults to http.
func parseAdminURL(text string) (*url.URL, bool) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	return u, err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && !strings.ContainsAny(text, "?#")
}

// parseAdmins parses the values of --admin into addresses by node id.
func parseAdmins(words []string) (map[int32]adminAddress, error) {
	all := make(map[int32]adminAddress)
	for _, word := range words {
		id, address, named := strings.Cut(word, "=")
		if !named {
			id, address = strconv.Itoa(anyNode), word
		}
		node, err := strconv.ParseInt(id, 10, 32)
		u, ok := parseAdminURL(address)
		if err != nil || !ok || !named && len(words) > 1 {
			return nil, Usagef("--admin takes node=URL, such as 1=https://a.example:19092,2=https://b.example:19092")
		}
		all[int32(node)] = adminAddress{url: u.String()}
	}
	return all, nil
}

// adminTarget returns the target, without the profile's admin addresses if --brokers leads to another cluster than the profile's.
func (e *Env) adminTarget(ctx context.Context) (target, error) {
	t, err := e.target()
	if err != nil || t.overruled == nil || len(t.Admin) == 0 || len(e.flags.admin) > 0 {
		return t, err
	}
	e.adminCheck.Do(func() { e.adminCheck.foreign = e.checkOneCluster(ctx, identityWait, t.overruled) != nil })
	if e.adminCheck.foreign {
		t.Admin = nil
	}
	return t, nil
}

// findAdmin returns the address of a node's admin listener: the one in --admin, or else the one that the node advertises.
func (e *Env) findAdmin(ctx context.Context, t target, node int32) (none adminAddress, _ error) {
	given, err := parseAdmins(t.Admin)
	if at, ok := given[node]; ok || err != nil {
		return at, err
	}
	c, err := e.Connect(ctx)
	if err != nil {
		return none, err
	}
	brokers, err := c.ListBrokers(ctx)
	if err != nil {
		return none, err
	}
	i := slices.IndexFunc(brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == node })
	if i < 0 {
		return none, fmt.Errorf("%w: the node is not up", ErrNoAdmin)
	}
	if at, ok := given[anyNode]; ok {
		if len(brokers) > 1 {
			return none, Usagef("the cluster has several nodes: write --admin node=URL")
		}
		return at, nil
	}
	advertised, err := advertisedAdmin(ctx, c, node)
	if err != nil {
		return none, fmt.Errorf("%w: ask for %s: %w; --admin names an address", ErrNoAdmin, adminSetting, err)
	}
	return resolveAdmin(advertised, brokers[i].Host, func(host string) bool { return isThisMachine(ctx, host) })
}

// advertisedAdmin returns a node's advertised.admin.url, or "" if it has none.
func advertisedAdmin(ctx context.Context, c *client.Cluster, node int32) (string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: []string{adminSetting},
	}}
	response, err := request.RequestWith(ctx, c.Broker(node))
	if err != nil || len(response.Resources) == 0 {
		return "", err
	}
	for _, setting := range response.Resources[0].Configs {
		if setting.Name == adminSetting && setting.Value != nil {
			return *setting.Value, nil
		}
	}
	return "", kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// resolveAdmin turns an advertised URL into an address that works from this machine. host is the node's advertised Kafka host.
func resolveAdmin(advertised, host string, here func(host string) bool) (none adminAddress, _ error) {
	u, ok := parseAdminURL(advertised)
	if !ok {
		return none, fmt.Errorf("%w: the node has no URL in %s, as with Apache Kafka or admin.addr=none; "+
			"--admin names an address", ErrNoAdmin, adminSetting)
	}
	switch ip := net.ParseIP(u.Hostname()); {
	case ip == nil:
		return adminAddress{url: u.String()}, nil
	case ip.IsUnspecified():
		u.Host = net.JoinHostPort(host, u.Port())
	case ip.IsLoopback() && !here(host): // a different node might be listening on our loopback
		return none, fmt.Errorf("%w: it listens on loopback only; run this on %s, open it with admin.addr, or name a tunnel with --admin",
			ErrNoAdmin, host)
	}
	return adminAddress{url: u.String(), serverName: host}, nil
}

// isThisMachine reports whether host resolves to an address of this machine. It returns false if a lookup fails.
func isThisMachine(ctx context.Context, host string) bool {
	theirs, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	ours, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(theirs, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(ours, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
	})
}
