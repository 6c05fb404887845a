package access

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

func listQuotas(ctx context.Context, c endpoint.Call) ([]access.Quota, error) {
	all, err := access.FindQuotas(ctx, c.Cluster.Broker(c.Node), nil)
	return append([]access.Quota{}, all...), explainDenial(err, acl.DescribeConfigs)
}

// entityOf converts an entity to the normalized form that brokers use.
func entityOf(parts access.Entity) (e quota.Entity) {
	for _, p := range parts {
		name := quota.Name{Kind: quota.Named, Text: p.Name}
		if p.Default {
			name = quota.Name{Kind: quota.Default}
		}
		switch p.Type {
		case "user":
			e.User = name
		case "client-id":
			e.Client = name
		default:
			if address, err := netip.ParseAddr(strings.Trim(name.Text, "[]")); err == nil {
				name.Text = address.Unmap().WithZone("").String()
			}
			e.IP = name
		}
	}
	return e
}

// matching returns the quotas that match a client, in order of precedence. An unnamed part of the client stands for a
// name that no quota mentions.
func matching(all []access.Quota, client quota.Entity) []access.Quota {
	addresses := []quota.Entity{{IP: quota.Name{Kind: quota.Named, Text: client.IP.Text}}, {IP: quota.Name{Kind: quota.Default}}}
	found := []access.Quota{}
	for _, e := range append(quota.Precedence(client.User.Text, client.Client.Text), addresses...) {
		for _, q := range all {
			if entityOf(q.Entity) == e {
				found = append(found, q)
			}
		}
	}
	return found
}

func checkQuotas(ctx context.Context, c endpoint.Call) ([]access.Quota, error) {
	if _, err := netip.ParseAddr(c.Query.Get("ip")); err != nil && c.Query.Get("ip") != "" {
		return nil, endpoint.Invalid("Write the client's IP address, or leave it out.")
	}
	var client access.Entity
	for _, t := range access.EntityTypes {
		client = append(client, access.EntityPart{Type: t, Name: c.Query.Get(t)})
	}
	all, err := listQuotas(ctx, c)
	return matching(all, entityOf(client)), err
}

type quotaChange struct {
	access.Quota
	Remove bool `json:"remove"`
}

func (change quotaChange) send(ctx context.Context, c endpoint.Call, validateOnly bool) error {
	sent := access.QuotaChange{Quotas: []access.Quota{change.Quota}, Remove: change.Remove, ValidateOnly: validateOnly}
	return explainDenial(sent.Send(ctx, c.Cluster.Broker(c.Node)), acl.AlterConfigs)
}

func alterQuota(ctx context.Context, c endpoint.Call, change quotaChange) (done, error) {
	return done{}, change.send(ctx, c, false)
}

// quotaEffect is the quota that applies to the changed entity's clients before and after the change. nil means no limit.
type quotaEffect struct {
	Before *access.Quota `json:"before"`
	After  *access.Quota `json:"after"`
	// Shadowed is set if the new quota applies to nobody, because After takes precedence.
	Shadowed bool `json:"shadowed"`
}

func previewQuota(ctx context.Context, c endpoint.Call) (quotaEffect, error) {
	change, err := queryBody[quotaChange](c)
	if err != nil {
		return quotaEffect{}, err
	}
	if err := change.send(ctx, c, true); err != nil {
		return quotaEffect{}, err
	}
	all, err := listQuotas(ctx, c)
	return change.effect(all), err
}

func (change quotaChange) effect(before []access.Quota) quotaEffect {
	entity := entityOf(change.Entity)
	applying := func(all []access.Quota) *access.Quota {
		for _, q := range matching(all, entity) {
			if q.Name == change.Name {
				return &q
			}
		}
		return nil
	}
	after := slices.DeleteFunc(slices.Clone(before), func(q access.Quota) bool { return entityOf(q.Entity) == entity })
	if !change.Remove {
		after = append(after, change.Quota)
	}
	e := quotaEffect{Before: applying(before), After: applying(after)}
	e.Shadowed = !change.Remove && e.After != nil && entityOf(e.After.Entity) != entity
	return e
}
