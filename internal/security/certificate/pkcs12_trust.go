package certificate

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// StrictSetting names the setting of Source.Strict, for nodes and for clients.
const StrictSetting = "ssl.truststore.pkcs12.strict"

// trustedOfPKCS12 returns the certificates of a truststore: those that Java trusts, and unless s is strict, those of
// the lenient rule.
func (s Source) trustedOfPKCS12(content []byte) (all [][]byte, notes Trust, err error) {
	store, err := s.openPKCS12(content)
	if err != nil {
		return nil, notes, err
	}
	all = store.trustedByJava()
	lenient, unmarked := store.trustedLeniently(s.StorePassword)
	switch more := without(lenient, all); {
	case s.Strict:
		unmarked = append(unmarked, more...)
	case len(more) > 0:
		all = append(all, more...)
		notes.Wider = fmt.Errorf("%s: %s trusted, although Java would not trust that; set %s=true for Java's rule, "+
			"and import the CAs that you need with `keytool -importcert`", s.where(), subjectsOf(more), StrictSetting)
	}
	if unmarked = without(unmarked, all); len(unmarked) == 0 {
		return all, notes, nil
	}
	err = fmt.Errorf("%s has %d certificates that are not marked as trusted; import them with `keytool -importcert`", s.where(), len(unmarked))
	if len(all) == 0 {
		return nil, notes, err
	}
	return all, Trust{Dropped: []error{err}, Wider: notes.Wider}, nil
}

// trustedByJava returns the certificates with Java's mark, and that of each encrypted key. Java finds a key's by its
// id or alias, without opening the key. Of entries with one alias, it keeps the last.
func (p *pkcs12Store) trustedByJava() (all [][]byte) {
	byID, byAlias := map[string][]byte{}, map[string][]byte{}
	for _, e := range p.entries {
		if e.certificate != nil && !e.marked {
			byID[e.keyID], byAlias[e.alias], byID[e.keyID+"\x00"+e.alias] = e.certificate, e.certificate, e.certificate
		}
	}
	delete(byID, "")
	delete(byAlias, "")
	taken := map[string]bool{}
	for _, e := range slices.Backward(p.entries) {
		if e.certificate != nil && !e.marked || taken[e.alias] {
			continue
		}
		taken[e.alias] = e.alias != ""
		found := [][]byte{e.certificate, byID[e.keyID+"\x00"+e.alias], byID[e.keyID], byAlias[e.alias]}
		if at := slices.IndexFunc(found, func(der []byte) bool { return der != nil }); at >= 0 && (at == 0 || e.keyID != "") {
			all = append(all, found[at])
		}
	}
	slices.Reverse(all)
	return all
}

// trustedLeniently returns the certificates with Java's mark, and that of each key. In a store with one key, it also
// trusts all that lie outside the key's chain; otherwise it returns those as left.
func (p *pkcs12Store) trustedLeniently(password string) (trusted, left [][]byte) {
	trusted, left = slices.Clone(p.trusted), p.others
	for _, bag := range p.keys {
		der, _ := keyOf(&bag, password) // a key that does not open has no chain
		key, _ := x509.ParsePKCS8PrivateKey(der)
		if chain, rest := cutChain(key, left); len(chain) > 0 {
			trusted, left = append(trusted, chain[0].Raw), rest
		}
	}
	if len(p.keys) == 1 && len(left) < len(p.others) {
		return append(trusted, left...), nil
	}
	return trusted, left
}

func without(certificates, others [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(certificates), func(der []byte) bool {
		return slices.ContainsFunc(others, func(other []byte) bool { return bytes.Equal(der, other) })
	})
}

// subjectsOf names a few certificates, as the subject of a sentence with its verb.
func subjectsOf(certificates [][]byte) string {
	const shownMax = 5
	var names []string
	for _, der := range certificates[:min(len(certificates), shownMax)] {
		name := "an unreadable certificate"
		if c, err := x509.ParseCertificate(der); err == nil {
			name = fmt.Sprintf("%.200q", c.Subject)
		}
		names = append(names, name)
	}
	switch text := strings.Join(names, ", "); {
	case len(certificates) == 1:
		return text + " is"
	case len(certificates) > shownMax:
		return fmt.Sprintf("%s and %d more are", text, len(certificates)-shownMax)
	default:
		return text + " are"
	}
}
