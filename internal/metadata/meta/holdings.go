package meta

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/quota"
)

// Holdings returns the image's items of the inventory, with the names and values that package holdings reads as a client.
func (i *Image) Holdings() loss.Holdings {
	h := i.Grants()
	kinds := map[ResourceType]string{GroupResource: loss.KindGroupSetting, TopicPolicyResource: loss.KindPolicy, SubscriptionResource: loss.KindSubscription}
	for r, values := range i.Configs.All() {
		if kind := kinds[r.Type]; kind != "" {
			h.AddSettings(kind, r.Name, values)
		}
		if r.Type != BrokerResource {
			continue
		}
		for name, value := range values {
			if d, known := settings.BrokerScope.Lookup(name); !known || d.Sensitive {
				value = ""
			}
			h.Add(loss.KindClusterSetting, strings.TrimSuffix(name+" on node "+r.Name, " on node "), value)
		}
	}
	for b := range i.ACLs.All() {
		h.Add(loss.KindACL, b.String(), "")
	}
	for t := range i.Tokens.All() {
		h.Add(loss.KindToken, t.ID+" of "+t.Owner.String(), "")
	}
	for entity := range i.Quotas.Having(quota.Entity{}) {
		for key, limit := range i.Quotas.Get(entity) {
			if limit.Set {
				h.Add(loss.KindQuota, fmt.Sprintf("%s: %s", entity, quota.Key(key)), fmt.Sprint(limit.Rate))
			}
		}
	}
	for _, t := range i.SoftDeleted.Sorted() {
		h.Add(loss.KindDeletedTopic, t.Name, "")
	}
	for _, m := range i.Mirrors.All() {
		h.Add(loss.KindMirror, m.Name, "")
	}
	return h
}

// Grants returns the part of Holdings that says who somebody is: users, their passwords, and members of groups of users.
func (i *Image) Grants() (h loss.Holdings) {
	for r, members := range i.Configs.All() {
		if r.Type == PrincipalGroupResource {
			h.AddSettings(loss.KindMember, r.Name, members)
		}
	}
	for _, user := range i.Users.Names() {
		var mechanisms []string
		salts := sha256.New() // a salt is public, and new with each password
		for _, m := range Mechanisms() {
			if c, ok := i.Users.Credential(user, m); ok {
				mechanisms = append(mechanisms, m.String())
				salts.Write(c.Salt)
			}
		}
		h.Add(loss.KindUser, user, strings.Join(mechanisms, " "))
		h.Add(loss.KindPassword, user, fmt.Sprintf("%.4x", salts.Sum(nil)))
	}
	return h
}
