package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/errno"
)

// TLS has both sides present a certificate that the other side verifies. The dialer also expects
// the host of the address that it has dialed.
type TLS struct {
	// Current returns this node's certificate, and the authorities that sign those of nodes. It
	// is called for each connection, from several goroutines.
	Current func() ([]tls.Certificate, *x509.CertPool)
	// Admit, if not nil, says whether a dialer's verified certificate is that of a node. It is
	// needed where the authorities sign for clients too.
	Admit func(*x509.Certificate) error
	// Optional lets nodes without TLS connect, and dials them without it. That protects nothing,
	// and lets a cluster get its certificates node by node.
	Optional bool
	// AnyHost makes the dialer take a certificate of the authorities for any host.
	AnyHost bool
}

// config returns the configuration of one connection, for either side.
func (t *TLS) config(host string) *tls.Config {
	own, authorities := t.Current()
	return &tls.Config{
		Certificates: own, RootCAs: authorities, ClientCAs: authorities, ServerName: host,
		ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
	}
}

// acceptTLS does the acceptor's part of TLS. It returns the connection to use, and the reader of the dialer's
// offer. A plain connection is not wrapped, since sendfile needs its descriptor.
func (n *Network) acceptTLS(ctx context.Context, conn net.Conn) (net.Conn, io.Reader, error) {
	if n.o.TLS == nil {
		return conn, conn, nil
	}
	if n.o.TLS.Optional {
		var first [1]byte
		if _, err := io.ReadFull(conn, first[:]); err != nil {
			return nil, nil, err
		}
		whole := io.MultiReader(bytes.NewReader(first[:]), conn)
		if first[0] == magic[0] {
			return conn, whole, nil
		}
		conn = &peekedConn{conn, whole}
	}
	config := n.o.TLS.config("")
	if n.o.TLS.Admit != nil {
		config.VerifyConnection = n.admitCertificate
	}
	secured := tls.Server(conn, config)
	return secured, secured, secured.HandshakeContext(ctx)
}

// admitCertificate logs a refusal, since TLS does not tell the dialer why.
func (n *Network) admitCertificate(state tls.ConnectionState) error {
	err := n.o.TLS.Admit(state.PeerCertificates[0])
	if err != nil && n.shouldLog(err.Error()) {
		n.logger.Warn("refused a certificate at the cluster port", "err", err)
	}
	return err
}

// verifyChain returns the check of a server's certificate without its host.
func verifyChain(authorities *x509.CertPool) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		o := x509.VerifyOptions{Roots: authorities, Intermediates: x509.NewCertPool()}
		for _, signer := range state.PeerCertificates[1:] {
			o.Intermediates.AddCert(signer)
		}
		_, err := state.PeerCertificates[0].Verify(o)
		return err
	}
}

// peekedConn is a connection whose first byte is read once more.
type peekedConn struct {
	net.Conn
	whole io.Reader
}

func (r *peekedConn) Read(b []byte) (int, error) { return r.whole.Read(b) }

// dialTLS connects to via, and does the dialer's part of TLS if that is configured. It expects the host of address.
func (n *Network) dialTLS(ctx context.Context, to model.NodeID, address, via string) (net.Conn, error) {
	conn, err := n.dial(ctx, via)
	if err != nil || n.o.TLS == nil {
		return conn, err
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		closeConn(conn)
		return nil, fmt.Errorf("the address of node %d: %w", to, err)
	}
	config := n.o.TLS.config(host)
	if n.o.TLS.AnyHost {
		config.InsecureSkipVerify, config.VerifyConnection = true, verifyChain(config.RootCAs)
	}
	secured := tls.Client(conn, config)
	if err = secured.HandshakeContext(ctx); err == nil {
		return secured, nil
	}
	closeConn(conn)
	// A node without TLS just closes the connection. A bad certificate is no reason to fall back: the operator has
	// to notice it before TLS becomes required.
	if n.o.TLS.Optional && (errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET)) {
		return n.dial(ctx, via)
	}
	return nil, err
}
