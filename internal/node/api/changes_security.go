package api

import (
	"cmp"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
)

// This file records changes of ACLs, credentials, quotas and tokens. It never records a salt, a key or an HMAC.

// recordACL records all that is needed to create the ACL again. Its principal is called "for", because "principal" is the client.
func (c *changeTracker) recordACL(action string, o outcome, b acl.Binding) {
	c.record(action, o, change.OfACL(b), aclDetails(b)...)
}

func aclDetails(b acl.Binding) []change.Detail {
	return []change.Detail{
		change.Text("for", b.Principal), change.Text("host", b.Host),
		change.Text("operation", b.Operation.String()), change.Text("permission", b.Permission.String()),
	}
}

func (c *changeTracker) aclsCreated(r *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	for i, result := range resp.Results {
		c.recordACL("ACL created", c.outcomeOf(result.ErrorCode), bindingOf(r.Creations[i]))
	}
}

func (c *changeTracker) aclsDeleted(r *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) {
	seen := make(map[acl.Binding]bool)
	for i, result := range resp.Results {
		if c.outcomeOf(result.ErrorCode) == maybeChanged { // the matching ACLs are not known, so the filter is recorded
			f, every := aclFilterOf(r.Filters[i]), new("(any)")
			c.recordACL("ACLs deleted", maybeChanged, acl.Binding{
				Type: f.Type, Name: *cmp.Or(f.Name, every), Pattern: f.Pattern,
				Principal: *cmp.Or(f.Principal, every), Host: *cmp.Or(f.Host, every), Operation: f.Operation, Permission: f.Permission,
			})
		}
		for _, m := range result.MatchingACLs {
			b := acl.Binding{
				Type: acl.ResourceType(m.ResourceType), Name: m.ResourceName, Pattern: acl.Pattern(m.ResourcePatternType),
				Principal: m.Principal, Host: m.Host, Operation: acl.Operation(m.Operation), Permission: acl.Permission(m.PermissionType),
			}
			if !seen[b] {
				seen[b] = true
				c.recordACL("ACL deleted", changed, b)
			}
		}
	}
}

func (c *changeTracker) credentialsAltered(r *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) {
	outcomes := make(map[string]outcome, len(resp.Results))
	for _, result := range resp.Results {
		outcomes[storedName(result.User)] = c.outcomeOf(result.ErrorCode)
	}
	mechanism := func(m int8) change.Detail { return change.Text("mechanism", credential.Mechanism(m).String()) }
	for _, d := range r.Deletions {
		c.record("Credential deleted", outcomes[storedName(d.Name)], change.User.Named(d.Name), mechanism(d.Mechanism))
		c.tokensRevoked(storedName(d.Name), outcomes[storedName(d.Name)])
	}
	for _, u := range r.Upsertions {
		c.record("Credential set", outcomes[storedName(u.Name)], change.User.Named(u.Name),
			mechanism(u.Mechanism), change.Number("iterations", u.Iterations))
	}
}

// tokensRevoked records the delegation tokens that have ended with a user's last credential, as one event.
func (c *changeTracker) tokensRevoked(user string, o outcome) {
	after, removed := c.h.Image(), 0
	for token := range c.before.Tokens.Concerning(model.Principal{Type: "User", Name: user}) {
		if after.Tokens.ByID(token.ID) == nil {
			removed++
		}
	}
	if removed > 0 {
		c.record("Delegation tokens removed", o, change.User.Named(user), change.Number("tokens", removed))
	}
}

func (c *changeTracker) quotasAltered(r *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) {
	for i, result := range resp.Entries {
		entity, err := controller.EntityOf(entityParts(r.Entries[i].Entity))
		if err != nil || r.ValidateOnly {
			continue
		}
		for _, op := range r.Entries[i].Ops {
			if key, known := quota.KeyOf(op.Key); known {
				old, now := c.before.Quotas.Get(entity)[key], quota.Limit{Rate: op.Value, Set: !op.Remove}
				c.publish(slog.LevelInfo, c.outcomeOf(result.ErrorCode), quotaAltered(entity, op.Key, old, now))
			}
		}
	}
}

func quotaAltered(entity quota.Entity, key string, old, now quota.Limit) change.Event {
	var parts []string
	for _, p := range describeEntity(entity) {
		parts = append(parts, p.Type+"="+*cmp.Or(p.Name, new("(default)")))
	}
	return change.Event{
		Action: "Quota altered", Resource: change.QuotaEntity.Named(strings.Join(parts, " ")), OfConfig: true,
		Details: []change.Detail{change.Text("quota", key), change.Text("old", limitText(old)), change.Text("new", limitText(now))},
	}
}

func limitText(l quota.Limit) string {
	if !l.Set {
		return "(not set)"
	}
	return strconv.FormatFloat(l.Rate, 'f', -1, 64)
}

func (c *changeTracker) tokenCreated(r *kmsg.CreateDelegationTokenRequest, resp *kmsg.CreateDelegationTokenResponse) {
	details := []change.Detail{change.Text("owner", resp.PrincipalType+":"+resp.PrincipalName)}
	var renewers []string
	for _, p := range r.Renewers {
		renewers = append(renewers, p.PrincipalType+":"+p.PrincipalName)
	}
	if len(renewers) > 0 {
		details = append(details, change.Text("renewers", strings.Join(renewers, "; ")))
	}
	details = append(details, timeDetail("expiry", model.Timestamp(resp.ExpiryTimestamp)))
	c.record("Delegation token created", c.outcomeOf(resp.ErrorCode), change.Token.Named(cmp.Or(resp.TokenID, "(unknown)")), details...)
}

// tokenExpirySet is called by the handler, because neither the request nor the response names the token.
func (c *changeTracker) tokenExpirySet(old *credential.Token, removed bool, expiry model.Timestamp, code int16) {
	token, owner := change.Token.Named(old.ID), change.Text("owner", old.Owner.String())
	if removed {
		c.record("Delegation token removed", c.outcomeOf(code), token, owner)
		return
	}
	c.record("Delegation token's expiry altered", c.outcomeOf(code), token, owner, timeDetail("old", old.Expiry), timeDetail("new", expiry))
}

func timeDetail(name string, t model.Timestamp) change.Detail {
	if t <= 0 {
		return change.Text(name, "(unknown)")
	}
	return change.Text(name, t.Time().Format(time.RFC3339))
}
