package certificate

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/chronik/chronik/internal/platform/printable"
)

// keyEntry is a store's private key with its chain, the key's own certificate first.
type keyEntry struct {
	key   crypto.PrivateKey
	chain []*x509.Certificate
}

// fromKeystore reads an identity from the content of a binary store.
func (i Identity) fromKeystore(content []byte) (tls.Certificate, error) {
	var entry keyEntry
	var err error
	switch format := formatOf(content); {
	case i.Key.File != i.Chain.File:
		err = fmt.Errorf("%s is a %s store, which has the key too; name the same file in %s", i.Chain.where(), format, i.Key.Setting)
	case format == jksFormat:
		entry, err = i.keyOfJKS(content)
	case format == pkcs12Format:
		entry, err = i.keyOfPKCS12(content)
	default:
		err = i.Chain.refuseJCEKS()
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	if len(entry.chain) == 0 || !certifies(entry.chain[0], entry.key) {
		return tls.Certificate{}, fmt.Errorf(
			"%s has no certificate of its private key; import it with `keytool -importcert` under the key's alias", i.Chain.where())
	}
	return tls.Certificate{PrivateKey: entry.key, Leaf: entry.chain[0], Certificate: rawOf(entry.chain)}, nil
}

// parseKey parses a store's key, which is in PKCS#8.
func (s Source) parseKey(der []byte) (crypto.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("%s: the type of the private key is not supported; make one with `keytool -genkeypair -keyalg RSA`, or EC",
			s.where())
	}
	return key, nil
}

func (s Source) keyDoesNotOpen(setting string) error {
	return fmt.Errorf("%s: the private key does not open; set %s to its password", s.where(), setting)
}

// certifies reports whether a certificate belongs to a private key.
func certifies(c *x509.Certificate, key crypto.PrivateKey) bool {
	signer, signs := key.(crypto.Signer)
	public, compares := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return signs && compares && public.Equal(signer.Public())
}

func rawOf(certificates []*x509.Certificate) [][]byte {
	all := make([][]byte, len(certificates))
	for i, c := range certificates {
		all[i] = c.Raw
	}
	return all
}

// wrongPassword returns the error for a checksum mismatch. The checksum covers the password and the content, so either
// may be wrong.
func (s Source) wrongPassword() error {
	if s.StorePassword == "" {
		return fmt.Errorf("%s has a password; set %s", s.where(), s.passwordSetting())
	}
	return fmt.Errorf("%s does not open with %s; correct the password, or restore the file if it is damaged",
		s.where(), s.passwordSetting())
}

func (s Source) refuseJCEKS() error {
	return fmt.Errorf("%s is a JCEKS store, which is not supported; convert it with `%s`", s.where(),
		printable.Command("keytool -importkeystore -srckeystore %s -destkeystore new.p12 -deststoretype PKCS12", s.File))
}
