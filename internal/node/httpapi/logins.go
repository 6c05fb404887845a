package httpapi

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/sasl"
)

const (
	// verdictsShare is a user's memory divided by that for remembered verdicts. Each counts as the credentials that it is for.
	verdictsShare = 16
	// passwordsAtOnce bounds the CPUs that salt passwords. A token waits for the provider's keys instead. Together they
	// stay within what login.Attempts allows an address, which counts in advance.
	passwordsAtOnce = 2
	tokensAtOnce    = 6
	turnWaitMax     = 10 * time.Second
)

// logins finds out who has sent a request. Programs send their credentials each time, so it remembers verdicts, and
// only a new one counts as a login. That includes refusals: a program that repeats a wrong password does not lock out
// the others at its address.
type logins struct {
	*Options
	salt              string
	passwords, tokens chan struct{} // semaphores
	attempts          login.Attempts
	accepted, refused atomic.Int64
	verdicts          serde.Cache[credentials, sasl.Verdict]
}

// credentials is what a client has shown, without the secret.
type credentials struct {
	digest [sha256.Size]byte
	from   netip.Addr
}

func newLogins(o *Options) *logins {
	return &logins{
		Options: o, salt: rand.Text(), verdicts: serde.Cache[credentials, sasl.Verdict]{WeightMax: o.Memory.Count(verdictsShare)},
		passwords: make(chan struct{}, passwordsAtOnce), tokens: make(chan struct{}, tokensAtOnce),
	}
}

func always() bool { return true }

// identify returns the sender of a request. The header Authorization wins over a certificate. It is ignored where
// nobody could log in with it, so that an application's settings for production also work with a cluster for tests.
func (l *logins) identify(w http.ResponseWriter, r *http.Request, from netip.AddrPort) (v sasl.Verdict, err error) {
	switch header := r.Header.Get("Authorization"); {
	case header != "" && l.Authenticator != nil:
		if v, err = l.byHeader(w, r, header, from); err == nil && v.Failure != nil {
			err = rest.Errorf(rest.Unauthorized, "The user name, the password or the token is not valid.")
		}
	case r.TLS != nil && len(r.TLS.VerifiedChains) > 0:
		if v = l.byCertificate(r.TLS.VerifiedChains[0][0], from); v.Failure != nil {
			err = rest.Errorf(rest.Unauthorized, "The certificate names no user: %s.", v.Failure.Reason)
		}
	case l.Anonymous:
		v = sasl.Verdict{Principal: model.AnonymousPrincipal(), Holds: always}
	case l.Authenticator == nil:
		err = rest.Errorf(rest.Unauthorized, "Show a client certificate that http.ssl.truststore.location accepts.")
	default:
		err = rest.Errorf(rest.Unauthorized, "Log in as a user of the cluster, with the header Authorization: Basic or Bearer.")
	}
	return v, err
}

// challenge adds the ways to log in to a response with status 401.
func (l *logins) challenge(h http.Header) {
	if l.Authenticator == nil {
		return
	}
	mechanisms := l.Authenticator.Mechanisms()
	if slices.ContainsFunc(mechanisms, func(m string) bool { return m != sasl.OAuthBearer }) {
		h.Add("WWW-Authenticate", `Basic realm="chronik", charset="UTF-8"`)
	}
	if slices.Contains(mechanisms, sasl.OAuthBearer) {
		h.Add("WWW-Authenticate", `Bearer realm="chronik"`)
	}
}

func (l *logins) byHeader(w http.ResponseWriter, r *http.Request, header string, from netip.AddrPort) (sasl.Verdict, error) {
	if r.TLS == nil && !login.PeerOf(r).IsLoopback() && !l.PlaintextLogins {
		return sasl.Verdict{}, rest.Errorf(rest.Forbidden, "Passwords and tokens are not taken from other machines without TLS. "+
			"Set http.ssl.keystore.location, or http.plaintext.logins.enable=true if a proxy has the TLS.")
	}
	client, _ := l.LoginProxies.ClientOf(r)
	shown := credentials{sha256.Sum256([]byte(l.salt + header)), client}
	if v, ok := l.recall(shown); ok {
		return v, nil
	}
	scheme, token, _ := strings.Cut(header, " ")
	isToken, turns := strings.EqualFold(scheme, "Bearer"), l.passwords
	if isToken {
		turns = l.tokens
	}
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
	case <-time.After(turnWaitMax):
		return sasl.Verdict{}, rest.Errorf(http.StatusServiceUnavailable, "This node is busy with other logins. Try again.")
	case <-r.Context().Done():
		return sasl.Verdict{}, r.Context().Err()
	}
	if v, ok := l.recall(shown); ok { // another request has had the same
		return v, nil
	}
	if !l.attempts.Take(client) {
		l.refused.Add(1)
		w.Header().Set("Retry-After", "60")
		return sasl.Verdict{}, rest.Errorf(http.StatusTooManyRequests, "Too many logins from your address have failed. Wait a minute.")
	}
	v := sasl.Verdict{Failure: &sasl.Failure{Reason: "the header Authorization is neither Basic nor Bearer"}, Holds: always}
	mechanism := ""
	if isToken {
		v, mechanism = l.Authenticator.CheckToken(r.Context(), strings.TrimSpace(token)), "Bearer"
	} else if user, password, ok := r.BasicAuth(); ok {
		v, mechanism = l.Authenticator.CheckPassword(r.Context(), user, password), "Basic"
	}
	if v.Failure == nil {
		l.attempts.GiveBack(client)
	} else if err := r.Context().Err(); err != nil && isToken { // the check may have been cut short
		return v, err
	}
	l.record(v, mechanism, from)
	l.verdicts.Put(shown, v, len(header))
	return v, nil
}

func (l *logins) byCertificate(c *x509.Certificate, from netip.AddrPort) sasl.Verdict {
	shown := credentials{sha256.Sum256(c.RawSubject), from.Addr()}
	if v, ok := l.recall(shown); ok {
		return v
	}
	user, err := certificate.Subject(c)
	if err == nil {
		user, err = l.MappingRules.User(user)
	}
	v := sasl.Verdict{Principal: model.Principal{Type: "User", Name: user}, Holds: always}
	if err != nil {
		v.Failure = &sasl.Failure{Reason: err.Error()}
	}
	l.record(v, "SSL", from)
	l.verdicts.Put(shown, v, len(c.RawSubject))
	return v
}

func (l *logins) recall(shown credentials) (sasl.Verdict, bool) {
	v, known := l.verdicts.Get(shown)
	return v, known && v.Holds()
}

// record counts and audits a new verdict.
func (l *logins) record(v sasl.Verdict, mechanism string, from netip.AddrPort) {
	e := audit.Event{Kind: audit.Authentication, Address: from.String(), Listener: Listener, Operation: mechanism}
	if f := v.Failure; f == nil {
		l.accepted.Add(1)
		e.Principal, e.Result = v.Principal.String(), audit.Success
		e.Details = audit.GroupsDetail(v.Claim)
	} else {
		l.refused.Add(1)
		l.Logger.Info("a login at http.addr has failed", "user", f.User, "remote", e.Address, "reason", f.Reason)
		e.Result, e.Reason = audit.Failure, f.Reason
		if f.User != "" {
			e.Principal = "User:" + f.User
		}
	}
	l.Audit.Record(e)
}
