package oidc

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// What callers tell apart from a provider that is down or set up wrongly.
var (
	ErrDenied = errors.New("the provider refuses the login")
	ErrToken  = errors.New("the access token is not a JWT with an expiry and the claim of sasl.oauthbearer.sub.claim.name")
)

// Token is what a provider has granted. Subject and Expires are only the access token's own word.
type Token struct {
	Access, Refresh, Subject string
	Expires                  time.Time
}

// Start returns where a browser logs in, and a secret that this browser alone must keep. The secret
// is PKCE's verifier, and the state is derived from it.
func (p *Provider) Start(ctx context.Context) (address, secret string, err error) {
	d, err := p.discover(ctx)
	if err != nil {
		return "", "", err
	}
	secret = rand.Text() + rand.Text() // PKCE wants 43 characters
	separator := "?"
	if strings.Contains(d.Authorization, "?") {
		separator = "&"
	}
	return d.Authorization + separator + url.Values{
		"response_type": {"code"}, "client_id": {p.config.ClientID}, "redirect_uri": {p.callback}, "scope": {p.config.Scope},
		"state": {stateOf(secret)}, "code_challenge": {digest(secret)}, "code_challenge_method": {"S256"},
	}.Encode(), secret, nil
}

func stateOf(secret string) string { return digest("state " + secret) }

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// Answers reports whether a callback belongs to the login that a secret has started.
func Answers(callback url.Values, secret string) bool {
	return secret != "" && callback.Get("state") == stateOf(secret)
}

// Finish redeems the code of a callback that Answers the secret.
func (p *Provider) Finish(ctx context.Context, callback url.Values, secret string) (Token, error) {
	if callback.Has("error") {
		return Token{}, refusal(callback.Get("error"))
	}
	return p.grant(ctx, url.Values{
		"grant_type": {"authorization_code"}, "code": {callback.Get("code")}, "redirect_uri": {p.callback}, "code_verifier": {secret},
	})
}

// Refresh gets the token that follows one.
func (p *Provider) Refresh(ctx context.Context, old Token) (Token, error) {
	next, err := p.grant(ctx, url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.Refresh}})
	next.Refresh = cmp.Or(next.Refresh, old.Refresh)
	return next, err
}

func refusal(code string) error {
	if code == "access_denied" || code == "invalid_grant" {
		return fmt.Errorf("%w: %s", ErrDenied, code)
	}
	return fmt.Errorf("the provider answers %.64q; check console.oidc.client.id, console.oidc.client.secret and console.oidc.scope", code)
}

func (p *Provider) grant(ctx context.Context, form url.Values) (Token, error) {
	d, err := p.discover(ctx)
	if err != nil {
		return Token{}, err
	}
	id, secret := p.config.ClientID, p.config.ClientSecret
	basic := secret != "" && (len(d.AuthMethods) == 0 || slices.Contains(d.AuthMethods, "client_secret_basic"))
	if !basic {
		form.Set("client_id", id)
		if secret != "" {
			form.Set("client_secret", secret)
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, d.Token, strings.NewReader(form.Encode()))
	if err != nil {
		return Token{}, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if basic {
		request.SetBasicAuth(url.QueryEscape(id), url.QueryEscape(secret)) // RFC 6749, 2.3.1
	}
	var answer struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
		Error   string `json:"error"`
	}
	if err := p.ask(request, &answer); answer.Error != "" {
		return Token{}, refusal(answer.Error)
	} else if err != nil {
		return Token{}, err
	}
	return p.read(answer.Access, answer.Refresh)
}

// read takes an access token's claims as they are.
func (p *Provider) read(access, refresh string) (Token, error) {
	_, rest, _ := strings.Cut(access, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	var claims map[string]any
	if text, err := base64.RawURLEncoding.DecodeString(encoded); err != nil || json.Unmarshal(text, &claims) != nil {
		return Token{}, ErrToken
	}
	subject, _ := claims[p.config.SubjectClaim].(string)
	expires, _ := claims["exp"].(float64)
	if subject == "" || expires <= 0 {
		return Token{}, ErrToken
	}
	return Token{Access: access, Refresh: refresh, Subject: subject, Expires: time.Unix(int64(expires), 0)}, nil
}
