package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/chronik/chronik/internal/client/oauthclient"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

const (
	tokenURL     = "sasl.oauthbearer.token.endpoint.url"
	clientID     = "sasl.oauthbearer.client.credentials.client.id"
	clientSecret = "sasl.oauthbearer.client.credentials.client.secret"
	tokenScope   = "sasl.oauthbearer.scope"
	encodeHeader = "sasl.oauthbearer.header.urlencode"
	// tokenText is chronik's own. Inline writes it in place of a token file.
	tokenText = "sasl.oauthbearer.token"
)

const (
	// tokenUsedFor is the fraction of its lifetime during which new connections use a token, as in Kafka.
	tokenUsedFor = 0.8
	// grantTimeout is less than defaultTimeout, so that a silent token endpoint is not mistaken for a silent broker.
	grantTimeout = defaultTimeout / 2
)

// bearer returns the OAUTHBEARER mechanism. options are the options of sasl.jaas.config.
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
			return oauth.Auth{}, loginErrorf("no token from %s: %w", tokenURL, err)
		}
		return oauth.Auth{Token: token, Extensions: extensions}, nil
	}), nil
}

// tokenSource returns a function that reads a token from a file, or gets one from the token endpoint.
func (s settings) tokenSource(options settings) (func(context.Context) (string, error), error) {
	at, err := url.Parse(s.get(tokenURL)) // its error would show a password in the address
	if err == nil && at.Scheme == "file" {
		return func(context.Context) (string, error) { return readToken(at) }, nil
	}
	if token := s.get(tokenText); token != "" {
		return func(context.Context) (string, error) { return token, nil }, nil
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
	secured, _, err := options.tlsConfig()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", jaasLine, err)
	}
	g.web = oauthclient.New(secured, grantTimeout, fileBytesMax)
	return g.token, nil
}

func readToken(file *url.URL) (string, error) {
	path := cmp.Or(file.Path, file.Opaque)
	text, err := readFile(path, plaintext.Decode)
	if errors.As(err, new(*plaintext.LineError)) {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return strings.TrimSpace(string(text)), err
}

// grant gets tokens with the client credentials grant (RFC 6749, 4.4), and caches them for all connections.
type grant struct {
	url, id, secret, scope string
	web                    *oauthclient.Client

	turn  chan struct{} // a lock for the fields below that respects a context; capacity 1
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
	now := time.Now()
	if now.Before(g.until) {
		return g.last, nil
	}
	form := url.Values{"grant_type": {"client_credentials"}}
	if g.scope != "" {
		form.Set("scope", g.scope)
	}
	token, response, err := g.web.RequestToken(ctx, g.url, form, g.id, g.secret)
	switch {
	case err != nil:
		return "", err
	case token.Error != "":
		return "", fmt.Errorf("it answers %.64q; are the client's id, secret and scope right?", token.Error)
	case response.Status >= http.StatusMultipleChoices:
		return "", fmt.Errorf("it answers %d %s", response.Status, http.StatusText(response.Status))
	case !response.Valid || token.Access == "":
		return "", errors.New("its answer is no JSON with an access_token")
	}
	g.last, g.until = token.Access, now.Add(time.Duration(tokenUsedFor*float64(token.Lifetime())))
	return g.last, nil
}
