// Package oidc gets a person's access token from an OpenID provider, by the authorization code flow
// with PKCE (RFC 7636). It validates no token: the broker does, when the console logs in with it.
// No error quotes a token or a secret.
package oidc

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/certificate"
)

const (
	// answerMax is when a provider counts as down.
	answerMax      = 5 * time.Second
	answerBytesMax = 256 << 10
	// discoveryKept keeps strangers from having the node ask the provider again and again.
	discoveryKept = 5 * time.Minute
)

// Config has the settings that begin with "console.oidc.".
type Config struct {
	Issuer, ClientID, Scope string
	ClientSecret            string // "": a public client
	// SubjectClaim and Trust are those of the listener's OAUTHBEARER.
	SubjectClaim string
	Trust        certificate.Source
}

// String leaves the secret out.
func (c Config) String() string { return c.ClientID + " at " + c.Issuer }

// Provider may be used concurrently.
type Provider struct {
	config   Config
	callback string
	web      *http.Client
	known    atomic.Pointer[discovery]
}

// discovery is what a provider publishes of itself.
type discovery struct {
	Issuer        string   `json:"issuer"`
	Authorization string   `json:"authorization_endpoint"`
	Token         string   `json:"token_endpoint"`
	AuthMethods   []string `json:"token_endpoint_auth_methods_supported"`
	fetched       time.Time
}

// New does not ask the provider, which may be down. callback is where it sends browsers back to.
func New(c Config, callback string) (*Provider, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: answerBytesMax}
	if c.Trust.Given() {
		authorities, err := c.Trust.Authorities()
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: authorities}
	}
	return &Provider{config: c, callback: callback, web: &http.Client{
		Transport: transport, Timeout: answerMax,
		// The secret is for the published address alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// IsProtected reports whether secrets may go to an address: it has TLS, or is on this machine.
func IsProtected(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
}

func (p *Provider) discover(ctx context.Context) (*discovery, error) {
	if d := p.known.Load(); d != nil && time.Since(d.fetched) < discoveryKept {
		return d, nil
	}
	issuer := strings.TrimSuffix(p.config.Issuer, "/")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, issuer+"/.well-known/openid-configuration", nil)
	if err != nil {
		return nil, err
	}
	d := &discovery{fetched: time.Now()}
	switch err := p.ask(request, d); {
	case err != nil:
		return nil, err
	case strings.TrimSuffix(d.Issuer, "/") != issuer:
		return nil, fmt.Errorf("the provider calls itself %.200q; write that in console.oidc.issuer.url", d.Issuer)
	case !IsProtected(d.Authorization) || !IsProtected(d.Token):
		return nil, fmt.Errorf("%s names an endpoint without https", request.URL)
	}
	p.known.Store(d)
	return d, nil
}

// ask fills answer in also where the status is an error.
func (p *Provider) ask(request *http.Request, answer any) error {
	request.Header.Set("Accept", "application/json")
	response, err := p.web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, answerBytesMax)).Decode(answer)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers with status %d", request.URL, response.StatusCode)
	} else if err != nil {
		return fmt.Errorf("%s does not answer with the JSON of OpenID Connect", request.URL)
	}
	return nil
}
