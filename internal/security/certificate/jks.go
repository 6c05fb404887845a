package certificate

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/x509"
	"fmt"
	"slices"
	"unicode"

	"github.com/pavlo-v-chernykh/keystore-go/v4"

	"github.com/chronik/chronik/internal/platform/fips"
)

// openJKS reads the entries of a JKS store. Its password only protects the checksum, which, as in Java, is not
// verified if no password is given.
func (s Source) openJKS(content []byte) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	if err := fips.Exempt(func() error { return store.Load(bytes.NewReader(withoutPassword(content)), nil) }); err != nil {
		return store, s.damagedJKS(err)
	}
	if s.StorePassword == "" {
		return store, nil
	}
	if err := s.checkJKSApproved(); err != nil {
		return store, err
	}
	password, err := jksPassword(s.passwordSetting(), s.StorePassword)
	if err == nil && keystore.New().Load(bytes.NewReader(content), password) != nil {
		err = s.wrongPassword()
	}
	return store, err
}

// checkJKSApproved must precede each use of a store's passwords, which protect it with SHA-1.
func (s Source) checkJKSApproved() error {
	return fips.Refuse(s.where()+", a JKS store with a password,", approvedStore)
}

// withoutPassword returns a store with the checksum for the empty password, since the library always verifies one. A
// store ends with the SHA-1 of the password, a fixed phrase, and the rest of the store.
func withoutPassword(content []byte) []byte {
	body := content[:max(0, len(content)-sha1.Size)]
	sum := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), body))
	return slices.Concat(body, sum[:])
}

// jksPassword returns a password in Latin-1: the library takes each byte for one character.
func jksPassword(setting, password string) ([]byte, error) {
	var latin []byte
	for _, r := range password {
		if r > unicode.MaxLatin1 {
			return nil, fmt.Errorf("%s has characters beyond Latin-1, which are not supported for JKS; change the password with keytool",
				setting)
		}
		latin = append(latin, byte(r))
	}
	return latin, nil
}

func (s Source) damagedJKS(err error) error {
	return fmt.Errorf("%s is a damaged JKS store: %w; restore or export it again", s.where(), err)
}

// keyOfJKS returns the only key of a store.
func (i Identity) keyOfJKS(content []byte) (keyEntry, error) {
	s := i.Chain
	store, err := s.openJKS(content)
	if err := cmp.Or(err, s.checkJKSApproved()); err != nil {
		return keyEntry{}, err
	}
	aliases := slices.DeleteFunc(store.Aliases(), store.IsTrustedCertificateEntry)
	switch {
	case len(aliases) == 0:
		return keyEntry{}, fmt.Errorf("%s has no private key; name the keystore, and not the truststore", s.where())
	case len(aliases) > 1:
		return keyEntry{}, fmt.Errorf("%s has the private keys %q; remove all but one with `keytool -delete -alias`", s.where(), aliases)
	}
	setting := i.passwordSetting()
	password, err := jksPassword(setting, cmp.Or(i.Password.Text, s.StorePassword))
	if err != nil {
		return keyEntry{}, err
	}
	stored, err := store.GetPrivateKeyEntry(aliases[0], password)
	if err != nil {
		return keyEntry{}, s.keyDoesNotOpen(setting)
	}
	var entry keyEntry
	if entry.key, err = s.parseKey(stored.PrivateKey); err != nil {
		return keyEntry{}, err
	}
	for _, c := range stored.CertificateChain {
		parsed, err := x509.ParseCertificate(c.Content)
		if err != nil {
			return keyEntry{}, s.damagedJKS(err)
		}
		entry.chain = append(entry.chain, parsed)
	}
	return entry, nil
}

// trustedOfJKS returns what Java trusts: the certificates that were imported by themselves, and
// the first of each key's chain.
func (s Source) trustedOfJKS(content []byte) ([][]byte, error) {
	store, err := s.openJKS(content)
	if err != nil {
		return nil, err
	}
	var all [][]byte
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			all = append(all, entry.Certificate.Content)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			all = append(all, chain[0].Content)
		}
	}
	return all, nil
}
