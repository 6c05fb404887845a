package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/server"
)

// SaslAuthenticate (key 36), v0–v2 (KIP-152).
//
// Behaviour: carries one step of the exchange that SaslHandshake has begun. A failure is answered
// after connection.failed.authentication.delay.ms, and ends the connection. Outside of an exchange
// the response is ILLEGAL_SASL_STATE.
// Versions: v1 the session's lifetime (KIP-368); v2 flexible.

func (h *Handler) saslAuthenticate(context.Context, call, *kmsg.SASLAuthenticateRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.ErrorCode = kerr.IllegalSaslState.Code
	resp.ErrorMessage = new("SaslAuthenticate request received after successful authentication")
	return resp, nil
}

func (l *login) authenticate(ctx context.Context, req *server.Request, r *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	var err error
	resp.SASLAuthBytes, err = l.step(ctx, req, r.SASLAuthBytes)
	switch {
	case err != nil:
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, errorMessage(err)
	case l.exchange == nil && !l.identity.Expires.IsZero():
		resp.SessionLifetimeMillis = max(time.Until(l.identity.Expires).Milliseconds(), 1) // 0 is for ever
	}
	return resp
}
