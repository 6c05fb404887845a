package oauth

import (
	"errors"

	"github.com/go-jose/go-jose/v4"

	"github.com/chronik/chronik/internal/platform/fips"
)

// keysTriedMax limits the signature checks for a token that does not name its key.
const keysTriedMax = 8

// algorithms lists the accepted signature algorithms. All are asymmetric: otherwise anybody who can read the keys
// could make tokens.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

var errUnknownKey = errors.New("the token is signed by no known key")

// keySet has the public keys that a provider signs with.
type keySet []jose.JSONWebKey

// verify returns the claims of a token that one of the keys has signed. Keys and URLs in the token itself are ignored.
func (s keySet) verify(token string) ([]byte, error) {
	var signed *jose.JSONWebSignature
	err := fips.Exempt(func() (err error) { // the library takes the SHA-1 of a certificate in the token
		signed, err = jose.ParseSignedCompact(token, algorithms)
		return err
	})
	if err != nil {
		return nil, errors.New("the token is not a JWT signed with RSA, ECDSA or EdDSA")
	}
	header, tried := signed.Signatures[0].Header, 0
	for _, key := range s {
		if header.KeyID != "" && header.KeyID != key.KeyID || key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		if claims, err := signed.Verify(key.Key); err == nil {
			return claims, nil
		}
		tried++
		if tried == keysTriedMax {
			break
		}
	}
	if tried == 0 || header.KeyID == "" {
		return nil, errUnknownKey
	}
	return nil, errors.New("the token's signature is wrong")
}

func (s keySet) ids() []string {
	ids := make([]string, len(s))
	for i, key := range s {
		ids[i] = key.KeyID
	}
	return ids
}
