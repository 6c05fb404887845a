package peer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func secrets(t *testing.T, shown string, others ...string) *Secrets {
	t.Helper()
	s, err := NewSecrets(strings.Fields(shown), others)
	require.NoError(t, err)
	return s
}

// meet has one node dial another, and returns "TLS", "plain", or the reason of the rejection.
func meet(t *testing.T, dialer, acceptor *TLS) string {
	t.Helper()
	where := new(addresses)
	a := startHost(t, hostOptions{node: 1, where: where, tls: dialer})
	startHost(t, hostOptions{node: 2, where: where, tls: acceptor})
	conn, _, err := a.connect(t.Context(), 2, PurposeLink, Shard{})
	if r, ok := errors.AsType[*Rejection](err); ok {
		return r.Reason
	}
	require.NoError(t, err)
	if _, secured := conn.(*tls.Conn); secured {
		return "TLS"
	}
	return "plain"
}

func TestEachSideDemandsItsProofs(t *testing.T) {
	ours, known := newAuthority(t), secrets(t, "known")
	certificates := ours.node(ours).Current
	shows := func() ([]tls.Certificate, *x509.CertPool) { own, _ := certificates(); return own, nil }
	var (
		secret      = &TLS{Secrets: known}
		certificate = &TLS{Current: certificates}
		both        = &TLS{Secrets: known, Current: certificates}
		rotating    = &TLS{Secrets: secrets(t, "new known")}
		rotated     = &TLS{Secrets: secrets(t, "new")}
	)
	for name, c := range map[string]struct {
		a, b *TLS
		want string
	}{
		"the same secret":               {secret, secret, "TLS"},
		"another secret":                {secret, rotated, "different secrets"},
		"another secret, and optional":  {&TLS{Secrets: known, Optional: true}, &TLS{Secrets: rotated.Secrets, Optional: true}, "plain"},
		"another secret, one optional":  {&TLS{Secrets: known, Optional: true}, rotated, "secret"},
		"no secret":                     {secret, nil, "has no secret or certificate"},
		"a certificate for a secret":    {secret, certificate, "has no "},
		"only the certificate of both":  {both, certificate, "has no secret for"},
		"only the secret of both":       {both, secret, "has no certificate for"},
		"both":                          {both, both, "TLS"},
		"both, one only showing":        {both, &TLS{Secrets: known, Current: shows}, "TLS"},
		"a password for each node":      {&TLS{Secrets: secrets(t, "one", "two")}, &TLS{Secrets: secrets(t, "two", "one")}, "TLS"},
		"before a change of the secret": {secret, rotating, "TLS"},
		"after a change of the secret":  {rotating, rotated, "TLS"},
		"before getting a secret":       {&TLS{Secrets: known, Optional: true}, nil, "plain"},
		"after getting a secret":        {&TLS{Secrets: known, Optional: true}, secret, "TLS"},
		"before getting certificates":   {&TLS{Secrets: known, Current: certificates, Optional: true}, secret, "TLS"},
		"after getting certificates":    {&TLS{Secrets: known, Current: certificates, Optional: true}, certificate, "TLS"},
	} {
		for _, got := range []string{meet(t, c.a, c.b), meet(t, c.b, c.a)} {
			if !strings.Contains(got, c.want) {
				t.Errorf("%s: %q, want %q", name, got, c.want)
			}
		}
	}
}

// listenFor serves each connection with a function, and returns the address.
func listenFor(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serve(conn)
			closeConn(conn)
		}
	}()
	return l.Addr().String()
}

// The harmless case most like a node without TLS: a container's published port, while the node behind it is down.
func TestAPortThatOnlyClosesIsNotTakenForAPlainNode(t *testing.T) {
	where := new(addresses)
	where.set(2, listenFor(t, func(net.Conn) {}))
	a := startHost(t, hostOptions{node: 1, where: where, tls: &TLS{Secrets: secrets(t, "known")}})
	_, err := a.OpenStream(t.Context(), 2)
	if _, rejected := errors.AsType[*Rejection](err); err == nil || rejected {
		t.Error(err)
	}
}

// Whoever ends TLS in the middle can neither pass a proof on, nor send it back.
func TestAProofHoldsOnlyOnItsOwnConnection(t *testing.T) {
	known, where := &TLS{Secrets: secrets(t, "known")}, new(addresses)
	a := startHost(t, hostOptions{node: 1, where: where, tls: known})
	startHost(t, hostOptions{node: 2, where: where, tls: known})
	config := &tls.Config{Certificates: []tls.Certificate{known.Secrets.placeholder}, NextProtos: []string{secretProtocol}, InsecureSkipVerify: true}
	node := where.one(2)
	for name, answer := range map[string]func(offer []byte) []byte{
		"sent back": func(offer []byte) []byte { return offer[1:] },
		"passed on": func(offer []byte) []byte {
			proof := make([]byte, proofBytes)
			if conn, err := tls.Dial("tcp", node, config); err == nil {
				defer closeConn(conn)
				_, _ = conn.Write(offer)
				_, _ = io.ReadFull(conn, proof)
			}
			return proof
		},
	} {
		where.set(2, listenFor(t, func(conn net.Conn) {
			middle, offer := tls.Server(conn, config), make([]byte, 1+proofBytes)
			if _, err := io.ReadFull(middle, offer); err == nil {
				_, _ = middle.Write(answer(offer))
			}
		}))
		if _, err := a.OpenStream(t.Context(), 2); err == nil || !strings.Contains(err.Error(), "different secrets") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Release 0.7 with an open port demands a certificate within TLS, and goes without TLS only if the other side closes the connection.
func TestANodeWithOnlyASecretLooksPlainToANodeWithOnlyCertificates(t *testing.T) {
	ours := newAuthority(t)
	secret, certificate := &TLS{Secrets: secrets(t, "known"), Optional: true}, &TLS{Current: ours.node(ours).Current, Optional: true}
	if got := meet(t, certificate, secret); got != "plain" {
		t.Errorf("when it is dialed: %s", got)
	}
	if got := meet(t, secret, ours.node(ours)); !strings.Contains(got, "has no secret or certificate") { // it has tried without TLS
		t.Errorf("when it dials: %s", got)
	}
}
