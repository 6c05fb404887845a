package login

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/gateway/oidc"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Each case dials a name that leads to the test's own listener, as a node's advertised one does.
func TestCredentialsGoOnlyToTrustedNodes(t *testing.T) {
	ours, theirs := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "theirs")
	node := func(by *certtest.Authority) *tls.Config {
		pair := by.Issue(t, pkix.Name{CommonName: "node"})
		c, _ := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
		return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return &tls.Config{Certificates: []tls.Certificate{c}}, nil
		}}
	}
	own := node(theirs)
	f := func(shown *tls.Config, advertised string, trusted bool) {
		t.Helper()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		go func() {
			if conn, err := l.Accept(); err == nil {
				io.Copy(io.Discard, tls.Server(conn, shown))
				conn.Close()
			}
		}()
		g := NewGate(Listener{Trust: []certificate.Source{{Text: "damaged"}, {Text: ours.PEM}}},
			Self{Advertised: advertised, Bound: l.Addr().String(), TLS: own})
		conn, err := g.dial(t.Context(), "tcp", advertised)
		if err == nil {
			conn.Close()
		}
		if trusted != (err == nil) || err != nil && !strings.Contains(err.Error(), "console.ssl.truststore.location") {
			t.Errorf("%s: %v", advertised, err)
		}
	}
	f(own, "127.0.0.2:0", true)
	f(node(ours), "localhost:0", true)
	f(node(ours), "127.0.0.2:0", false)
	f(node(theirs), "localhost:0", false)
}

func TestAnIdentityLastsAsLongAsItsTokens(t *testing.T) {
	f := func(refreshToken, subject string, failure error, want time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			b := &bearer{refresh: func(context.Context, oidc.Token) (oidc.Token, error) {
				return oidc.Token{Subject: subject, Expires: began.Add(time.Hour)}, failure
			}}
			b.hold(oidc.Token{Subject: "ann", Refresh: refreshToken, Expires: began.Add(10 * time.Minute)})
			for time.Since(began) <= want && b.check(t.Context()) == nil {
				<-time.After(time.Minute)
			}
			if time.Since(began) != want {
				t.Errorf("%q, %s, %v: it lasted %v, want %v", refreshToken, subject, failure, time.Since(began), want)
			}
		})
	}
	f("", "ann", nil, 10*time.Minute)
	f("r", "ann", nil, time.Hour)
	f("r", "ann", io.EOF, 10*time.Minute)
	f("r", "ann", oidc.ErrDenied, 5*time.Minute)
	f("r", "bob", nil, 5*time.Minute)
}

func TestAttemptsCountFailuresOfANetworkForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a Attempts
		from := netip.MustParseAddr("2001:db8::1")
		for range failuresMax {
			a.Take(from)
			a.GiveBack(from)
			if from = from.Next(); !a.Take(from) {
				t.Fatal("a success was counted")
			}
		}
		if a.Take(from.Next()) {
			t.Error("there is no limit")
		}
		for i := range 2 * addressesMax {
			if succeeds := netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}); a.Take(succeeds) {
				a.GiveBack(succeeds)
			} else {
				t.Fatal("successes fill the window")
			}
		}
		for i := range 2 * addressesMax {
			a.Take(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}))
		}
		if len(a.taken) != addressesMax {
			t.Errorf("%d addresses are kept", len(a.taken))
		}
		<-time.After(window)
		if !a.Take(from) {
			t.Error("the limit stays")
		}
	})
}
