package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ExpireDelegationToken (key 40), v0–v2 (KIP-48).
//
// Behaviour: removes a token if the period is negative. Otherwise the token expires after the period, or at the end of its
// lifetime. Whoever may renew the token may also expire it. Connections that have logged in with the token are closed when it
// is removed.
// Versions: v2 flexible.

func (h *Handler) expireDelegationToken(ctx context.Context, c call, r *kmsg.ExpireDelegationTokenRequest) (kmsg.Response, error) {
	period := time.Duration(min(max(r.ExpiryPeriodMillis, -1), durationMillisMax)) * time.Millisecond
	resp := kmsg.NewPtrExpireDelegationTokenResponse()
	resp.ErrorCode, resp.ExpiryTimestamp = c.setTokenExpiry(ctx, r.HMAC, period)
	return resp, nil
}
