package acl

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/radix"
)

// Tenants returns a function that says whose a resource is, for limits on what has no stored owner. A tenant is the set of
// principals that may do op by the resource's own name, or else by its longest prefix that has any. All other resources,
// also those that only a wildcard covers, have the tenant "".
//
// The function remembers its results, and must not be called concurrently.
func (s Set) Tenants(t ResourceType, op Operation) func(name string) string {
	known := make(map[*principals]string)
	allowed := func(p *principals) string {
		tenant, found := known[p]
		if !found {
			var names []string
			for _, b := range appendBindings(nil, p, t, "", Literal) {
				if b.Permission == Allow && (b.Operation == op || b.Operation == All) {
					names = append(names, b.Principal)
				}
			}
			slices.Sort(names)
			tenant = strings.Join(slices.Compact(names), "\n")
			known[p] = tenant
		}
		return tenant
	}
	return func(name string) (tenant string) {
		radix.VisitPrefixes(s.of(t), name, func(prefix string, r resource) {
			if found := allowed(r.prefixed); found != "" {
				tenant = found
			}
			if prefix == name && allowed(r.literal) != "" {
				tenant = allowed(r.literal)
			}
		})
		return tenant
	}
}
