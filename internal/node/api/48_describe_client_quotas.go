package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/quota"
)

// DescribeClientQuotas (key 48), v0–v1 (KIP-546).
//
// Behaviour: returns the quotas of the entities that match every component of the filter. A component matches one name, the
// default entity, or any entity of its type. A strict filter leaves out entities that have further components.
// Versions: v1 flexible.

// Match types of a component.
const (
	quotaExactly   = 0
	quotaOfDefault = 1
	quotaOfAny     = 2
)

func (h *Handler) describeClientQuotas(ctx context.Context, _ call, r *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	if err := checkQuotaFilter(r.Components); err != nil {
		resp.ErrorCode, resp.ErrorMessage = wireCode(err), errorMessage(err)
		return resp, nil
	}
	resp.ErrorMessage = new("")
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null stands for an error
	quotas := h.committedImage(ctx).Quotas
	for _, entity := range matchingEntities(quotas, r) {
		out := kmsg.DescribeClientQuotasResponseEntry{Entity: describeEntity(entity)}
		for key, limit := range quotas.Get(entity) {
			if limit.Set {
				out.Values = append(out.Values,
					kmsg.DescribeClientQuotasResponseEntryValue{Key: quota.Key(key).String(), Value: limit.Rate})
			}
		}
		resp.Entries = append(resp.Entries, out)
	}
	return resp, nil
}

// matchingEntities returns the entities that match a validated filter, sorted.
func matchingEntities(quotas quota.Table, r *kmsg.DescribeClientQuotasRequest) []quota.Entity {
	var parts []controller.EntityPart
	for _, c := range r.Components {
		parts = append(parts, controller.EntityPart{Type: c.EntityType, Name: storedNameOrNil(c.Match)})
	}
	// A name that no entity can have leaves this empty, and then matches none.
	wanted, _ := controller.EntityOf(parts)
	matches := func(e quota.Entity) bool {
		for _, c := range r.Components {
			part := controller.PartOf(&e, c.EntityType)
			if part.Kind == quota.Absent || c.MatchType != quotaOfAny && *part != *controller.PartOf(&wanted, c.EntityType) {
				return false
			}
			*part = quota.Name{} // leaves the parts that were not asked for
		}
		return !r.Strict || e == quota.Entity{}
	}
	like := wanted
	for _, c := range r.Components {
		if c.MatchType == quotaOfAny {
			*controller.PartOf(&like, c.EntityType) = quota.Name{}
		}
	}
	var found []quota.Entity
	for entity := range quotas.Having(like) {
		if matches(entity) {
			found = append(found, entity)
		}
	}
	return found
}

func describeEntity(e quota.Entity) []kmsg.DescribeClientQuotasResponseEntryEntity {
	var parts []kmsg.DescribeClientQuotasResponseEntryEntity
	for _, entityType := range [...]string{controller.UserEntity, controller.ClientEntity, controller.IPEntity} {
		switch name := controller.PartOf(&e, entityType); name.Kind {
		case quota.Named:
			parts = append(parts, kmsg.DescribeClientQuotasResponseEntryEntity{Type: entityType, Name: &name.Text})
		case quota.Default:
			parts = append(parts, kmsg.DescribeClientQuotasResponseEntryEntity{Type: entityType})
		case quota.Absent:
		}
	}
	return parts
}

// checkQuotaFilter refuses what Kafka refuses.
func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	seen := make(map[string]bool, len(components))
	for _, c := range components {
		switch c.EntityType {
		case "":
			return wire.Errorf(kerr.InvalidRequest, "Invalid empty entity type.")
		case controller.UserEntity, controller.ClientEntity, controller.IPEntity:
		default:
			return wire.Errorf(kerr.UnsupportedVersion, "Unsupported entity type %.100s", c.EntityType)
		}
		if seen[c.EntityType] {
			return wire.Errorf(kerr.InvalidRequest, "Entity type %s cannot appear more than once in the filter.", c.EntityType)
		}
		seen[c.EntityType] = true
		switch {
		case c.MatchType < quotaExactly || c.MatchType > quotaOfAny:
			return wire.Errorf(kerr.InvalidRequest, "Unknown match type %d", c.MatchType)
		case c.MatchType == quotaExactly && c.Match == nil:
			return wire.Errorf(kerr.InvalidRequest, "Request specified MATCH_TYPE_EXACT, but set match string to null.")
		case c.MatchType == quotaOfDefault && c.Match != nil:
			return wire.Errorf(kerr.InvalidRequest, "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.")
		case c.MatchType == quotaOfAny && c.Match != nil:
			return wire.Errorf(kerr.InvalidRequest, "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.")
		}
	}
	if seen[controller.IPEntity] && len(seen) > 1 {
		return wire.Errorf(kerr.InvalidRequest, "Invalid entity filter component combination. "+
			"IP filter component should not be used with user or clientId filter component.")
	}
	return nil
}
