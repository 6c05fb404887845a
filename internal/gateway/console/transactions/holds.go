package transactions

import (
	"context"

	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

type holding struct {
	Holds    []transactions.OpenTransaction `json:"holds"`
	Problems []string                       `json:"problems"`
}

func holds(ctx context.Context, c endpoint.Call) (holding, error) {
	held, err := transactions.FindBlocked(ctx, c.Cluster, readTimeout)
	answer := holding{held, []string{}}
	if err != nil {
		answer.Problems = append(answer.Problems, "Some partitions could not be checked. "+endpoint.Explain(err))
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if identified, err := transactions.Identify(ctx, c.Cluster, held); err != nil {
		answer.Problems = append(answer.Problems, "It is not known which transactions these are. "+endpoint.Explain(err))
	} else {
		answer.Holds = identified
	}
	return answer, nil
}
