package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
)

const (
	authorizerSetting    = "authorizer.class.name"
	everyoneSetting      = "allow.everyone.if.no.acl.found"
	superUsersSetting    = "super.users"
	subjectRightsSetting = "schema.subject.rights"
	groupsClaimSetting   = oauthPrefix + "groups.claim.name"
)

// authorizer returns the configuration of ACLs, or nil if they are not enforced.
func (s *security) authorizer() (*acl.Config, error) {
	switch class := s.given.text(authorizerSetting); class {
	case "":
		return nil, nil
	case settings.StandardAuthorizer, "kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer":
		users, err := s.superUsers()
		namesClaim := func(name string) bool { return strings.HasSuffix(name, groupsClaimSetting) && s.given.text(name) != "" }
		return &acl.Config{
			SuperUsers: users, AllowIfNoACL: boolean(s.given, everyoneSetting), ReadsClaims: slices.ContainsFunc(s.given.names(), namesClaim),
		}, err
	default:
		return nil, fmt.Errorf("%s set to %s, and chronik runs no Java classes; write %s to have ACLs enforced",
			namedAt(s.given, []string{authorizerSetting}), class, settings.StandardAuthorizer)
	}
}

// superUsers parses super.users. The separator is a semicolon, since certificate subjects contain commas.
func (s *security) superUsers() ([]model.Principal, error) {
	v, _ := s.given.get(superUsersSetting)
	var all []model.Principal
	for item := range strings.SplitSeq(v.Text, ";") {
		kind, name, ok := strings.Cut(strings.TrimSpace(item), ":")
		switch {
		case !ok && kind == "":
		case !ok, kind != "User" && kind != "Group", strings.Contains(name, "User:"), strings.Contains(name, acl.GroupPrefix):
			return nil, fmt.Errorf("%s: %s: no client is called %q; write User:alice;User:bob", v.Origin, superUsersSetting, strings.TrimSpace(item))
		default:
			all = append(all, model.Principal{Type: kind, Name: name})
		}
	}
	return all, nil
}

// accessWarning warns if the authorizer locks everybody out.
func accessWarning(g given, c *Config) string {
	if a := c.Authorizer; a != nil && len(a.SuperUsers) == 0 && !a.AllowIfNoACL {
		return fmt.Sprintf("%s set without %s: clients may do only what ACLs allow, "+
			"and nobody may create the first one; name an administrator there",
			namedAt(g, []string{authorizerSetting}), superUsersSetting)
	}
	return ""
}

// among returns those of the names that are set.
func (g given) among(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !g.hasAny(name) })
}

func tokens(g given) credential.TokenConfig {
	return credential.TokenConfig{
		Secret:        g.text("delegation.token.secret.key"),
		LifetimeMax:   duration(g, "delegation.token.max.lifetime.ms"),
		Expiry:        duration(g, "delegation.token.expiry.time.ms"),
		CheckInterval: duration(g, "delegation.token.expiry.check.interval.ms"),
	}
}

func quotas(g given) quota.Config {
	return quota.Config{
		Windows:         int(integer(g, "quota.window.num")),
		Window:          seconds(g, "quota.window.size.seconds"),
		MutationWindows: int(integer(g, "controller.quota.window.num")),
		MutationWindow:  seconds(g, "controller.quota.window.size.seconds"),
	}
}

func auditing(g given) audit.Config {
	var c audit.Config
	switch g.text("audit.log.destination") {
	case "file":
		c.Destination, c.File = audit.File, cmp.Or(g.text("audit.log.file"), filepath.Join(dataDir(g), "audit.log"))
		c.RotateBytes = integer(g, "audit.log.file.rotate.bytes")
	case "topic":
		c.Destination = audit.Topic
	default:
		return c
	}
	for _, word := range settings.SplitList(g.text("audit.log.events")) {
		kind, ok := audit.KindOf(word)
		if !ok {
			panic("config: BUG: audit.log.events has " + word + " after its check")
		}
		c.Kinds = append(c.Kinds, kind)
	}
	return c
}
