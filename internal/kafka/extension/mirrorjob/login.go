package mirrorjob

import (
	"net/url"
	"strings"
)

// TokenURL returns the OAuth token endpoint that a login names, or "".
func (l Login) TokenURL() string { return strings.TrimSpace(l["sasl.oauthbearer.token.endpoint.url"]) }

// TokenURLToShow is TokenURL without the parts that may hold a secret.
func (l Login) TokenURLToShow() string {
	u, err := url.Parse(l.TokenURL())
	if err != nil {
		return "(not a URL)"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}
