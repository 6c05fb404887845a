package mirrors

import (
	"context"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// Unfence lifts a mirror's fences at its source.
func (c Client) Unfence(ctx context.Context, name string, u mirrorjob.Unfence) (*mirrorjob.UnfenceResult, error) {
	request := mirrorjob.Request{Mirror: name, Unfence: &u}
	return Result(ctx, c, request, func(r mirrorjob.Response) *mirrorjob.UnfenceResult { return r.Unfence })
}
