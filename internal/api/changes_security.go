package api

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/credential"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/quota"
)

// changesSecurity reports whether a request changes ACLs, credentials, quotas or tokens.
func changesSecurity(kreq kmsg.Request) bool {
	switch kreq.(type) {
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterUserSCRAMCredentialsRequest, *kmsg.AlterClientQuotasRequest,
		*kmsg.CreateDelegationTokenRequest, *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest:
		return true
	}
	return false
}

// tellSecurity is tell for those requests. It tells of no salt, key or HMAC.
func (c *change) tellSecurity(kreq kmsg.Request, answer kmsg.Response) {
	switch r := kreq.(type) {
	case *kmsg.CreateACLsRequest:
		c.aclsCreated(r, answer.(*kmsg.CreateACLsResponse))
	case *kmsg.DeleteACLsRequest:
		c.aclsDeleted(r, answer.(*kmsg.DeleteACLsResponse))
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		c.credentialsAltered(r, answer.(*kmsg.AlterUserSCRAMCredentialsResponse))
	case *kmsg.AlterClientQuotasRequest:
		c.quotasAltered(r, answer.(*kmsg.AlterClientQuotasResponse))
	case *kmsg.CreateDelegationTokenRequest:
		c.tokenCreated(r, answer.(*kmsg.CreateDelegationTokenResponse))
	}
}

// aclFacts are enough to create an ACL again. Its principal is "for", since "principal" is who asks.
func aclFacts(b acl.Binding) []fact {
	return []fact{
		{"acl", b.Type.String() + ":" + b.Pattern.String() + ":" + b.Name}, {"for", b.Principal}, {"host", b.Host},
		{"operation", b.Operation.String()}, {"permission", b.Permission.String()},
	}
}

func (c *change) aclsCreated(r *kmsg.CreateACLsRequest, answer *kmsg.CreateACLsResponse) {
	for i, result := range answer.Results {
		if outcome, ok := c.came(result.ErrorCode); ok {
			c.add("ACL created", outcome, aclFacts(bindingOf(r.Creations[i]))...)
		}
	}
}

func (c *change) aclsDeleted(r *kmsg.DeleteACLsRequest, answer *kmsg.DeleteACLsResponse) {
	seen := make(map[acl.Binding]bool)
	for i, result := range answer.Results {
		if outcome, _ := c.came(result.ErrorCode); outcome != nil { // nobody has said which
			f, every := aclFilterOf(r.Filters[i]), new("(any)")
			c.add("ACLs deleted", outcome, aclFacts(acl.Binding{
				Type: f.Type, Name: *cmp.Or(f.Name, every), Pattern: f.Pattern,
				Principal: *cmp.Or(f.Principal, every), Host: *cmp.Or(f.Host, every), Operation: f.Operation, Permission: f.Permission,
			})...)
		}
		for _, m := range result.MatchingACLs {
			b := acl.Binding{
				Type: acl.ResourceType(m.ResourceType), Name: m.ResourceName, Pattern: acl.Pattern(m.ResourcePatternType),
				Principal: m.Principal, Host: m.Host, Operation: acl.Operation(m.Operation), Permission: acl.Permission(m.PermissionType),
			}
			if !seen[b] {
				seen[b] = true
				c.add("ACL deleted", nil, aclFacts(b)...)
			}
		}
	}
}

func (c *change) credentialsAltered(r *kmsg.AlterUserSCRAMCredentialsRequest, answer *kmsg.AlterUserSCRAMCredentialsResponse) {
	codes := make(map[string]int16, len(answer.Results))
	for _, result := range answer.Results {
		codes[storedName(result.User)] = result.ErrorCode
	}
	tell := func(what, user string, mechanism int8, more ...fact) {
		code, answered := codes[storedName(user)]
		if outcome, ok := c.came(code); ok && answered {
			c.add(what, outcome, append([]fact{{"user", user}, {"mechanism", credential.Mechanism(mechanism).String()}}, more...)...)
		}
	}
	for _, d := range r.Deletions {
		tell("Credential deleted", d.Name, d.Mechanism)
	}
	for _, u := range r.Upsertions {
		tell("Credential set", u.Name, u.Mechanism, fact{"iterations", strconv.Itoa(int(u.Iterations))})
	}
}

func (c *change) quotasAltered(r *kmsg.AlterClientQuotasRequest, answer *kmsg.AlterClientQuotasResponse) {
	for i, result := range answer.Entries {
		outcome, ok := c.came(result.ErrorCode)
		entity, err := controller.EntityOf(entityParts(r.Entries[i].Entity))
		if !ok || err != nil || r.ValidateOnly {
			continue
		}
		var parts []string
		for _, p := range describeEntity(entity) {
			parts = append(parts, p.Type+"="+*cmp.Or(p.Name, new("(default)")))
		}
		for _, op := range r.Entries[i].Ops {
			if key, known := quota.KeyOf(op.Key); known {
				c.add("Quota altered", outcome, fact{"entity", strings.Join(parts, " ")}, fact{"quota", op.Key},
					fact{"old", limitText(c.before.Quotas[entity][key])}, fact{"new", limitText(quota.Limit{Rate: op.Value, Set: !op.Remove})})
			}
		}
	}
}

func limitText(l quota.Limit) string {
	if !l.Set {
		return "(not set)"
	}
	return strconv.FormatFloat(l.Rate, 'f', -1, 64)
}

func (c *change) tokenCreated(r *kmsg.CreateDelegationTokenRequest, answer *kmsg.CreateDelegationTokenResponse) {
	outcome, ok := c.came(answer.ErrorCode)
	if !ok {
		return
	}
	facts := []fact{{"token", cmp.Or(answer.TokenID, "(unknown)")}, {"owner", answer.PrincipalType + ":" + answer.PrincipalName}}
	var renewers []string
	for _, p := range r.Renewers {
		renewers = append(renewers, p.PrincipalType+":"+p.PrincipalName)
	}
	if len(renewers) > 0 {
		facts = append(facts, fact{"renewers", strings.Join(renewers, "; ")})
	}
	c.add("Delegation token created", outcome, append(facts, fact{"expiry", expiryText(model.Timestamp(answer.ExpiryTimestamp))})...)
}

// tokenExpirySet is called by the handler, since neither request nor answer names the token.
func (c *change) tokenExpirySet(old *credential.Token, removed bool, expiry model.Timestamp, code int16) {
	id, owner := fact{"token", old.ID}, fact{"owner", old.Owner.String()}
	switch outcome, ok := c.came(code); {
	case ok && removed:
		c.add("Delegation token removed", outcome, id, owner)
	case ok:
		c.add("Delegation token's expiry altered", outcome, id, owner, fact{"old", expiryText(old.Expiry)}, fact{"new", expiryText(expiry)})
	}
}

func expiryText(t model.Timestamp) string {
	if t <= 0 {
		return "(unknown)"
	}
	return t.Time().Format(time.RFC3339)
}
