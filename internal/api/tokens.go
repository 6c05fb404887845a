package api

import (
	"context"
	"crypto/hmac"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/credential"
	"github.com/chronik/chronik/internal/model"
)

// mayAskForTokens reports whether the client has proved who it is, and by something other than a
// token: with a token that made others it would never have to again.
func (c call) mayAskForTokens() bool { return c.Conn.Authenticated && !c.Conn.ByToken }

// tokenPeriod is what a client asks for, up to the most that is allowed. A client that asks
// for no time gets the most.
func tokenPeriod(millis int64, most time.Duration) time.Duration {
	if millis <= 0 || millis > most.Milliseconds() {
		return most
	}
	return time.Duration(millis) * time.Millisecond
}

// tokenWith finds a token by its HMAC; nil where there is none. HMACs are stored nowhere, so
// it computes them.
func (c call) tokenWith(mac []byte) *credential.Token {
	for token := range c.image.Tokens.All() {
		if hmac.Equal(c.h.Tokens.HMAC(token.ID), mac) {
			return token
		}
	}
	return nil
}

// setTokenExpiry is RenewDelegationToken and ExpireDelegationToken. A negative period removes
// the token.
func (c call) setTokenExpiry(ctx context.Context, mac []byte, period time.Duration) (code int16, expiry int64) {
	if !c.mayAskForTokens() {
		return kerr.DelegationTokenRequestNotAllowed.Code, int64(model.NoTimestamp)
	}
	if !c.h.Tokens.Enabled() {
		return kerr.DelegationTokenAuthDisabled.Code, 0
	}
	token := c.newest(ctx).tokenWith(mac)
	if token == nil {
		return kerr.DelegationTokenNotFound.Code, 0
	}
	result, err := submit[controller.TokenChanged](ctx, c.h.Controller, controller.SetTokenExpiry{ID: token.ID, By: c.Conn.Principal, Period: period})
	if changing, ok := ctx.Value(changeKey{}).(*change); ok {
		changing.tokenExpirySet(token, period < 0, result.Token.Expiry, wireCode(err))
	}
	return wireCode(err), int64(result.Token.Expiry)
}
