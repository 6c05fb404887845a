package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// changesMax is how many changes each node keeps. A longer merged list could have gaps.
const changesMax = 500

type changes struct {
	Changes []nodeinfo.Change `json:"changes"`
	gaps
}

func getChanges(ctx context.Context, c endpoint.Call) (*changes, error) {
	r, err := askAll(ctx, c, nodeinfo.Request{Changes: changesMax})
	if err != nil {
		return nil, err
	}
	if r.own().Limited {
		return nil, endpoint.Forbidden("you need an ACL that allows DESCRIBE on the cluster to see changes")
	}
	return &changes{r.changes(changesMax), r.gaps}, nil
}

// changes merges the newest changes of all nodes. Each node knows only the requests that it has received itself.
func (r *responses) changes(most int) []nodeinfo.Change {
	all := []nodeinfo.Change{}
	for _, report := range r.reports {
		all = append(all, report.Changes...)
	}
	slices.SortStableFunc(all, func(a, b nodeinfo.Change) int { return cmp.Compare(b.Time, a.Time) })
	return all[:min(len(all), most)]
}
