// Package oauthtest is an OAuth provider for tests, on loopback. It grants client_credentials
// to every client whose secret is its id followed by "-secret". The id is the token's subject.
package oauthtest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Scope is the scope of a token if no other was requested.
const Scope = "kafka"

// grantLifetime outlasts any test.
const grantLifetime = time.Hour

// Server is a running provider. It may be used concurrently.
type Server struct {
	JWKSURL, TokenURL string
	Issuer, Audience  string // of all its tokens

	key     atomic.Pointer[jose.JSONWebKey]
	http    http.Server
	serving sync.WaitGroup
}

// Start runs a provider on a free port until Close.
func Start() (*Server, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start an OAuth provider: %w", err)
	}
	base := "http://" + listener.Addr().String()
	s := &Server{JWKSURL: base + "/jwks", TokenURL: base + "/token", Issuer: base, Audience: "chronik"}
	s.Rotate()
	pages := http.NewServeMux()
	pages.HandleFunc("GET /jwks", s.publish)
	pages.HandleFunc("POST /token", s.grant)
	s.http.Handler = pages
	s.serving.Go(func() { _ = s.http.Serve(listener) }) // Close ends it
	return s, nil
}

// Close stops the provider. Token goes on working.
func (s *Server) Close() {
	_ = s.http.Close() // nothing is lost with the listener
	s.serving.Wait()
}

// Rotate signs with a new key from now on, and withdraws the old one.
func (s *Server) Rotate() {
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	s.key.Store(&jose.JSONWebKey{Key: private, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"})
}

// Token returns a token that expires after lifetime, which may be negative.
func (s *Server) Token(subject string, lifetime time.Duration) string {
	return s.ScopedToken(subject, Scope, lifetime)
}

// ScopedToken is like Token, with another scope.
func (s *Server) ScopedToken(subject, scope string, lifetime time.Duration) string {
	key := jose.SigningKey{Algorithm: jose.ES256, Key: s.key.Load()}
	signer := must(jose.NewSigner(key, new(jose.SignerOptions).WithType("JWT")))
	now := time.Now()
	return must(jwt.Signed(signer).Claims(map[string]any{
		"iss": s.Issuer, "aud": s.Audience, "sub": subject, "scope": scope,
		"iat": now.Unix(), "exp": now.Add(lifetime).Unix(),
	}).Serialize())
}

func (s *Server) publish(w http.ResponseWriter, _ *http.Request) {
	answer(w, http.StatusOK, map[string]any{"keys": []jose.JSONWebKey{s.key.Load().Public()}})
}

// grant is the token endpoint (RFC 6749, section 4.4).
func (s *Server) grant(w http.ResponseWriter, r *http.Request) {
	id, secret, ok := r.BasicAuth()
	if !ok {
		id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	switch {
	case id == "" || secret != id+"-secret":
		answer(w, http.StatusUnauthorized, map[string]any{"error": "invalid_client"})
	case r.PostFormValue("grant_type") != "client_credentials":
		answer(w, http.StatusBadRequest, map[string]any{"error": "unsupported_grant_type"})
	default:
		token := s.ScopedToken(id, cmp.Or(r.PostFormValue("scope"), Scope), grantLifetime)
		answer(w, http.StatusOK, map[string]any{"access_token": token, "token_type": "Bearer", "expires_in": grantLifetime.Seconds()})
	}
}

func answer(w http.ResponseWriter, status int, body map[string]any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(must(json.Marshal(body))) // the client may have gone
}

// must is for calls that fail only if this package gives them wrong arguments.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
