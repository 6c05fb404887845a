package certificate

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/fips"
)

// pkcs12Store is the content of a store. Certificates are in DER, and in any order.
type pkcs12Store struct {
	keys            []typed
	trusted, others [][]byte // with and without Java's mark
	entries         []javaEntry
}

// javaEntry is a certificate or an encrypted key, with the attributes by which Java makes entries of them.
type javaEntry struct {
	certificate  []byte // nil for a key
	marked       bool
	keyID, alias string
}

func (s Source) openPKCS12(content []byte) (*pkcs12Store, error) {
	bags, err := readBags(content, s.StorePassword)
	if err != nil {
		return nil, s.unusablePKCS12(err)
	}
	store := new(pkcs12Store)
	encryptedKeys := 0
	for _, bag := range bags {
		e := javaEntry{marked: bag.isTrusted(), keyID: bag.text(keyIDAttribute), alias: strings.ToLower(bag.text(aliasAttribute))}
		switch bag.Type.String() {
		case plainKeyBag: // Java ignores it
			store.keys = append(store.keys, bag)
			continue
		case encryptedKeyBag:
			store.keys = append(store.keys, bag)
			encryptedKeys++
		case certificateBag:
			if e.certificate, err = certificateOf(&bag); err != nil || len(e.certificate) == 0 {
				return nil, s.unusablePKCS12(errBER)
			}
			if e.marked {
				store.trusted = append(store.trusted, e.certificate)
			} else {
				store.others = append(store.others, e.certificate)
			}
		default:
			continue
		}
		if isFirst := e.certificate == nil || len(store.trusted)+len(store.others) == 1; e.keyID == "" && encryptedKeys == 1 && isFirst {
			e.keyID = "01" // Java's id for the first key and the first certificate after it, if they have none
		}
		store.entries = append(store.entries, e)
	}
	return store, nil
}

// keyOfPKCS12 returns the only key of a store. It opens with the store's password, as keytool writes it, or else with its own.
func (i Identity) keyOfPKCS12(content []byte) (keyEntry, error) {
	s := i.Chain
	store, err := s.openPKCS12(content)
	if err != nil {
		return keyEntry{}, err
	}
	if len(store.keys) != 1 {
		return keyEntry{}, fmt.Errorf("%s has %d private keys, and a keystore has one private key; name another file, "+
			"or remove keys with `keytool -delete -alias`", s.where(), len(store.keys))
	}
	der, err := keyOf(&store.keys[0], s.StorePassword)
	if errors.Is(err, errPassword) && i.Password.Given() {
		der, err = keyOf(&store.keys[0], i.Password.Text)
	}
	switch {
	case errors.Is(err, errPassword) && s.StorePassword != "":
		return keyEntry{}, s.keyDoesNotOpen(i.passwordSetting())
	case err != nil:
		return keyEntry{}, s.unusablePKCS12(err)
	}
	key, err := s.parseKey(der)
	if err != nil {
		return keyEntry{}, err
	}
	return keyEntry{key, chainOf(key, slices.Concat(store.others, store.trusted))}, nil
}

// chainOf assembles the chain of a key by the certificates' names. It overwrites left.
func chainOf(key crypto.PrivateKey, left [][]byte) (chain []*x509.Certificate) {
	follows := func(c *x509.Certificate) bool { return certifies(c, key) }
	for i := 0; i < len(left); i++ {
		c, err := x509.ParseCertificate(left[i])
		if err != nil || !follows(c) {
			continue
		}
		chain, left = append(chain, c), slices.Delete(left, i, i+1)
		if isIssuer(c, c) {
			break
		}
		i, follows = -1, func(issuer *x509.Certificate) bool { return isIssuer(issuer, c) }
	}
	return chain
}

// isIssuer compares names, and key ids if there are any, since a CA may have kept its name with a new key.
func isIssuer(issuer, of *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, of.RawIssuer) &&
		(len(issuer.SubjectKeyId) == 0 || len(of.AuthorityKeyId) == 0 || bytes.Equal(issuer.SubjectKeyId, of.AuthorityKeyId))
}

func (s Source) unusablePKCS12(err error) error {
	if errors.Is(err, errPassword) {
		return s.wrongPassword()
	}
	if _, unapproved := errors.AsType[*fips.Error](err); unapproved {
		return fmt.Errorf("%s: %w", s.where(), err)
	}
	return fmt.Errorf("%s is a PKCS#12 store that is damaged or cannot be used: %w; export it again", s.where(), err)
}
