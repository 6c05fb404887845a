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
	"slices"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/errno"
)

// TLS encrypts the connections between nodes, and has both sides prove that they are nodes: by a certificate, by a secret, or
// by both. Each side demands every proof that it can check.
type TLS struct {
	// Current returns this node's certificate, and the authorities that sign those of nodes. Without authorities, the node shows
	// its certificate and checks none. It is called for each connection, from several goroutines. It is nil if the node has
	// only Secrets.
	Current func() ([]tls.Certificate, *x509.CertPool)
	// Admit, if not nil, says whether a verified certificate is that of a node. It is needed where the authorities sign for
	// clients too.
	Admit func(*x509.Certificate) error
	// AnyHost makes the dialer take a certificate for another host than the one that it has dialed.
	AnyHost bool
	// Secrets is nil if nodes prove no secret.
	Secrets *Secrets
	// Optional demands no proof, and dials without TLS a node with which TLS fails. That protects nothing, and lets a cluster get
	// its proofs node by node. A wrong proof is logged, and keeps no two nodes apart until one of them closes its port.
	Optional bool
}

// lacksProof is the format of the reason why two nodes do not talk: the one that demands a proof, the other one, and the proof.
const lacksProof = "node %d admits only nodes that prove who they are, and node %d has no %s for its cluster port: " +
	"give all nodes, dedicated controllers too, the same cluster.secret, or the cluster.ssl.* files; " +
	"to secure or upgrade a running cluster node by node, set cluster.ssl.required=false until every node has had its turn"

// config returns the configuration of one connection, as far as both sides share it.
func (t *TLS) config() *tls.Config {
	c := &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true}
	if t.Current != nil {
		c.Certificates, c.RootCAs = t.Current()
	}
	if t.Secrets != nil {
		c.NextProtos = []string{secretProtocol}
	}
	return c
}

// acceptTLS does the acceptor's part of TLS. It returns the connection to use, and the reader of the dialer's offer. lacks names
// a proof that the dialer does not have, and needs: the caller has to reject it. A plain connection is not wrapped, since sendfile
// needs its descriptor.
func (n *Network) acceptTLS(ctx context.Context, conn net.Conn) (_ net.Conn, offer io.Reader, lacks string, _ error) {
	t := n.o.TLS
	if t == nil {
		return conn, conn, "", nil
	}
	var first [1]byte
	if _, err := io.ReadFull(conn, first[:]); err != nil {
		return nil, nil, "", err
	}
	whole := io.MultiReader(bytes.NewReader(first[:]), conn)
	if first[0] == magic[0] {
		return conn, whole, t.demand(anyProof), nil
	}
	config := t.config()
	if t.Current == nil {
		config.Certificates = []tls.Certificate{t.Secrets.placeholder}
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if !slices.Contains(hello.SupportedProtos, secretProtocol) {
				closeConn(conn) // to a dialer without a secret, this is a node without TLS
			}
			return config, nil
		}
	}
	if config.RootCAs != nil && !t.Optional {
		config.ClientCAs, config.ClientAuth, config.VerifyConnection = config.RootCAs, tls.RequireAndVerifyClientCert, n.admitCertificate
	}
	secured := tls.Server(&peekedConn{conn, whole}, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, nil, "", err
	}
	state := secured.ConnectionState()
	if state.NegotiatedProtocol == secretProtocol {
		if err := t.Secrets.check(secured); err != nil {
			return nil, nil, "", err
		}
	}
	return secured, secured, t.lacking(config, state), nil
}

// The proofs that a node may lack, as messages name them.
const secretProof, certificateProof, anyProof = "secret", "certificate", "secret or certificate"

// lacking names a proof that this node demands, and that the other side of a connection does not have. Otherwise it returns "".
func (t *TLS) lacking(config *tls.Config, state tls.ConnectionState) string {
	switch {
	case config.RootCAs != nil && !showsCertificate(state):
		return t.demand(certificateProof)
	case t.Secrets != nil && state.NegotiatedProtocol != secretProtocol:
		return t.demand(secretProof)
	}
	return ""
}

// demand returns the name of a proof, or "" if proofs are optional.
func (t *TLS) demand(proof string) string {
	if t.Optional {
		return ""
	}
	return proof
}

func showsCertificate(state tls.ConnectionState) bool {
	return len(state.PeerCertificates) > 0 && state.PeerCertificates[0].Subject.CommonName != placeholderName
}

// admitCertificate applies Admit to a verified certificate. It logs a refusal, since TLS does not tell the other side why.
func (n *Network) admitCertificate(state tls.ConnectionState) error {
	if n.o.TLS.Admit == nil {
		return nil
	}
	err := n.o.TLS.Admit(state.PeerCertificates[0])
	if err != nil && n.shouldLog(err.Error()) {
		n.logger.Warn("refused a certificate at the cluster port", "err", err)
	}
	return err
}

// verifyAcceptor checks the certificate of a dialed node, if it shows one. It replaces the check of crypto/tls, which can leave
// out neither the host nor a placeholder.
func (n *Network) verifyAcceptor(state tls.ConnectionState, authorities *x509.CertPool, host string) error {
	if authorities == nil || !showsCertificate(state) {
		return nil
	}
	o := x509.VerifyOptions{Roots: authorities, Intermediates: x509.NewCertPool()}
	if !n.o.TLS.AnyHost {
		o.DNSName = host
	}
	for _, signer := range state.PeerCertificates[1:] {
		o.Intermediates.AddCert(signer)
	}
	if _, err := state.PeerCertificates[0].Verify(o); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	if n.o.TLS.AnyHost { // else a client's certificate would do
		return n.admitCertificate(state)
	}
	return nil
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
	secured, err := n.secure(ctx, conn, to, address)
	if err == nil {
		return secured, nil
	}
	closeConn(conn)
	switch {
	case errors.Is(err, errNoTLS):
	case !n.o.TLS.Optional || ctx.Err() != nil:
		return nil, err
	case n.shouldLog(fmt.Sprint("no TLS with node ", to)):
		n.logger.Warn("Talking to a node without TLS; correct this before you close the cluster port", "node", to, "err", err)
	}
	if conn, err = n.dial(ctx, via); err != nil || n.o.TLS.Optional {
		return conn, err
	}
	// A proxy in front of a stopped node closes connections too. Only an answer shows that a node runs there without TLS.
	defer closeConn(conn)
	h := n.hello(PurposeCheck, to)
	_, err = sendHello(conn, &h, time.Now().Add(handshakeTimeout))
	if _, rejected := errors.AsType[*Rejection](err); err != nil && !rejected {
		return nil, err
	}
	return nil, &Rejection{Unproved: true, Reason: fmt.Sprintf(lacksProof, n.o.Node, to, anyProof)}
}

// errNoTLS means that the two nodes have no kind of proof in common. A node without TLS just closes the connection.
var errNoTLS = errors.New("no TLS with this node")

// secure does the handshake of TLS, and exchanges the proofs.
func (n *Network) secure(ctx context.Context, conn net.Conn, to model.NodeID, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("the address of node %d: %w", to, err)
	}
	defer context.AfterFunc(ctx, func() { closeConn(conn) })()
	t := n.o.TLS
	config := t.config()
	config.ServerName, config.InsecureSkipVerify = host, true
	config.VerifyConnection = func(state tls.ConnectionState) error { return n.verifyAcceptor(state, config.RootCAs, host) }
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		switch {
		case t.Current != nil: // also one of an authority that the acceptor does not name, so that its refusal is clear
			return &config.Certificates[0], nil
		case t.Optional:
			return nil, errNoTLS
		}
		return nil, &Rejection{Unproved: true, Reason: fmt.Sprintf(lacksProof, to, n.o.Node, certificateProof)}
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET) {
		return nil, errNoTLS
	} else if err != nil {
		return nil, err
	}
	state := secured.ConnectionState()
	if lacks := t.lacking(config, state); lacks != "" {
		return nil, &Rejection{Unproved: true, Reason: fmt.Sprintf(lacksProof, n.o.Node, to, lacks)}
	}
	if state.NegotiatedProtocol == secretProtocol {
		err = t.Secrets.prove(secured)
	}
	if errors.Is(err, errWrongSecret) {
		return nil, &Rejection{Unproved: true, Reason: fmt.Sprintf("nodes %d and %d have different secrets for the cluster port: "+
			"give all nodes the same cluster.secret, or the same password between brokers; "+
			"to change either node by node, keep the old one in cluster.previous.secret", n.o.Node, to)}
	}
	return secured, err
}
