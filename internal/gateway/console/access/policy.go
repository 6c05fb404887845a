package access

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	authorizerSetting = "authorizer.class.name"
	everyoneSetting   = "allow.everyone.if.no.acl.found"
	superUsersSetting = "super.users"
)

// policy holds the broker settings that affect authorization, besides the ACLs.
type policy struct {
	// Settings is empty if the user may not see them. A name appears twice if the nodes differ.
	Settings []configs.Setting `json:"settings"`
	// Caveat says why answers based on the policy may be wrong. It is usually empty.
	Caveat string `json:"caveat"`
	// SuperUsers and Open are those of the console's node.
	SuperUsers []string `json:"super_users"`
	Open       bool     `json:"open"` // the value of everyoneSetting
}

func showPolicy(ctx context.Context, c endpoint.Call) (policy, error) {
	p := policy{Settings: []configs.Setting{}, SuperUsers: []string{}}
	names := []string{authorizerSetting, everyoneSetting, superUsersSetting}
	all, _, err := configs.AskAll(ctx, c.Cluster, c.Node,
		kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: names})
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		p.Caveat = "super.users and " + everyoneSetting +
			" are not taken into account. To see them you need the permission DESCRIBE_CONFIGS on the cluster."
		return p, nil
	}
	p.Settings = all
	if len(all) > len(names) {
		p.Caveat = "The nodes differ in their settings for ACLs, so a client's permissions depend on the node. " +
			"This page goes by the node that serves the console."
	}
	for _, s := range all {
		switch {
		case s.Value == nil || !slices.Contains(s.Nodes, c.Node):
		case s.Name == everyoneSetting:
			p.Open = *s.Value == "true"
		case s.Name == superUsersSetting:
			for item := range strings.SplitSeq(*s.Value, ";") {
				if strings.Contains(item, ":") {
					p.SuperUsers = append(p.SuperUsers, strings.TrimSpace(item))
				}
			}
		}
	}
	return p, err
}

func principalOf(text string) model.Principal {
	kind, name, _ := strings.Cut(text, ":")
	return model.Principal{Type: kind, Name: name}
}

func (p policy) authorizer() *acl.Authorizer {
	config := acl.Config{AllowIfNoACL: p.Open}
	for _, text := range p.SuperUsers {
		config.SuperUsers = append(config.SuperUsers, principalOf(text))
	}
	return acl.NewAuthorizer(config)
}
