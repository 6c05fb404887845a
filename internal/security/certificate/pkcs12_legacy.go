package certificate

import (
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/x509/pkix"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/platform/fips"
)

// The schemes from before PBES2 that Java opens: those of RFC 7292, appendix C, and one of PBES1 (RFC 8018, section 6.1).
const (
	sha1AndRC4Of128  = "1.2.840.113549.1.12.1.1"
	sha1AndRC4Of40   = "1.2.840.113549.1.12.1.2"
	sha1AndTripleDES = "1.2.840.113549.1.12.1.3"
	sha1AndRC2Of128  = "1.2.840.113549.1.12.1.5"
	sha1AndRC2Of40   = "1.2.840.113549.1.12.1.6"
	md5AndDES        = "1.2.840.113549.1.5.3"
)

// approvedStore is the remedy for a store that FIPS 140-3 does not approve.
const approvedStore = "use PEM, or convert it with `keytool -importkeystore -deststoretype PKCS12` of Java 17 or later"

// decryptLegacy decrypts with a scheme from before PBES2.
func (p pkcs12Password) decryptLegacy(scheme pkix.AlgorithmIdentifier, data []byte) ([]byte, error) {
	name := scheme.Algorithm.String()
	keyBytes := map[string]int{
		sha1AndRC4Of128: 16, sha1AndRC4Of40: 5, sha1AndTripleDES: 24, sha1AndRC2Of128: 16, sha1AndRC2Of40: 5, md5AndDES: 8,
	}[name]
	if keyBytes == 0 {
		return nil, fmt.Errorf("its encryption %s is none of AES, Triple DES, RC2, RC4, and DES with MD5", name)
	}
	if err := fips.Refuse("its encryption, which is not AES,", approvedStore); err != nil {
		return nil, err
	}
	var params pbeParams
	if !parameters(scheme, &params) {
		return nil, errBER
	}
	if err := checkIterations(params.Iterations); err != nil {
		return nil, err
	}
	key, vector := p.legacyKey(name, params, keyBytes)
	var block cipher.Block
	var err error
	switch name {
	case sha1AndRC4Of128, sha1AndRC4Of40:
		return decryptRC4(key, data)
	case sha1AndTripleDES:
		block, err = des.NewTripleDESCipher(key)
	case md5AndDES:
		block, err = des.NewCipher(key)
	default:
		block = newRC2(key)
	}
	if err != nil {
		return nil, err
	}
	return decryptCBC(block, vector, data)
}

// legacyKey derives a key, and an initialization vector for the blocks of eight bytes that all these ciphers have.
func (p pkcs12Password) legacyKey(scheme string, params pbeParams, size int) (key, vector []byte) {
	if scheme != md5AndDES {
		return p.derive(sha1.New(), params, forCipher, size), p.derive(sha1.New(), params, forVector, des.BlockSize)
	}
	digest := md5.Sum(slices.Concat([]byte(p.text), params.Salt)) // PBKDF1
	for range params.Iterations - 1 {
		digest = md5.Sum(digest[:])
	}
	return digest[:size], digest[size:]
}

func decryptRC4(key, data []byte) ([]byte, error) {
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	stream.XORKeyStream(plain, data)
	return plain, nil
}
