package mirrors

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// CommittedHere returns where the cluster's own clients have committed in a mirror's topics of any phase, sorted by
// group and topic. It includes every commit that was acknowledged before the call.
func (c Client) CommittedHere(ctx context.Context, name string) ([]mirrorjob.LocalCommits, error) {
	request := mirrorjob.Request{Mirror: name, Status: &mirrorjob.Status{Brief: true, Committed: true}}
	result, err := Result(ctx, c, request, func(r mirrorjob.Response) *mirrorjob.StatusResult { return r.Status })
	if err != nil {
		return nil, err
	}
	if result.Committed == nil {
		return nil, errors.New("the controller runs an older release, which cannot tell copied offsets from committed ones: " +
			"upgrade all nodes first")
	}
	return result.Committed, nil
}
