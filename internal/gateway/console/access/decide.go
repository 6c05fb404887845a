package access

import (
	"context"
	"net/netip"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
)

// question is a rule that is asked about, with the groups of the client's OAuth token, separated by commas.
type question struct {
	rule
	Claimed string `json:"claimed"`
}

// decision is an access.Decision in JSON.
type decision struct {
	Allowed bool     `json:"allowed"`
	Reason  string   `json:"reason"`
	By      []rule   `json:"by"`
	Notes   []string `json:"notes"`
}

// checkRight serves GET acls/check.
func checkRight(ctx context.Context, c endpoint.Call) (decision, error) {
	asked, err := queryBody[question](c)
	if err != nil {
		return decision{}, err
	}
	b := asked.binding()
	b.Pattern, b.Permission = acl.Literal, acl.Allow
	if err := b.Validate(); err != nil {
		return decision{}, endpoint.Invalid("%w", err)
	}
	host, err := netip.ParseAddr(b.Host)
	if err != nil && b.Host != "*" {
		return decision{}, endpoint.Invalid("Write the client's IP address, or leave it out.")
	}
	groups := strings.Split(asked.Claimed, ",")
	for i := range groups {
		groups[i] = strings.TrimSpace(groups[i])
	}
	claim, err := acl.NewClaim(groups)
	if err != nil {
		return decision{}, endpoint.Invalid("%w", err)
	}
	p, all, err := currentRules(ctx, c)
	if err != nil {
		return decision{}, err
	}
	q := access.Question{Who: p.Subject(b.Principal), Operation: b.Operation, On: b.Type, Name: b.Name}
	q.Who.Host = host
	if p.ReadsClaims {
		q.Who.Claim = claim
	}
	v := q.Decide(p, all)
	return decision{v.Allowed, v.Reason, rulesOf(v.By), distinct(append(v.Notes, p.Caveat))}, nil
}

func showPolicy(ctx context.Context, c endpoint.Call) (access.Policy, error) {
	return access.ReadPolicy(ctx, c.Cluster, c.Node)
}

func currentRules(ctx context.Context, c endpoint.Call) (access.Policy, []acl.Binding, error) {
	p, all, err := access.ReadRules(ctx, c.Cluster, c.Node)
	return p, all, explainDenial(err, acl.Describe)
}
