package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/chronik/chronik/internal/platform/fips"
)

// aesTypes lists the supported encryption types, the preferred first. RC4 and DES are broken (RFC 8429), and FIPS 140-3
// mode has no SHA-1.
func aesTypes() []int32 {
	if fips.Only() {
		return []int32{etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}
	}
	return []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA1_96,
		etypeID.AES128_CTS_HMAC_SHA256_128}
}

// aesName describes aesTypes.
func aesName() string {
	if fips.Only() {
		return "AES (with GODEBUG=fips140=only: aes256-sha2 or aes128-sha2)"
	}
	return "AES"
}

func checkAES(what string, keyType int32) error {
	if slices.Contains(aesTypes(), keyType) {
		return nil
	}
	return fmt.Errorf("%s has encryption type %d, and only %s is supported; give the principal such keys at the KDC", what, keyType, aesName())
}

// Key is a principal's long-term key. Its JSON is part of a mirror's stored login.
type Key struct {
	Type    int32  `json:"type"`
	Version uint32 `json:"version"`
	Value   []byte `json:"value"`

	owner Name
}

// String leaves the value out.
func (k Key) String() string { return fmt.Sprintf("version %d of %s", k.Version, k.owner) }

func (k Key) encryptionKey() types.EncryptionKey {
	return types.EncryptionKey{KeyType: k.Type, KeyValue: k.Value}
}

// ReadKeys returns the AES keys that a keytab has for a principal, the newest first. There is at least one.
func ReadKeys(path string, of Name) ([]Key, error) { return readKeys(path, of.String(), of.is) }

// readKeys is ReadKeys for all principals that are wanted. described names those in errors.
func readKeys(path, described string, wanted func(Name) bool) ([]Key, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe would block
		return nil, fmt.Errorf("the keytab %s is not a regular file", path)
	}
	content, err := readFile(path)
	if err != nil {
		return nil, fmt.Errorf("the keytab: %w", err)
	}
	keys, err := parseKeytab(content)
	if err != nil { // the library's error would quote the keys
		return nil, fmt.Errorf("%s is no keytab, or is damaged; klist -k lists a keytab", path)
	}
	var owners []string
	keys = slices.DeleteFunc(keys, func(k Key) bool {
		isAES := slices.Contains(aesTypes(), k.Type)
		if isAES && len(owners) < 5 && !slices.Contains(owners, k.owner.String()) {
			owners = append(owners, k.owner.String())
		}
		return !isAES || !wanted(k.owner)
	})
	if len(keys) == 0 {
		return nil, fmt.Errorf("the keytab %s has no %s key of %s; it has such keys of %s", path, aesName(), described,
			cmp.Or(strings.Join(owners, ", "), "nobody"))
	}
	slices.SortStableFunc(keys, func(a, b Key) int { return cmp.Compare(b.Version, a.Version) })
	return keys, nil
}

func parseKeytab(content []byte) (keys []Key, err error) {
	defer catch(&err)
	var table keytab.Keytab
	if table.Unmarshal(content) != nil {
		return nil, errors.New("no keytab")
	}
	for _, e := range table.Entries {
		keys = append(keys, Key{e.Key.KeyType, e.KVNO, e.Key.KeyValue, Name{e.Principal.Components, e.Principal.Realm}})
	}
	return keys, nil
}
