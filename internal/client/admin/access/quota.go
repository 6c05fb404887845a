package access

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// EntityTypes are the types of an entity's parts.
var EntityTypes = [...]string{"user", "client-id", "ip"}

// Quota is one limit of an entity.
type Quota struct {
	Entity Entity  `json:"entity"`
	Name   string  `json:"name"`
	Value  float64 `json:"value"`
}

// Entity is who a quota applies to. Its parts are in the order of EntityTypes.
type Entity []EntityPart

// EntityPart is a user, a client id or an address, or the default of one of them.
type EntityPart struct {
	Type    string `json:"type"`
	Name    string `json:"name"`
	Default bool   `json:"default"`
}

func (p EntityPart) wireName() *string {
	if p.Default {
		return nil
	}
	return &p.Name
}

func (e Entity) String() string {
	parts := make([]string, len(e))
	for i, p := range e {
		parts[i] = p.Type + "=" + p.Name
		if p.Default {
			parts[i] = "default-" + p.Type
		}
	}
	return strings.Join(parts, ",")
}

// QuotaChange sets or removes one or more quotas of one entity.
type QuotaChange struct {
	Quotas               []Quota
	Remove, ValidateOnly bool
}

// Send applies the change atomically.
func (change QuotaChange) Send(ctx context.Context, c kmsg.Requestor) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	for _, p := range change.Quotas[0].Entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: p.Type, Name: p.wireName()})
	}
	for _, q := range change.Quotas {
		entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: q.Name, Value: q.Value, Remove: change.Remove})
	}
	request := kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{entry}, ValidateOnly: change.ValidateOnly}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, r := range response.Entries {
		err = cmp.Or(err, withMessage(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
	}
	return err
}

// FindQuotas returns the quotas of all entities that have the parts of e, and maybe more.
func FindQuotas(ctx context.Context, c kmsg.Requestor, e Entity) (all []Quota, _ error) {
	var request kmsg.DescribeClientQuotasRequest
	for _, p := range e {
		match := kmsg.QuotasMatchTypeExact
		if p.Default {
			match = kmsg.QuotasMatchTypeDefault
		}
		request.Components = append(request.Components,
			kmsg.DescribeClientQuotasRequestComponent{EntityType: p.Type, Match: p.wireName(), MatchType: match})
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, d := range response.Entries {
		var of Entity
		for _, p := range d.Entity {
			of = append(of, EntityPart{p.Type, *cmp.Or(p.Name, new("")), p.Name == nil})
		}
		slices.SortFunc(of, func(a, b EntityPart) int {
			return slices.Index(EntityTypes[:], a.Type) - slices.Index(EntityTypes[:], b.Type)
		})
		for _, v := range d.Values {
			all = append(all, Quota{of, v.Key, v.Value})
		}
	}
	slices.SortFunc(all, func(a, b Quota) int {
		return cmp.Or(cmp.Compare(a.Entity.String(), b.Entity.String()), cmp.Compare(a.Name, b.Name))
	})
	return all, withMessage(kerr.ErrorForCode(response.ErrorCode), response.ErrorMessage)
}
