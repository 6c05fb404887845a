package console

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/oidc"
)

const (
	callbackRoute = "oidc-callback"
	// flowCookie holds the secret of an OIDC login in progress, and the page to return to. The node stores nothing before a login.
	flowCookie  = "chronik_login_"
	flowSeconds = 600
	// placeBytesMax keeps that cookie within the 4 KiB that browsers store.
	placeBytesMax = 2 << 10
	// loginBytesMax bounds the body of an unauthenticated request.
	loginBytesMax = 16 << 10
	// claimedFailuresMax bounds the failed logins through a proxy that is not trusted, which may pass on a forged address.
	claimedFailuresMax = 100
)

var errTooManyLogins = endpoint.Errorf(http.StatusTooManyRequests, "Too many logins from your address have failed. Wait a minute.")

func readLogin[B any](w http.ResponseWriter, r *http.Request) (asked B, err error) {
	body, err := readBody(w, r, loginBytesMax)
	if err != nil {
		return asked, err
	}
	return endpoint.Decode[B](body)
}

// attempt rate-limits and logs a login, and begins the session.
func (c *Console) attempt(w http.ResponseWriter, r *http.Request, user string, try func() (login.Identity, error)) error {
	browser := c.visitorOf(r)
	proxy, _ := c.browserOf(r)
	if !c.attempts.Take(browser) || proxy != browser && !c.claimed.Take(proxy) {
		return errTooManyLogins
	}
	who, err := try()
	if err != nil {
		c.options.Logger.Warn("a login to the console has failed", "user", fmt.Sprintf("%.100s", user), "remote",
			browser.String(), "error", err)
		return err
	}
	c.attempts.GiveBack(browser)
	if proxy != browser {
		c.claimed.GiveBack(proxy)
	}
	c.options.Logger.Info("logged in to the console", "principal", who.Principal, "remote", browser.String(), "mechanism",
		who.Options.SASL.Name())
	return c.beginSession(w, r, who)
}

func (c *Console) logIn(w http.ResponseWriter, r *http.Request) error {
	asked, err := readLogin[struct{ User, Password string }](w, r)
	if err != nil {
		return err
	}
	if asked.User == "" || asked.Password == "" {
		return endpoint.Invalid("Enter a user name and a password.")
	}
	err = c.attempt(w, r, asked.User, func() (login.Identity, error) {
		return c.gateFor(r).ByPassword(r.Context(), asked.User, asked.Password)
	})
	if errors.Is(err, login.ErrRefused) {
		return endpoint.Forbidden("The user name or the password is wrong.")
	} else if err != nil {
		return err
	}
	return writeJSON(w, r, http.StatusOK, struct{}{})
}

// startOIDC begins single sign-on: it sets flowCookie, and returns the identity provider's login URL.
func (c *Console) startOIDC(w http.ResponseWriter, r *http.Request) error {
	asked, err := readLogin[struct{ Place string }](w, r)
	if err != nil {
		return err
	}
	if r.Header.Get("Origin") != originOf(c.options.URL) { // the cookie would not come back
		return endpoint.Conflict("Single sign-on works only at %s (console.url). Open that address.", c.options.URL)
	}
	address, secret, err := c.provider.Start(r.Context())
	if err != nil {
		return endpoint.Unavailable("The identity provider of console.oidc.issuer.url cannot be used: %s", err.Error())
	}
	if len(asked.Place) <= placeBytesMax {
		secret += "." + base64.RawURLEncoding.EncodeToString([]byte(asked.Place))
	}
	c.setCookie(w, r, http.Cookie{Name: flowCookie, Value: secret, MaxAge: flowSeconds, SameSite: http.SameSiteLaxMode})
	return writeJSON(w, r, http.StatusOK, map[string]string{"url": address})
}

// finishOIDC handles the provider's callback, and redirects to the console. A failure is passed as a keyword that the
// page turns into a sentence, so that a crafted link cannot display its own text.
func (c *Console) finishOIDC(w http.ResponseWriter, r *http.Request) {
	secret, encoded, _ := strings.Cut(cookieOf(r, flowCookie), ".")
	back := *c.options.URL
	if place, err := base64.RawURLEncoding.DecodeString(encoded); err == nil {
		back.RawFragment = string(place)
		back.Fragment, _ = url.PathUnescape(back.RawFragment) // a damaged one leads to the first page
	}
	if word := c.redeem(w, r, secret); word != "" {
		back.RawQuery = "login=" + word
	}
	http.Redirect(w, r, back.String(), http.StatusSeeOther)
}

// redeem exchanges the authorization code for a token, and begins the session. It returns "", or the keyword of the failure.
func (c *Console) redeem(w http.ResponseWriter, r *http.Request, secret string) string {
	if !oidc.StateMatches(r.URL.Query(), secret) { // not counted as an attempt, because any site can send a browser here
		return "state"
	}
	c.setCookie(w, r, http.Cookie{Name: flowCookie, MaxAge: -1})
	err := c.attempt(w, r, "", func() (login.Identity, error) {
		token, err := c.provider.Finish(r.Context(), r.URL.Query(), secret)
		if err != nil {
			return login.Identity{}, err
		}
		return c.gateFor(r).ByToken(r.Context(), token, c.refresh)
	})
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errTooManyLogins):
		return "limit"
	case errors.Is(err, oidc.ErrDenied):
		return "denied"
	case errors.Is(err, login.ErrRefused), errors.Is(err, oidc.ErrToken):
		return "token"
	}
	return "provider"
}

// refresh is the provider's Refresh. It logs a failure, since the user sees only that the session has ended.
func (c *Console) refresh(ctx context.Context, old oidc.Token) (oidc.Token, error) {
	next, err := c.provider.Refresh(ctx, old)
	if err != nil {
		c.options.Logger.Warn("the token of a console login cannot be refreshed", "user", fmt.Sprintf("%.100s", old.Subject), "error", err)
	}
	return next, err
}
