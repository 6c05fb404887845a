package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"slices"
)

// Two nodes that both have a secret agree on secretProtocol in the handshake of TLS (ALPN), and then exchange proofs:
//
//	dialer   ─▶ u8 n | n × proof, one for each secret that it shows
//	acceptor ─▶ a proof of the first of those that it accepts, or zeros
//
// A proof is an HMAC of the sender's role and of a value that only the two ends of this TLS connection know (RFC 8446, section 7.5).
// So it is of no use on another connection, and whoever stands between the nodes cannot pass it on. The dialer begins, so whoever
// connects to the port gets nothing to test guesses against.
const (
	secretProtocol = "chronik-secret"
	proofBytes     = sha256.Size
	// shownMax bounds the proofs on one connection: those of the present secret and of the previous one. More would be more guesses.
	shownMax = 2

	// A secret may be a password, so it is stretched. The salt is fixed, since nodes that have never met must get the same key.
	secretSalt       = "chronik cluster port"
	secretIterations = 1 << 16

	// placeholderName is the subject of the certificate that TLS needs from an acceptor that has none. It proves nothing.
	placeholderName = "a chronik node without a certificate"
)

var errWrongSecret = errors.New("the other node has another secret")

// Secrets are what nodes know, and nobody else does.
type Secrets struct {
	shown, accepted [][]byte // keys
	placeholder     tls.Certificate
}

// NewSecrets returns the secrets of a node. When it dials, it proves the shown ones, of which there are one or two. When it is
// dialed, it accepts a proof of any of those or of the others.
func NewSecrets[Text ~string](shown, others []Text) (*Secrets, error) {
	s := new(Secrets)
	for _, secret := range slices.Concat(shown, others) {
		key, err := pbkdf2.Key(sha256.New, string(secret), []byte(secretSalt), secretIterations, sha256.Size)
		if err != nil {
			return nil, err
		}
		s.accepted = append(s.accepted, key)
	}
	s.shown = s.accepted[:len(shown)]
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: placeholderName}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	s.placeholder = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return s, err
}

// proofs returns a proof of each key, for one role on one connection.
func proofs(conn *tls.Conn, role string, keys [][]byte) ([][]byte, error) {
	state := conn.ConnectionState()
	binding, err := state.ExportKeyingMaterial("EXPORTER-"+secretProtocol, []byte(role), sha256.Size)
	all := make([][]byte, len(keys))
	for i, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write(binding)
		all[i] = mac.Sum(nil)
	}
	return all, err
}

// exchange returns what the dialer and the acceptor send for each key.
func exchange(conn *tls.Conn, keys [][]byte) (dialer, acceptor [][]byte, err error) {
	if dialer, err = proofs(conn, "dialer", keys); err == nil {
		acceptor, err = proofs(conn, "acceptor", keys)
	}
	return dialer, acceptor, err
}

// indexOfProof returns the index of a proof among the right ones, or -1.
func indexOfProof(right [][]byte, proof []byte) int {
	return slices.IndexFunc(right, func(r []byte) bool { return hmac.Equal(r, proof) })
}

// prove is the dialer's part.
func (s *Secrets) prove(conn *tls.Conn) error {
	ours, answers, err := exchange(conn, s.shown)
	if err != nil {
		return err
	}
	if _, err := conn.Write(append([]byte{byte(len(ours))}, slices.Concat(ours...)...)); err != nil {
		return err
	}
	answer := make([]byte, proofBytes)
	if _, err := io.ReadFull(conn, answer); err != nil {
		return err
	}
	if indexOfProof(answers, answer) < 0 {
		return errWrongSecret
	}
	return nil
}

// check is the acceptor's part.
func (s *Secrets) check(conn *tls.Conn) error {
	right, answers, err := exchange(conn, s.accepted)
	if err != nil {
		return err
	}
	var count [1]byte
	if _, err := io.ReadFull(conn, count[:]); err != nil {
		return err
	}
	theirs := make([]byte, int(min(count[0], shownMax))*proofBytes)
	if _, err := io.ReadFull(conn, theirs); err != nil {
		return err
	}
	for proof := range slices.Chunk(theirs, proofBytes) {
		if i := indexOfProof(right, proof); i >= 0 {
			_, err := conn.Write(answers[i])
			return err
		}
	}
	_, _ = conn.Write(make([]byte, proofBytes)) // the connection ends anyway
	return errWrongSecret
}
