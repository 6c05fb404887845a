package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// authority signs certificates.
type authority struct {
	t    testing.TB
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t testing.TB) *authority {
	a := &authority{t: t}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	a.key = newKey(t)
	der, err := x509.CreateCertificate(rand.Reader, template, template, a.key.Public(), a.key)
	require.NoError(t, err)
	if a.cert, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return a
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	return key
}

// issue makes a certificate for a node on loopback.
func (a *authority) issue() tls.Certificate {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	key := newKey(a.t)
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	require.NoError(a.t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// node is the TLS of a node with a certificate of this authority, which trusts another.
func (a *authority) node(trusted *authority) *TLS {
	pool := x509.NewCertPool()
	pool.AddCert(trusted.cert)
	certs := []tls.Certificate{a.issue()}
	return &TLS{Current: func() ([]tls.Certificate, *x509.CertPool) { return certs, pool }}
}

func TestMutualTLS(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	where := new(addresses)
	_, pool := ours.node(ours).Current()
	anonymous := &TLS{Current: func() ([]tls.Certificate, *x509.CertPool) { return []tls.Certificate{{}}, pool }}
	a := startHost(t, hostOptions{node: 1, where: where, tls: ours.node(ours)})
	b := startHost(t, hostOptions{node: 2, where: where, tls: ours.node(ours)})
	b.got.onStream(echoStream)
	for _, size := range []int{0, 5, 3 << 20} {
		body := pattern(size)
		a.Send(2, 1, body)
		if m := <-b.got.messages; m.from != 1 || m.body != string(body) {
			t.Fatalf("%d bytes became %d", size, len(m.body))
		}
	}
	if _, err := a.Request(t.Context(), 2, 1, nil); err != nil {
		t.Error(err)
	}
	s := a.mustOpenStream(t)
	require.NoError(t, s.Write([]byte("over"), []byte(" TLS")))
	if frame, err := s.Read(nil); err != nil || string(frame) != "over TLS" {
		t.Fatal(string(frame), err)
	}

	for name, stranger := range map[string]*TLS{
		"signed by another authority": theirs.node(ours), "trusts another": ours.node(theirs), "without a certificate": anonymous,
		"plain": nil,
	} {
		c := startHost(t, hostOptions{node: 3, where: where, tls: stranger})
		if _, err := c.Request(t.Context(), 2, 1, nil); !errors.Is(err, ErrNotSent) {
			t.Errorf("%s: %v", name, err)
		}
		_, err := c.OpenStream(t.Context(), 2)
		if _, told := errors.AsType[*Rejection](err); told != (name == "plain") || told == isCertificateError(err) {
			t.Errorf("%s: a stream: %v", name, err)
		}
		c.stop()
	}
	where.set(9, "no port")
	if _, err := a.Request(t.Context(), 9, 1, nil); err == nil || !strings.Contains(err.Error(), "port") {
		t.Error(err)
	}
	if len(b.got.lost) > 0 {
		t.Errorf("a link of node %d was accepted", <-b.got.lost)
	}
}

// Goal: the nodes of each stage on the way to TLS speak with those of the next, by TLS if both can.
func TestOptionalTLSLiesBetweenPlainAndRequired(t *testing.T) {
	ours := newAuthority(t)
	required := ours.node(ours)
	optional := &TLS{Current: required.Current, Optional: true}
	foreign := &TLS{Current: newAuthority(t).node(ours).Current, Optional: true}
	f := func(dialer, acceptor *TLS, want string) {
		t.Helper()
		where := new(addresses)
		a := startHost(t, hostOptions{node: 1, where: where, tls: dialer})
		startHost(t, hostOptions{node: 2, where: where, tls: acceptor})
		conn, _, err := a.connect(t.Context(), 2, PurposeLink, Shard{})
		got := "refused"
		if _, secured := conn.(*tls.Conn); secured {
			got = "TLS"
		} else if err == nil {
			got = "plain"
		}
		if got != want {
			t.Errorf("%s, want %s: %v", got, want, err)
		}
	}
	f(nil, optional, "plain")
	f(optional, nil, "plain")
	f(optional, optional, "TLS")
	f(optional, required, "TLS")
	f(required, optional, "TLS")
	f(required, nil, "refused")
	f(nil, required, "refused")
	f(optional, foreign, "plain")
	f(required, foreign, "refused")
	f(foreign, required, "refused")
	f(optional, &TLS{Current: required.Current, Admit: func(*x509.Certificate) error { return nil }}, "TLS")
	f(optional, &TLS{Current: required.Current, Admit: func(*x509.Certificate) error { return errors.New("a client") }}, "refused")
}

func TestAnyHostStillChecksTheAuthority(t *testing.T) {
	ours := newAuthority(t)
	f := func(acceptor *TLS, anyHost, want bool) {
		t.Helper()
		where := new(addresses)
		a := startHost(t, hostOptions{node: 1, where: where, tls: &TLS{Current: ours.node(ours).Current, AnyHost: anyHost}})
		startHost(t, hostOptions{node: 2, where: where, tls: acceptor})
		conn, err := a.dialTLS(t.Context(), 2, "kafka2:9192", a.o.Addresses(2)[0])
		if err == nil {
			closeConn(conn)
		}
		if (err == nil) != want {
			t.Errorf("any host: %t: %v", anyHost, err)
		}
	}
	f(ours.node(ours), false, false)
	f(ours.node(ours), true, true)
	f(newAuthority(t).node(ours), true, false)
}

func TestAnyHostDoesNotTakeAClientForANode(t *testing.T) {
	ours, where := newAuthority(t), new(addresses)
	dialer := &TLS{Current: ours.node(ours).Current, AnyHost: true, Admit: func(*x509.Certificate) error { return errors.New("a client") }}
	a := startHost(t, hostOptions{node: 1, where: where, tls: dialer})
	startHost(t, hostOptions{node: 2, where: where, tls: ours.node(ours)})
	if _, err := a.OpenStream(t.Context(), 2); err == nil || !strings.Contains(err.Error(), "a client") {
		t.Error(err)
	}
}
