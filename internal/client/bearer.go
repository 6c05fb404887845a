package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

const (
	tokenURL     = "sasl.oauthbearer.token.endpoint.url"
	clientID     = "sasl.oauthbearer.client.credentials.client.id"
	clientSecret = "sasl.oauthbearer.client.credentials.client.secret"
	tokenScope   = "sasl.oauthbearer.scope"
	encodeHeader = "sasl.oauthbearer.header.urlencode"
)

const (
	// tokenUsedFor is the share of its lifetime in which new connections show a token, as in Kafka.
	tokenUsedFor = 0.8
	// grantMax is less than answerMax, so that a silent endpoint is not taken for a silent broker.
	grantMax = answerMax / 2
)

// bearer is the login by OAUTHBEARER. options are those of the JAAS line.
func (s settings) bearer(options settings) (sasl.Mechanism, error) {
	source, err := s.tokenSource(options)
	if err != nil {
		return nil, err
	}
	extensions := make(map[string]string)
	for name, value := range options {
		if name, ok := strings.CutPrefix(name, "extension_"); ok {
			extensions[name] = value
		}
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := source(ctx)
		if err != nil {
			return oauth.Auth{}, loginErrorf("no token from %s of --command-config: %w", tokenURL, err)
		}
		return oauth.Auth{Token: token, Extensions: extensions}, nil
	}), nil
}

func (s settings) tokenSource(options settings) (func(context.Context) (string, error), error) {
	at, err := url.Parse(s.get(tokenURL)) // its error would show a password in the address
	if err == nil && at.Scheme == "file" {
		return func(context.Context) (string, error) {
			text, err := readFile(cmp.Or(at.Path, at.Opaque))
			return strings.TrimSpace(string(text)), err
		}, nil
	}
	if err != nil || at.Scheme != "https" && at.Scheme != "http" || at.Host == "" {
		return nil, fmt.Errorf("OAUTHBEARER needs %s: an https, http or file URL", tokenURL)
	}
	g := &grant{
		url: at.String(), id: cmp.Or(s.get(clientID), options["clientId"]), secret: cmp.Or(s.get(clientSecret), options["clientSecret"]),
		scope: cmp.Or(s.get(tokenScope), options["scope"]), turn: make(chan struct{}, 1),
	}
	if g.id == "" || g.secret == "" {
		return nil, fmt.Errorf("OAUTHBEARER needs %s and %s, or clientId and clientSecret in %s", clientID, clientSecret, jaasLine)
	}
	if strings.EqualFold(s.get(encodeHeader), "true") {
		g.id, g.secret = url.QueryEscape(g.id), url.QueryEscape(g.secret)
	}
	// Kafka's clients take the endpoint's ssl.* from the JAAS line; the file's are for brokers.
	secured, err := options.secured()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", jaasLine, err)
	}
	g.web = &http.Client{
		Transport: &http.Transport{TLSClientConfig: secured, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}, Timeout: grantMax,
		// The secret is for the address in the file alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return g.token, nil
}

// grant gets tokens by client credentials (RFC 6749, 4.4). All connections share them.
type grant struct {
	url, id, secret, scope string
	web                    *http.Client

	turn  chan struct{} // capacity 1: the right to the fields below
	last  string
	until time.Time
}

func (g *grant) token(ctx context.Context) (string, error) {
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if now := time.Now(); !now.Before(g.until) {
		token, seconds, err := g.fetch(ctx)
		if err != nil {
			return "", err
		}
		g.last, g.until = token, now.Add(time.Duration(tokenUsedFor*seconds*float64(time.Second)))
	}
	return g.last, nil
}

// fetch returns a new token and its lifetime, which is 0 where the endpoint does not tell it.
func (g *grant) fetch(ctx context.Context) (token string, seconds float64, err error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if g.scope != "" {
		form.Set("scope", g.scope)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url, strings.NewReader(form.Encode()))
	if err != nil {
		return "", 0, err
	}
	request.SetBasicAuth(g.id, g.secret)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	response, err := g.web.Do(request)
	if err != nil {
		return "", 0, err
	}
	defer response.Body.Close()
	var answer struct {
		Token   string      `json:"access_token"`
		Seconds json.Number `json:"expires_in"` // some endpoints put it in quotes
		Error   string      `json:"error"`
	}
	err = json.NewDecoder(io.LimitReader(response.Body, fileBytesMax)).Decode(&answer)
	switch {
	case answer.Error != "":
		return "", 0, fmt.Errorf("it answers %.64q; are the client's id, secret and scope right?", answer.Error)
	case response.StatusCode >= http.StatusMultipleChoices:
		return "", 0, fmt.Errorf("it answers %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	case err != nil || answer.Token == "":
		return "", 0, errors.New("its answer is no JSON with an access_token")
	}
	seconds, _ = answer.Seconds.Float64()
	return answer.Token, seconds, nil
}
