package mirrors

import (
	"context"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// Verify compares a mirror's logs with the source's.
func (c Client) Verify(ctx context.Context, name string, v mirrorjob.Verify) (*mirrorjob.VerifyResult, error) {
	request := mirrorjob.Request{Mirror: name, Verify: &v}
	return Result(ctx, c, request, func(r mirrorjob.Response) *mirrorjob.VerifyResult { return r.Verify })
}
