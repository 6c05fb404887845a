package certificate

import (
	"bytes"
	"fmt"
	"slices"
)

// trustedOfPKCS12 returns the certificates of a truststore that Java trusts.
func (s Source) trustedOfPKCS12(content []byte) (all [][]byte, notes Trust, err error) {
	store, err := s.openPKCS12(content)
	if err != nil {
		return nil, notes, err
	}
	all = store.trustedByJava()
	unmarked := slices.DeleteFunc(store.others, func(der []byte) bool {
		return slices.ContainsFunc(all, func(trusted []byte) bool { return bytes.Equal(der, trusted) })
	})
	if len(unmarked) == 0 {
		return all, notes, nil
	}
	err = fmt.Errorf("%s has %d certificates that are not marked as trusted; import them with `keytool -importcert`", s.where(), len(unmarked))
	if len(all) == 0 {
		return nil, notes, err
	}
	return all, Trust{Dropped: []error{err}}, nil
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
