package access

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/acl"
)

// Managers is what decides who may read and change ACLs.
type Managers struct {
	Policy
	OnCluster []acl.Binding
}

// NewManagers picks the ACLs that matter from all.
func NewManagers(p Policy, all []acl.Binding) Managers {
	return Managers{p, Question{On: acl.Cluster, Name: acl.ClusterName}.ResourceACLs(all)}
}

// Clone returns a copy whose ACLs and groups may be changed.
func (m Managers) Clone() Managers {
	m.OnCluster, m.Groups = slices.Clone(m.OnCluster), maps.Clone(m.Groups)
	return m
}

// Lockout reports whether a principal may manage ACLs now, and not under next. The address from which the nodes see it is unknown, so
// each host that an ACL names is tried. host is the first from which it is locked out, and "*" for those that no ACL names.
func (m Managers) Lockout(next Managers, principal string) (host string, locked bool) {
	hosts := []string{"*"}
	for _, b := range slices.Concat(m.OnCluster, next.OnCluster) {
		if !slices.Contains(hosts, b.Host) {
			hosts = append(hosts, b.Host)
		}
	}
	before, after := m.manages(principal), next.manages(principal)
	for _, host := range hosts {
		if before(host) && !after(host) {
			return host, true
		}
	}
	return "", false
}

// manages returns a function that reports whether a principal may manage ACLs from a host. A group stands for those whose
// token claims it.
func (m Managers) manages(principal string) func(host string) bool {
	who := m.Subject(principal)
	if group, ok := strings.CutPrefix(principal, acl.GroupPrefix); ok {
		who.Listed = []string{group}
	}
	authorizer, set := m.Authorizer(), acl.Set{}.With(m.OnCluster, nil)
	return func(host string) bool {
		who.Host = AddressIn(host)
		return authorizer.Allows(set, who, acl.Alter, acl.Cluster, acl.ClusterName) &&
			authorizer.Allows(set, who, acl.Describe, acl.Cluster, acl.ClusterName)
	}
}

// AddressIn returns the address in an ACL's host or CIDR range, or the zero Addr if it has none.
func AddressIn(host string) netip.Addr {
	text, _, _ := strings.Cut(host, "/")
	address, _ := netip.ParseAddr(text)
	return address
}
