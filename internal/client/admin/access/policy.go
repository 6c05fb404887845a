package access

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// The settings that affect authorization.
const (
	authorizerSetting = "authorizer.class.name"
	superUsersSetting = "super.users"
	EveryoneSetting   = "allow.everyone.if.no.acl.found"
	ClaimSetting      = "sasl.oauthbearer.groups.claim.name"
)

// Policy holds all that affects authorization, besides the ACLs.
type Policy struct {
	// Settings is empty if the user may not see them. A name appears twice if the nodes differ.
	Settings []configs.Setting `json:"settings"`
	// Caveat says why answers based on the policy may be wrong. It is usually empty.
	Caveat string `json:"caveat"`
	// SuperUsers, Open and ReadsClaims are those of one node.
	SuperUsers  []string `json:"super_users"`
	Open        bool     `json:"open"` // the value of EveryoneSetting
	ReadsClaims bool     `json:"reads_claims"`
	// Groups is as the function Groups returns it. It is nil if groups do not count in the cluster.
	Groups map[string][]string `json:"-"`
}

// NamesClaim reports whether settings have ClaimSetting, for all listeners or for one.
func NamesClaim(settings map[string]string) bool {
	for name, value := range settings {
		if strings.HasSuffix(name, ClaimSetting) && strings.TrimSpace(value) != "" {
			return true
		}
	}
	return false
}

// ReadPolicy reads the settings of a node, and compares them with those of the others. It leaves Groups to ReadRules.
func ReadPolicy(ctx context.Context, c *client.Cluster, node int32) (Policy, error) {
	p := Policy{Settings: []configs.Setting{}, SuperUsers: []string{}}
	all, _, err := configs.AskAll(ctx, c, node, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker})
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		p.Caveat = "super.users and " + EveryoneSetting +
			" are not taken into account. To see them you need the permission DESCRIBE_CONFIGS on the cluster."
		return p, nil
	}
	own := make(map[string]string)
	for i, s := range all {
		isGeneral := slices.Contains([]string{authorizerSetting, EveryoneSetting, superUsersSetting}, s.Name)
		if !isGeneral && !strings.HasSuffix(s.Name, ClaimSetting) {
			continue
		}
		if i > 0 && all[i-1].Name == s.Name {
			p.Caveat = "The nodes differ in their settings for ACLs, so a client's permissions depend on the node. " +
				"This goes by the node that was asked."
		}
		if s.Value != nil && slices.Contains(s.Nodes, node) {
			own[s.Name] = *s.Value
		}
		p.Settings = append(p.Settings, s)
	}
	p.Open, p.ReadsClaims = own[EveryoneSetting] == "true", NamesClaim(own)
	for item := range strings.SplitSeq(own[superUsersSetting], ";") {
		if strings.Contains(item, ":") {
			p.SuperUsers = append(p.SuperUsers, strings.TrimSpace(item))
		}
	}
	return p, err
}

// ReadRules returns all that a node decides by: its policy with the groups, and the ACLs.
func ReadRules(ctx context.Context, c *client.Cluster, node int32) (p Policy, all []acl.Binding, _ error) {
	found, err := FindACLs(ctx, c.Broker(node), []Binding{AnyACL()})
	if err != nil {
		return p, nil, err
	}
	for _, b := range found {
		all = append(all, b.ACL())
	}
	if p, err = ReadPolicy(ctx, c, node); err != nil {
		return p, nil, err
	}
	p.Groups, err = Groups(ctx, c.Broker(node))
	if errors.Is(err, client.ErrResourceType) {
		p.Groups, p.ReadsClaims, err = nil, false, nil
	}
	return p, all, err
}

func principalOf(text string) model.Principal {
	kind, name, _ := strings.Cut(text, ":")
	return model.Principal{Type: kind, Name: name}
}

// Subject returns a principal with the groups that list it.
func (p Policy) Subject(principal string) acl.Subject {
	who := acl.Subject{Principal: principalOf(principal)}
	for name, members := range p.Groups {
		if _, listed := slices.BinarySearch(members, principal); listed {
			who.Listed = append(who.Listed, name)
		}
	}
	slices.Sort(who.Listed)
	return who
}

// Authorizer returns an authorizer like the node's.
func (p Policy) Authorizer() *acl.Authorizer {
	config := acl.Config{AllowIfNoACL: p.Open, ReadsClaims: p.ReadsClaims}
	for _, text := range p.SuperUsers {
		config.SuperUsers = append(config.SuperUsers, principalOf(text))
	}
	return acl.NewAuthorizer(config)
}

// WhyEmpty says in whole sentences why the group that an ACL names can have no members, or returns "".
func (p Policy) WhyEmpty(b acl.Binding) string {
	switch name, ok := b.Group(); {
	case !ok:
	case p.Groups == nil:
		return "This cluster does not know groups of users."
	case len(p.Groups[name]) == 0 && !p.ReadsClaims:
		return "The cluster lists nobody in this group, and no listener has " + ClaimSetting + "."
	}
	return ""
}
