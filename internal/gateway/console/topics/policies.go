package topics

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
)

type topicPolicies struct {
	Policies []policies.Policy `json:"policies"`
	// Limited is set if the user may not see the policies.
	Limited bool `json:"limited"`
}

// listPolicies returns all policies, or those that apply to one topic with the rules that it violates. The topic need not exist.
func listPolicies(ctx context.Context, c endpoint.Call) (*topicPolicies, error) {
	name := c.Query.Get("topic")
	found, err := policies.List(ctx, c.Cluster.Seed(), func(prefix string) bool {
		return name == "" || topicpolicy.Policy{Prefix: prefix}.Matches(name)
	})
	if denied := errors.Is(err, kerr.ClusterAuthorizationFailed); denied || errors.Is(err, client.ErrResourceType) {
		return &topicPolicies{Policies: []policies.Policy{}, Limited: denied}, nil
	}
	if err == nil && name != "" && len(name) <= nameBytesMax {
		_, err = policies.FindViolations(ctx, c.Cluster.Seed(), found, name)
	}
	return &topicPolicies{Policies: found}, err
}
