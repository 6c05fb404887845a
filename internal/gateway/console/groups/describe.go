package groups

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

type description struct {
	*groups.Summary
	groups.Membership
	groups.Explanation
	MemberCount *int        `json:"member_count"`
	Partitions  insight.Lag `json:"partitions"`
	// LagProblem and MembersProblem say why the partitions or the members are missing.
	LagProblem     string `json:"lag_problem"`
	MembersProblem string `json:"members_problem"`
}

func describe(ctx context.Context, c endpoint.Call) (description, error) {
	groups := readClient(c)
	g, err := groups.Find(ctx, c.Query.Get("group"))
	if g == nil {
		return description{}, withStatus(err)
	}
	d := description{MemberCount: g.MemberCount, LagProblem: endpoint.Explain(err)}
	switch d.Membership, err = groups.Describe(ctx, g); {
	case err == nil:
		d.MemberCount = new(len(d.Members))
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		d.MembersProblem = "The members are hidden. You need the permission to describe every topic that they read."
	default:
		d.MembersProblem = "The members are not known. " + endpoint.Explain(err)
	}
	d.Explanation = groups.Explain(ctx, g, d.Members)
	d.Summary, d.Partitions = withoutEmptyLag(g), append(insight.Lag{}, g.Lag...)
	return d, nil
}

func trend(ctx context.Context, c endpoint.Call) (insight.Trend, error) {
	return readClient(c).Trend(ctx, c.Query.Get("group"))
}
